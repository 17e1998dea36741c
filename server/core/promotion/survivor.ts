/**
 * This folder lets one server go on as the whole cluster after all others are lost with their city.
 * The promoted cluster starts from a state in which the former one could have been: each unit keeps
 * a prefix of its log, chosen so that no kept entry rests on a lost one. Nothing is repaired. Open
 * crossings, chains, pending transfers and epochs then go on by the usual rules.
 *
 * Books can't be rewound, so while the cluster runs, a server in the far city keeps its books behind
 * any such cut (hold.ts). A promotion works on the files of the stopped server: it loads them (this
 * file), finds the cut (cut.ts), and writes the beginning of a new cluster (successor.ts). All three
 * need nothing but `Log` and `Books`, so the simulator promotes with the same code as the command.
 */
import { decodeMembership, votersOnly } from '../../../consensus/membership.ts';
import { type Entry, EntryKind, type Membership, type ServerId } from '../../../consensus/types.ts';
import { Machine } from '../../../ledger/machine/machine.ts';
import { EntryUnpacker } from '../../../ledger/packed-entry.ts';
import type { Books } from '../books/books.ts';
import { startLog } from '../catch-up/start-log.ts';
import { EvenkeelError } from '../error.ts';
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

/** A replica of a stopped server. Its machine starts at the books, and entries are applied in memory. */
export class StoppedUnit {
  readonly unit: number;
  readonly books: Books;
  readonly log: UnitLog;
  readonly machine: Machine;
  /** The entries up to here are known to be committed. Later ones may be, too. */
  readonly commit: number;
  /** The membership at `commit`, and each later one. */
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
    const idFilter = { bytesMax: 0, windowIds: ID_FILTER_WINDOW_IDS };
    const options = { unit, hashSeed: 1, residentTransfersMax: RESIDENT_TRANSFERS_MAX, idFilter };
    this.machine = Machine.load(options, image);
    this.commit = Math.max(commitOf(this.log), image.index);
    this.memberships = membershipsFrom(this.log, this.commit);
  }

  /** The entry after the machine's last one; null at the end of the log. */
  get next(): Entry | null {
    const [from, end] = [this.machine.index + 1, this.log.lastIndex() + 1];
    if (this.#ahead.length === 0 && from < end) {
      this.#ahead = this.log.entries(from, end, READ_BYTES).reverse();
    }
    return this.#ahead.at(-1) ?? null;
  }

  /** The words of a command. They are valid until the next call, of any unit of the server. */
  wordsOf({ payload }: Entry): Uint32Array {
    return this.#unpacker.wordsOf(payload);
  }

  /** Applies `next`, which must be there. The results are null unless it is a command. */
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

export interface Survivor {
  readonly self: ServerId;
  /** The registry keeps its whole log, for none of its entries rests on a unit. */
  readonly registry: RegistryState;
  readonly topology: Topology;
  /** As `StoppedUnit.memberships`. */
  readonly registryMemberships: readonly Membership[];
  /** The units ascend from 1. */
  readonly units: readonly StoppedUnit[];
}

/**
 * Loads what a stopped server has. Nothing is written, provided that `log` is never flushed.
 * `booksOf` gives null for a unit without books. Throws `log_damaged` and `not_all_units`, and what a
 * server throws at its start if log and books don't fit.
 */
export function loadSurvivor(
  self: ServerId,
  log: Log,
  booksOf: (unit: number) => Books | null,
): Survivor {
  if (log.recovering.length > 0) {
    const units = log.recovering.map(({ id }) => id).join(', ');
    const text = `the log of server ${self} is corrupt, and may lack entries of units ${units}; ${RESTORE}`;
    throw new EvenkeelError('log_damaged', `log_damaged: ${text}`);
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
  return new EvenkeelError('not_all_units', `not_all_units: server ${self} ${what}; ${RESTORE}`);
}

function commitOf(log: UnitLog): number {
  return Math.min(log.hardState().commit, log.lastIndex());
}

function membershipsFrom(log: UnitLog, commit: number): Membership[] {
  const later = log.memberships().filter(({ index }) => index > commit);
  const committed = log.membershipAt(commit) ?? votersOnly([]);
  return [committed, ...later.map(({ payload }) => decodeMembership(payload))];
}
