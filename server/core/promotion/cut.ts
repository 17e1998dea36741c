import { EntryKind } from '../../../consensus/types.ts';
import { trialBalance } from '../../../ledger/books/trial-balance.ts';
import { kindOf } from '../../../ledger/crossing-kind.ts';
import {
  AccountFlag,
  AccountWord,
  CrossingKind,
  OpenRowWord,
  RECORD_WORDS,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { brokenChannels } from '../../../ledger/promotion/halves.ts';
import { Replay } from '../../../ledger/promotion/rests-on.ts';
import { isImported } from '../../../ledger/row-kind.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { readU64 } from '../../../ledger/words.ts';
import { EvenkeelError } from '../error.ts';
import { notAllUnits, type StoppedUnit, type Survivor } from './survivor.ts';
import { hasEveryCommit } from './two-cities.ts';

/** An error names this many faults at most. */
const FAULTS_NAMED = 5;

/** What one unit keeps of its log. */
export interface UnitCut {
  readonly unit: number;
  /** The last entry that is kept. */
  readonly index: number;
  /** The last timestamp that is kept, in ns. */
  readonly timestamp: bigint;
  /** Kept entries are known to be committed up to this timestamp. The lost city may have replaced later ones. */
  readonly committedThrough: bigint;
  /** So many later entries are in the log, and rest on something that is lost. */
  readonly entriesCutOff: number;
  /** The successor finishes these. */
  readonly openCrossings: number;
}

export interface Cut {
  readonly units: readonly UnitCut[];
  /**
   * All that was answered with an earlier timestamp is kept, in ns. Imports bear timestamps of their
   * own, and are not covered.
   */
  readonly resendFrom: bigint;
  /** By the commit rule that this server knows of, it has all that was ever acknowledged. */
  readonly isLossless: boolean;
  /** Accounts have these ledgers, and the registry lacks them: they must be added again. */
  readonly missingLedgers: readonly number[];
  /** These spread accounts lack a part in some unit: they must be created again. */
  readonly partialAccounts: readonly bigint[];
}

/**
 * Brings the survivor's machines to the latest state that the cluster could have had, and says what
 * that keeps. Entries that are not known to be committed count too, since under `survive city` they
 * may have been acknowledged. Throws `books_beyond_cut` if there is no such state, because some
 * books are further than the other units' logs.
 */
export function findCut(survivor: Survivor): Cut {
  const { self, units, registry, topology } = survivor;
  const machines = units.map(({ machine }) => machine);
  const replay = new Replay(machines);
  const certain = machines.map(certaintyOf);
  for (let isMoving = true; isMoving; ) {
    isMoving = false;
    for (const [i, unit] of units.entries()) {
      while (applyIfSafe(unit, replay)) {
        isMoving = true;
        // A deposed leader's entries may bear later timestamps than those that replaced them.
        if (unit.machine.index === unit.commit) certain[i] = certaintyOf(unit.machine);
      }
    }
  }
  for (const [i, { machine, commit }] of units.entries()) {
    if (machine.index < commit) certain[i] = certaintyOf(machine);
  }
  const empty = machines.filter(({ initialised }) => !initialised).map(({ unit }) => unit);
  if (empty.length > 0) throw notAllUnits(self, `has nothing yet of units ${empty.join(', ')}`);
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

function applyIfSafe(unit: StoppedUnit, replay: Replay): boolean {
  const entry = unit.next;
  if (entry === null) return false;
  if (entry.kind === EntryKind.command && !replay.mayApply(unit.unit, unit.wordsOf(entry))) {
    return false;
  }
  unit.applyNext();
  replay.applied(unit.unit);
  return true;
}

function cutOf({ unit, machine, log }: StoppedUnit, committedThrough: bigint): UnitCut {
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
 * The earliest timestamp of anything that may have been answered after this state: a later event of
 * the unit, or a crossing that is still open, which may yet end otherwise than it did.
 */
function firstUncertain(machine: Machine): bigint {
  let first = machine.lastTimestamp + 1n;
  machine.progress.visitOpen((words, at) => {
    const [kind, record] = [kindOf(words, at), at + OpenRowWord.record];
    const isImport =
      kind === CrossingKind.account
        ? ((words[record + AccountWord.codeAndFlags]! >>> 16) & AccountFlag.imported) !== 0
        : isImported(words, record);
    // Nobody is answered for an expiry, and its record is that of the old pending transfer.
    if (kind === CrossingKind.expiry || isImport) return;
    const timestamp = readU64(words, record + TransferWord.timestamp);
    if (timestamp < first) first = timestamp;
  });
  return first;
}

/** Checks the cut by other means than it was found by, and gives the ledgers that have accounts. */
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
  throw new EvenkeelError(
    'books_beyond_cut',
    `books_beyond_cut: some books of server ${self} hold entries whose counterparts in other units it never got (${named}). ` +
      "This happens to a server that was catching up, or is not in the far city; promote another one, or run 'evenkeel restore'",
  );
}

function partialAccounts(machines: readonly Machine[]): bigint[] {
  const parts = new Map<bigint, number>();
  const record = new Uint32Array(RECORD_WORDS);
  for (const machine of machines) {
    for (let handle = 0; handle < machine.accountCount; handle += 1) {
      machine.readAccount(handle, record, 0);
      if (!isSpreadId(record, 0)) continue;
      const id = readU64(record, 0) | (readU64(record, 2) << 64n);
      parts.set(id, (parts.get(id) ?? 0) + 1);
    }
  }
  return [...parts].filter(([, count]) => count < machines.length).map(([id]) => id);
}
