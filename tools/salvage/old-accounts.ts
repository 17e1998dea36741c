import { BLOCKED } from '../../ledger/block.ts';
import { crossingKindOf } from '../../ledger/crossing-kind.ts';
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
import type { ChainMember, LostAccount, LostChain } from './chain.ts';
import { loggedChains, recordsOf } from './logged-chains.ts';
import type { OldCluster, OldUnit, ProgressYield } from './old-cluster.ts';

const { linked, imported, closed } = AccountFlag;

interface AccountRef {
  readonly unit: OldUnit;
  readonly handle: number;
}

/** Accounts created consecutively in one unit, of which all but the last have the flag `linked`. */
interface AccountRun extends AccountRef {
  readonly timestamp: bigint;
  count: number;
  /** Whether the last account is linked too, so that the chain continues in another unit. */
  isOpen: boolean;
  /**
   * Linked accounts from other shards (units) whose atomic group has no known last member. They are
   * resent just ahead of this run of accounts, whose last one then ends the group.
   */
  before?: AccountRun[];
}

/**
 * Yields the accounts that a failover may have lost, from the old cluster's disks, as chains of
 * linked accounts. They come oldest first, except that cross-unit chains found in the logs come
 * last.
 * An account does not record its cross-unit chain, and the logs may not reach back far enough.
 * Linked accounts are then chained to the unlinked account of another unit that is nearest in time,
 * which recreates each with its original flags. Accounts that the new cluster already has (found by
 * `lookUp`) would fail such a chain, so they are left out of it.
 */
export async function* oldAccounts(
  old: OldCluster,
  lookUp: (ids: readonly bigint[]) => Promise<ReadonlyMap<bigint, unknown>>,
  pause: ProgressYield,
): AsyncGenerator<LostChain<LostAccount>> {
  const inChains = new Set<bigint>();
  const chains: LostChain<LostAccount>[] = [];
  const decided = decidedIds(old);
  for (const records of await chainsInLogs(old, pause)) {
    const chain = chainOverUnits(old, records, decided);
    if (chain === null || chain.members.some(({ event }) => inChains.has(event.id))) continue;
    for (const { event } of chain.members) inChains.add(event.id);
    chains.push(chain);
  }
  const runs = old.units.flatMap((unit) => runsOf(unit, inChains));
  runs.sort((a, b) => Number(a.timestamp - b.timestamp));
  const idAt = (ref: AccountRef): bigint => memberAt(ref).event.id;
  const present = await lookUp(
    runs.some(({ isOpen }) => isOpen) ? runs.flatMap(refsOf).map(idAt) : [],
  );
  const isMissing = (ref: AccountRef): boolean => !present.has(idAt(ref));
  const wanted = runs.filter((run) => run.isOpen || refsOf(run).every(isMissing));
  const joined = new Set(wanted.filter((run, i) => run.isOpen && joinNearest(old, wanted, i)));
  for (const run of runs) {
    const own = refsOf(run).filter((ref) => !joined.has(run) || !isMissing(ref));
    const refs = [...(run.before ?? []).flatMap(refsOf).filter(isMissing), ...own];
    if (refs.length === 0) continue;
    const members = refs.map(memberAt);
    yield { members, isCommitted: refs.every(isCommitted), isWhole: !run.isOpen };
  }
  // These chains come last: they are never imported, and an import must precede all newer accounts.
  yield* chains;
}

function refsOf({ unit, handle, count }: AccountRun): AccountRef[] {
  return Array.from({ length: count }, (_, i) => ({ unit, handle: handle + i }));
}

function runsOf(unit: OldUnit, inChains: ReadonlySet<bigint>): AccountRun[] {
  const { machine } = unit;
  const record = new Uint32Array(RECORD_WORDS);
  const runs: AccountRun[] = [];
  for (let handle = unit.fromAccount; handle < machine.accountCount; handle += 1) {
    machine.readAccount(handle, record, 0);
    // Skip clearing accounts, and the shards of a sharded account in the units that don't own it.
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
 * `runs[i]` ends with a linked account, so its atomic group must end in another shard (unit).
 * Attaches it to the run of another shard that is nearest in time and ends with an unlinked
 * account, so that both are resent together. Returns false if there is none, or the old disks may
 * be incomplete at that time.
 */
function joinNearest(
  { completeBefore }: OldCluster,
  runs: readonly AccountRun[],
  i: number,
): boolean {
  const run = runs[i]!;
  if (run.timestamp > completeBefore) return false;
  const nearest = (step: number): AccountRun[] => {
    let at = i + step;
    while (runs[at] !== undefined && (runs[at]!.isOpen || runs[at]!.unit === run.unit)) at += step;
    const found = runs[at];
    return found === undefined || memberAt(found).event.timestamp !== 0n ? [] : [found];
  };
  const distance = ({ timestamp }: AccountRun): number =>
    Math.abs(Number(timestamp - run.timestamp));
  const [end] = [...nearest(-1), ...nearest(1)].sort((a, b) => distance(a) - distance(b));
  if (end !== undefined) end.before = [...(end.before ?? []), run];
  return end !== undefined;
}

/**
 * Returns the packed accounts of each cross-unit chain of linked accounts in the units' Raft logs,
 * each unit's newest first.
 */
async function chainsInLogs({ units }: OldCluster, pause: ProgressYield): Promise<Uint32Array[][]> {
  const chains: Uint32Array[][] = [];
  for (const unit of units) {
    for await (const { members } of loggedChains(unit, pause)) {
      if (members.kind === CrossingKind.account) chains.push(recordsOf(members));
    }
  }
  return chains.reverse();
}

/**
 * Returns the ids of accounts whose cross-unit creation (two-phase commit) the deciding unit has
 * accepted, but that another unit still has in flight.
 */
function decidedIds({ units }: OldCluster): Set<bigint> {
  const ids = new Set<bigint>();
  for (const { unit, machine } of units) {
    machine.progress.visitOpen((words, at) => {
      if (crossingKindOf(words, at) !== CrossingKind.account) return;
      const far = units.find((other) => other.unit === words[at + OpenRowWord.farUnit]);
      const decided = far?.machine.channels.find(unit)?.decided;
      const ref = decided?.find(readSafeU64(words, at + OpenRowWord.sequence)) ?? -1;
      if (ref < 0 || decided!.words[ref + DecidedWord.status] !== CREATED) return;
      ids.add(getWords(words, at + OpenRowWord.record + AccountWord.id, 4));
    });
  }
  return ids;
}

/**
 * Given a logged request to create linked accounts in several shards (units), returns those of them
 * that the old disks show as created. `decided` has the ids whose creation was accepted but is
 * still in flight. Returns null if the disks show that this request created nothing.
 */
function chainOverUnits(
  { units, completeBefore }: OldCluster,
  records: readonly Uint32Array[],
  decided: ReadonlySet<bigint>,
): LostChain<LostAccount> | null {
  const refs: AccountRef[] = [];
  const members: ChainMember<LostAccount>[] = [];
  for (const record of records) {
    const own = units.find(({ machine }) => machine.owns(slotOf(record, 0)));
    const handle = own?.machine.findAccount(record, 0) ?? -1;
    const sent = memberOf(record, false);
    if (handle >= 0) {
      const found = memberAt({ unit: own!, handle });
      if (found.event.flags !== sent.event.flags) return null;
      refs.push({ unit: own!, handle });
      members.push(found);
    } else if (decided.has(sent.event.id)) members.push(sent);
  }
  const isWhole = members.length === records.length;
  // If the units' states are consistent with each other, an absent member means that the chain was
  // refused.
  if (refs.length === 0 || (!isWhole && completeBefore === TIMESTAMP_MAX)) return null;
  return { members, isCommitted: refs.some(isCommitted), isWhole };
}

function isCommitted({ unit, handle }: AccountRef): boolean {
  return handle < unit.committedAccounts;
}

function memberAt({ unit: { machine }, handle }: AccountRef): ChainMember<LostAccount> {
  const record = new Uint32Array(RECORD_WORDS);
  machine.readAccount(handle, record, 0);
  return memberOf(record, machine.accountLatestTransfer(handle) !== 0n);
}

/**
 * Turns a stored account back into the request that created it. It clears the flags that transfers
 * set later: blocked, and closed if the account has transfers.
 */
function memberOf(record: Uint32Array, hasTransfers: boolean): ChainMember<LostAccount> {
  const account = unpackAccount(record, 0);
  const { id, ledger, code, userData128, userData64, userData32, timestamp } = account;
  const flags = account.flags & ~BLOCKED & ~(hasTransfers ? closed : 0);
  const given = (flags & imported) === 0 ? 0n : timestamp;
  const requested = {
    id,
    ledger,
    code,
    flags,
    userData128,
    userData64,
    userData32,
    timestamp: given,
  };
  return { event: requested, timestamp };
}
