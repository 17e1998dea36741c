/**
 * Loads the files of a stopped server, as the first step of founding a new cluster from it after a
 * disaster. See README.md.
 */
import { decodeMembership, votersOnly } from '../../../consensus/membership.ts';
import { type Entry, EntryKind, type Membership, type ServerId } from '../../../consensus/types.ts';
import { Machine } from '../../../ledger/machine/machine.ts';
import { EntryUnpacker } from '../../../ledger/packed-entry.ts';
import type { Books } from '../books/books.ts';
import { startLog } from '../catch-up/start-log.ts';
import { codedError, type EvenkeelError } from '../error.ts';
import { ID_FILTER_WINDOW_IDS } from '../limits.ts';
import type { Log, UnitLog } from '../log/log.ts';
import { decodeRegistryEntry } from '../registry/entry.ts';
import { RegistryState } from '../registry/state.ts';
import { RELEASE } from '../release.ts';
import { REGISTRY_UNIT, type Topology } from '../topology.ts';
import { applyToMachine } from '../unit/applied-state.ts';
import { assertKnownRules } from '../unit/known-rules.ts';

const READ_BYTES = 1 << 20;
const RESIDENT_TRANSFERS_MAX = 1 << 16;
const RESTORE = "promote another server that holds all units, or run 'evenkeel restore'";

/**
 * One unit's replica, loaded from a stopped server's files. Its state machine starts from the
 * SQLite books, and log entries are applied only in memory.
 */
export class StoppedUnit {
  readonly unit: number;
  readonly books: Books;
  readonly log: UnitLog;
  readonly machine: Machine;
  /**
   * The log index up to which entries are known to be committed. Later ones may be committed too.
   */
  readonly commit: number;
  /** The Raft membership at the commit index, followed by each later one in the log. */
  readonly memberships: readonly Membership[];
  readonly #unpacker: EntryUnpacker;
  #ahead: Entry[] = [];

  constructor(unit: number, books: Books, log: Log, unpacker = new EntryUnpacker()) {
    const image = books.load();
    startLog(log, image);
    this.unit = unit;
    this.books = books;
    this.log = log.unit(unit);
    this.#unpacker = unpacker;
    assertKnownRules(RELEASE.ruleVersion, image, this.log);
    const idFilter = { bytesMax: () => 0, windowIds: ID_FILTER_WINDOW_IDS };
    const options = { unit, hashSeed: 1, residentTransfersMax: RESIDENT_TRANSFERS_MAX, idFilter };
    this.machine = Machine.load(options, image);
    this.commit = Math.max(commitOf(this.log), image.index);
    this.memberships = membershipsFrom(this.log, this.commit);
  }

  /** The next log entry to apply, or null at the end of the log. */
  get next(): Entry | null {
    const [from, end] = [this.machine.index + 1, this.log.lastIndex() + 1];
    if (this.#ahead.length === 0 && from < end) {
      this.#ahead = this.log.entries(from, end, READ_BYTES).reverse();
    }
    return this.#ahead.at(-1) ?? null;
  }

  /**
   * Unpacks a command entry's payload. The result is valid until the next call on any unit of the
   * server, because they share a buffer.
   */
  wordsOf({ payload }: Entry): Uint32Array {
    return this.#unpacker.wordsOf(payload);
  }

  /**
   * Applies the entry `next`, which must exist. Returns its results, or null if it is not a
   * command.
   */
  applyNext(): ReturnType<typeof applyToMachine> | null {
    const entry = this.next!;
    this.#ahead.pop();
    if (entry.kind === EntryKind.command) {
      return applyToMachine(this.machine, this.books, entry, this.wordsOf(entry));
    }
    this.machine.skip(entry.index, entry.term);
    return null;
  }
}

/** The state of a stopped server that is to found a new cluster after all others were lost. */
export interface Survivor {
  readonly self: ServerId;
  /**
   * The cluster's metadata after its whole Raft log is applied. None of that log is dropped,
   * because no entry of it depends on a unit.
   */
  readonly registry: RegistryState;
  readonly topology: Topology;
  /**
   * The metadata group's Raft membership at its commit index, followed by each later one in the
   * log.
   */
  readonly registryMemberships: readonly Membership[];
  /** All units in order: unit n is at index n - 1. */
  readonly units: readonly StoppedUnit[];
}

/**
 * Loads a stopped server's cluster metadata and units, to found a new cluster from them. Writes
 * nothing, provided that `log` is never flushed. `booksOf` returns a unit's SQLite database, or
 * null if there is none. Throws `log_damaged`, `not_all_units`, and the errors of a server's start
 * if log and database don't match.
 */
export function loadSurvivor(
  self: ServerId,
  log: Log,
  booksOf: (unit: number) => Books | null,
): Survivor {
  if (log.recovering.length > 0) {
    const units = log.recovering.map(({ id }) => id).join(', ');
    const text = `the log of server ${self} is corrupt, and may be missing entries of units ${units}; ${RESTORE}`;
    throw codedError('log_damaged', text);
  }
  const registryLog = log.unit(REGISTRY_UNIT);
  const registry = new RegistryState();
  for (const entry of registryLog.entries(1, registryLog.lastIndex() + 1, Infinity)) {
    if (entry.kind === EntryKind.command)
      registry.apply(decodeRegistryEntry(entry.payload), entry.index);
  }
  const { topology } = registry;
  if (topology === null) throw notAllUnits(self, 'has never been part of a running cluster');
  const numbers = Array.from({ length: topology.units }, (_, i) => i + 1);
  const books = numbers.map((unit) => (log.unit(unit).copy === 'deleted' ? null : booksOf(unit)));
  const lacking = numbers.filter((unit) => books[unit - 1] === null || !log.unit(unit).hasRecords);
  if (lacking.length > 0) throw notAllUnits(self, `has no replica of units ${lacking.join(', ')}`);
  const unpacker = new EntryUnpacker();
  return {
    self,
    registry,
    topology,
    registryMemberships: membershipsFrom(registryLog, commitOf(registryLog)),
    units: numbers.map((unit) => new StoppedUnit(unit, books[unit - 1]!, log, unpacker)),
  };
}

export function notAllUnits(self: ServerId, what: string): EvenkeelError {
  return codedError('not_all_units', `server ${self} ${what}; ${RESTORE}`);
}

function commitOf(log: UnitLog): number {
  return Math.min(log.hardState().commit, log.lastIndex());
}

function membershipsFrom(log: UnitLog, commit: number): Membership[] {
  const later = log.memberships().filter(({ index }) => index > commit);
  const committed = log.membershipAt(commit) ?? votersOnly([]);
  return [committed, ...later.map(({ payload }) => decodeMembership(payload))];
}
