import { BLOCKED } from '../../ledger/block.ts';
import { kindOf } from '../../ledger/crossing-kind.ts';
import {
  AccountFlag,
  AccountWord,
  CrossingKind,
  OpenRowWord,
  RECORD_WORDS,
} from '../../ledger/layout.ts';
import { getWords, unpackAccount } from '../../ledger/model/unpack.ts';
import { slotOf } from '../../ledger/slot.ts';
import { DecidedWord } from '../../ledger/state/channels.ts';
import { CREATED } from '../../ledger/status.ts';
import { isHighHalfMax } from '../../ledger/u128.ts';
import { readSafeU64 } from '../../ledger/words.ts';
import { TIMESTAMP_MAX } from '../../server/core/reads/source.ts';
import type { AskedAccount, Chain, Member } from './chain.ts';
import { loggedChains, recordsOf } from './logged-chains.ts';
import type { OldCluster, OldUnit, Pause } from './old-cluster.ts';

const { linked, imported, closed } = AccountFlag;

interface Place {
  readonly unit: OldUnit;
  readonly handle: number;
}

/** Accounts created consecutively in one unit, of which all but the last have the flag `linked`. */
interface Run extends Place {
  readonly timestamp: bigint;
  count: number;
  /** Whether the last account is linked too, so that the chain continues in another unit. */
  isOpen: boolean;
  /** Unterminated runs of other units, which are sent ahead of this one in the same chain. */
  before?: Run[];
}

/**
 * Yields the accounts that the lost cluster created since the promotion's cut, as chains. They come
 * oldest first, except that cross-unit chains found in the logs come last.
 * An account does not record its cross-unit chain, and the logs may not reach back far enough.
 * Linked accounts are then chained to the unlinked account of another unit that is nearest in time,
 * which recreates each with its original flags. Accounts that the successor cluster already has
 * (found by `lookUp`) would fail such a chain, so they are left out of it.
 */
export async function* oldAccounts(
  old: OldCluster,
  lookUp: (ids: readonly bigint[]) => Promise<ReadonlyMap<bigint, unknown>>,
  pause: Pause,
): AsyncGenerator<Chain<AskedAccount>> {
  const inChains = new Set<bigint>();
  const chains: Chain<AskedAccount>[] = [];
  const decided = decidedIds(old);
  for (const records of await chainsInLogs(old, pause)) {
    const chain = chainOverUnits(old, records, decided);
    if (chain === null || chain.members.some(({ asked }) => inChains.has(asked.id))) continue;
    for (const { asked } of chain.members) inChains.add(asked.id);
    chains.push(chain);
  }
  const runs = old.units.flatMap((unit) => runsOf(unit, inChains));
  runs.sort((a, b) => Number(a.timestamp - b.timestamp));
  const idAt = (place: Place): bigint => memberAt(place).asked.id;
  const present = await lookUp(
    runs.some(({ isOpen }) => isOpen) ? runs.flatMap(placesOf).map(idAt) : [],
  );
  const isMissing = (place: Place): boolean => !present.has(idAt(place));
  const wanted = runs.filter((run) => run.isOpen || placesOf(run).every(isMissing));
  const joined = new Set(wanted.filter((run, i) => run.isOpen && joinNearest(old, wanted, i)));
  for (const run of runs) {
    const own = placesOf(run).filter((place) => !joined.has(run) || !isMissing(place));
    const places = [...(run.before ?? []).flatMap(placesOf).filter(isMissing), ...own];
    if (places.length === 0) continue;
    const members = places.map(memberAt);
    yield { members, isCommitted: places.every(isCommitted), isWhole: !run.isOpen };
  }
  // These chains come last: they are never imported, and an import must precede all newer accounts.
  yield* chains;
}

function placesOf({ unit, handle, count }: Run): Place[] {
  return Array.from({ length: count }, (_, i) => ({ unit, handle: handle + i }));
}

function runsOf(unit: OldUnit, inChains: ReadonlySet<bigint>): Run[] {
  const { machine } = unit;
  const record = new Uint32Array(RECORD_WORDS);
  const runs: Run[] = [];
  for (let handle = unit.fromAccount; handle < machine.accountCount; handle += 1) {
    machine.readAccount(handle, record, 0);
    // Skip clearing accounts, and the parts of a spread account in the units that don't own it.
    if (isHighHalfMax(record, AccountWord.id) || !machine.owns(slotOf(record, 0))) continue;
    const { id, flags, timestamp } = unpackAccount(record, 0);
    if (inChains.has(id)) continue;
    const isOpen = (flags & linked) !== 0;
    const last = runs.at(-1);
    const follows =
      last?.isOpen === true &&
      handle === last.handle + last.count &&
      ((flags & imported) !== 0 || timestamp === last.timestamp + BigInt(last.count));
    if (follows) Object.assign(last, { count: last.count + 1, isOpen });
    else runs.push({ unit, handle, timestamp, count: 1, isOpen });
  }
  return runs;
}

/**
 * Attaches the unterminated run of linked accounts at index `i` to the nearest run of another unit
 * that can end its chain. Returns false if there is none.
 */
function joinNearest({ completeBefore }: OldCluster, runs: readonly Run[], i: number): boolean {
  const run = runs[i]!;
  if (run.timestamp > completeBefore) return false;
  const nearest = (step: number): Run[] => {
    let at = i + step;
    while (runs[at] !== undefined && (runs[at]!.isOpen || runs[at]!.unit === run.unit)) at += step;
    const found = runs[at];
    return found === undefined || memberAt(found).asked.timestamp !== 0n ? [] : [found];
  };
  const distance = ({ timestamp }: Run): number => Math.abs(Number(timestamp - run.timestamp));
  const [end] = [...nearest(-1), ...nearest(1)].sort((a, b) => distance(a) - distance(b));
  if (end !== undefined) end.before = [...(end.before ?? []), run];
  return end !== undefined;
}

/**
 * Returns the records of each chain of accounts that a unit was asked to decide, each unit's newest
 * first.
 */
async function chainsInLogs({ units }: OldCluster, pause: Pause): Promise<Uint32Array[][]> {
  const chains: Uint32Array[][] = [];
  for (const unit of units) {
    for await (const { members } of loggedChains(unit, pause)) {
      if (members.kind === CrossingKind.account) chains.push(recordsOf(members));
    }
  }
  return chains.reverse();
}

/**
 * Returns the ids of accounts in cross-unit chains that the deciding unit has accepted, but that an
 * earlier unit has not completed yet.
 */
function decidedIds({ units }: OldCluster): Set<bigint> {
  const ids = new Set<bigint>();
  for (const { unit, machine } of units) {
    machine.progress.visitOpen((words, at) => {
      if (kindOf(words, at) !== CrossingKind.account) return;
      const far = units.find((other) => other.unit === words[at + OpenRowWord.farUnit]);
      const decided = far?.machine.channels.find(unit)?.decided;
      const place = decided?.find(readSafeU64(words, at + OpenRowWord.sequence)) ?? -1;
      if (place < 0 || decided!.words[place + DecidedWord.status] !== CREATED) return;
      ids.add(getWords(words, at + OpenRowWord.record + AccountWord.id, 4));
    });
  }
  return ids;
}

/**
 * Rebuilds a logged cross-unit chain of accounts from what the units have. Returns null if the
 * disks show that this attempt created nothing.
 */
function chainOverUnits(
  { units, completeBefore }: OldCluster,
  records: readonly Uint32Array[],
  decided: ReadonlySet<bigint>,
): Chain<AskedAccount> | null {
  const places: Place[] = [];
  const members: Member<AskedAccount>[] = [];
  for (const record of records) {
    const own = units.find(({ machine }) => machine.owns(slotOf(record, 0)));
    const handle = own?.machine.findAccount(record, 0) ?? -1;
    const sent = memberOf(record, false);
    if (handle >= 0) {
      const found = memberAt({ unit: own!, handle });
      if (found.asked.flags !== sent.asked.flags) return null;
      places.push({ unit: own!, handle });
      members.push(found);
    } else if (decided.has(sent.asked.id)) members.push(sent);
  }
  const isWhole = members.length === records.length;
  // If the units' states are consistent with each other, an absent member means that the chain was
  // refused.
  if (places.length === 0 || (!isWhole && completeBefore === TIMESTAMP_MAX)) return null;
  return { members, isCommitted: places.some(isCommitted), isWhole };
}

function isCommitted({ unit, handle }: Place): boolean {
  return handle < unit.committedAccounts;
}

function memberAt({ unit: { machine }, handle }: Place): Member<AskedAccount> {
  const record = new Uint32Array(RECORD_WORDS);
  machine.readAccount(handle, record, 0);
  return memberOf(record, machine.accountLatestTransfer(handle) !== 0n);
}

/**
 * Turns a stored account back into the request that created it. It clears the flags that transfers
 * set later: blocked, and closed if the account has transfers.
 */
function memberOf(record: Uint32Array, hasTransfers: boolean): Member<AskedAccount> {
  const account = unpackAccount(record, 0);
  const { id, ledger, code, userData128, userData64, userData32, timestamp } = account;
  const flags = account.flags & ~BLOCKED & ~(hasTransfers ? closed : 0);
  const given = (flags & imported) === 0 ? 0n : timestamp;
  const asked = { id, ledger, code, flags, userData128, userData64, userData32, timestamp: given };
  return { asked, timestamp };
}
