import { EntryKind } from '../../../consensus/types.ts';
import { trialBalance } from '../../../ledger/books/trial-balance.ts';
import { crossingKindOf } from '../../../ledger/crossing-kind.ts';
import { flagsOf } from '../../../ledger/fields.ts';
import {
  AccountFlag,
  CrossingKind,
  OpenRowWord,
  RECORD_WORDS,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { brokenChannels } from '../../../ledger/promotion/broken-channels.ts';
import { CausalReplay } from '../../../ledger/promotion/causal-replay.ts';
import { isImported } from '../../../ledger/row-kind.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { readU64 } from '../../../ledger/words.ts';
import { codedError } from '../error.ts';
import { notAllUnits, type StoppedUnit, type Survivor } from './survivor.ts';
import { hasEveryCommit } from './two-cities.ts';

/**
 * Maximum number of inconsistencies between units that the error of a failed disaster recovery
 * lists.
 */
const FAULTS_NAMED = 5;

/**
 * The prefix of one unit's Raft log that is kept when a surviving server founds a new cluster after
 * a disaster.
 */
export interface KeptPrefix {
  readonly unit: number;
  /** The index of the last log entry that is kept. */
  readonly index: number;
  /** The last timestamp that is kept, in ns. */
  readonly timestamp: bigint;
  /**
   * The timestamp up to which the kept entries are known to be committed. The lost servers may have
   * overwritten later entries.
   */
  readonly committedThrough: bigint;
  /**
   * The number of log entries after `index`, which are dropped because they depend on something
   * that is lost.
   */
  readonly entriesCutOff: number;
  /**
   * The number of cross-unit transfers still in flight at `index`. The new cluster finishes them.
   */
  readonly openCrossings: number;
}

/**
 * The consistent state of all units from which a surviving server starts a new cluster after a
 * disaster, and what may be lost.
 */
export interface PromotionCut {
  readonly units: readonly KeptPrefix[];
  /**
   * After the disaster, clients must resend the writes that were acknowledged with this timestamp
   * (ns) or a later one, because those may be lost. It says nothing about imported records, whose
   * timestamps the client chose.
   */
  readonly resendFrom: bigint;
  /**
   * Whether the surviving server is sure to have every acknowledged write. That is so if, as far as
   * it knows, every commit needed its acknowledgement.
   */
  readonly isLossless: boolean;
  /**
   * Ledgers that have accounts but are missing from the surviving cluster metadata. They must be
   * added again.
   */
  readonly missingLedgers: readonly number[];
  /**
   * Ids of accounts that are sharded over all units, but missing in some unit. They must be created
   * again.
   */
  readonly partialAccounts: readonly bigint[];
}

/**
 * Finds the state from which a surviving server can start a new cluster after a disaster. It
 * replays each unit's (shard's) log in memory, and stops before any entry that depends on an entry
 * which another unit's log lacks.
 * Entries not known to be committed are replayed too, because clients may have got a response for
 * them. Throws `books_beyond_cut` if some unit's database already holds changes whose counterparts
 * the other units' logs lack.
 */
export function findCut(survivor: Survivor): PromotionCut {
  const { self, units, registry, topology } = survivor;
  const machines = units.map(({ machine }) => machine);
  const replay = new CausalReplay(machines);
  const certain = machines.map(certaintyOf);
  for (let isMoving = true; isMoving;) {
    isMoving = false;
    for (const [i, unit] of units.entries()) {
      while (applyIfSafe(unit, replay)) {
        isMoving = true;
        // A deposed leader's entries may have later timestamps than those that replaced them.
        if (unit.machine.index === unit.commit) certain[i] = certaintyOf(unit.machine);
      }
    }
  }
  for (const [i, { machine, commit }] of units.entries()) {
    if (machine.index < commit) certain[i] = certaintyOf(machine);
  }
  const empty = machines.filter(({ initialised }) => !initialised).map(({ unit }) => unit);
  if (empty.length > 0) throw notAllUnits(self, `has no data yet for units ${empty.join(', ')}`);
  const ledgers = checkedLedgers(self, machines);
  const cuts = units.map((unit, i) => cutOf(unit, certain[i]!.through));
  const memberships = [survivor.registryMemberships, ...units.map((unit) => unit.memberships)];
  return {
    units: cuts,
    resendFrom: certain.map(({ before }) => before).reduce((a, b) => (a < b ? a : b)),
    isLossless: hasEveryCommit(self, memberships.flat(), topology, registry.siteOf),
    missingLedgers: ledgers.filter((ledger) => registry.ledger(ledger) === undefined),
    partialAccounts: partialAccounts(machines),
  };
}

function applyIfSafe(unit: StoppedUnit, replay: CausalReplay): boolean {
  const entry = unit.next;
  if (entry === null) return false;
  if (entry.kind === EntryKind.command && !replay.mayApply(unit.unit, unit.wordsOf(entry))) {
    return false;
  }
  unit.applyNext();
  replay.applied(unit.unit);
  return true;
}

function cutOf({ unit, machine, log }: StoppedUnit, committedThrough: bigint): KeptPrefix {
  return {
    unit,
    index: machine.index,
    timestamp: machine.lastTimestamp,
    committedThrough,
    entriesCutOff: log.lastIndex() - machine.index,
    openCrossings: machine.openCrossingCount,
  };
}

function certaintyOf(machine: Machine): { readonly through: bigint; readonly before: bigint } {
  return { through: machine.lastTimestamp, before: firstUncertain(machine) };
}

/**
 * For disaster recovery: returns the earliest timestamp of a write that clients must resend if the
 * unit restarts from this state. That is just after its last event, or the timestamp of its oldest
 * unfinished cross-unit transfer, which may now end differently than it did in the lost cluster.
 */
function firstUncertain(machine: Machine): bigint {
  let first = machine.lastTimestamp + 1n;
  machine.progress.visitOpen((words, at) => {
    const [kind, record] = [crossingKindOf(words, at), at + OpenRowWord.record];
    const isImport =
      kind === CrossingKind.account
        ? (flagsOf(words, record) & AccountFlag.imported) !== 0
        : isImported(words, record);
    // No client is answered for an expiry, and its record is that of the old pending transfer.
    if (kind === CrossingKind.expiry || isImport) return;
    const timestamp = readU64(words, record + TransferWord.timestamp);
    if (timestamp < first) first = timestamp;
  });
  return first;
}

/**
 * Verifies that the units' states are consistent with each other, by the sequence numbers of
 * cross-unit transfers and a trial balance, and returns the ledgers that have accounts. Throws
 * `books_beyond_cut` if they are not.
 */
function checkedLedgers(self: number, machines: readonly Machine[]): number[] {
  let faults = brokenChannels(machines).map(
    ({ homeUnit, farUnit, sequence, fault }) =>
      `crossing ${sequence} from unit ${homeUnit} to ${farUnit} is ${fault}`,
  );
  if (faults.length === 0) {
    const seals = machines.map((machine) => machine.peekSeal());
    const unitOf = (words: Uint32Array, at: number) => machines[0]!.ownerOf(slotOf(words, at));
    const { wrong, ledgers } = trialBalance(0, seals, unitOf);
    if (wrong.length === 0) return ledgers.map(({ ledger }) => ledger);
    faults = [...wrong];
  }
  const named = faults.slice(0, FAULTS_NAMED).join('; ');
  const text =
    `some books of server ${self} hold entries whose counterparts in other units the server never received (${named}). ` +
    "This happens to a server that was catching up, or is not in the far city; promote another server, or run 'evenkeel restore'";
  throw codedError('books_beyond_cut', text);
}

function partialAccounts(machines: readonly Machine[]): bigint[] {
  const parts = new Map<bigint, number>();
  const record = new Uint32Array(RECORD_WORDS);
  for (const machine of machines) {
    for (let handle = 0; handle < machine.accountCount; handle += 1) {
      machine.readAccount(handle, record, 0);
      if (!isSpreadId(record, 0)) continue;
      const id = toBigInt(record, 0);
      parts.set(id, (parts.get(id) ?? 0) + 1);
    }
  }
  return [...parts].filter(([, count]) => count < machines.length).map(([id]) => id);
}
