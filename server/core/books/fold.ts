import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { BALANCE_ROW_WORDS, BalanceRowWord } from '../../../ledger/balance-row.ts';
import { CLOSED_ROW_WORDS, type Fold } from '../../../ledger/fold.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  BURNT_ROW_WORDS,
  CHANNEL_ROW_WORDS,
  DECISION_ROW_WORDS,
  EVENT_ROW_WORDS,
  EventRowWord,
  HISTORY_ROW_WORDS,
  OPEN_ROW_WORDS,
  PENDING_ROW_WORDS,
  PendingRowWord,
  PendingState,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  SEAL_ROW_WORDS,
  SLOT_COUNT,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { NoteForm, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { safeIntegerAt } from '../words.ts';
import { sequenceOfNote } from './notes.ts';

/** Timestamps and deadlines end at 2^63; this is the high word of that. */
const TIMESTAMP_HI_END = 0x8000_0000;

/**
 * Throws if no sound machine can have made this fold. All books check this before they change
 * anything. They check the index themselves, where they keep it.
 */
export function assertFold(fold: Fold, unit: number): void {
  check(fold, fold.unit === unit, `is for unit ${fold.unit}, these are the books of unit ${unit}`);
  check(fold, fold.throughIndex > fold.afterIndex, 'does not advance');
  check(fold, /^[0-9a-f]{16}$/.test(fold.digest), `has the digest '${fold.digest}'`);
  check(fold, fold.slots === null || fold.slots.length === SLOT_COUNT, 'has a short slot table');
  const tables: [string, Uint32Array, number][] = [
    ['accounts', fold.accounts, ACCOUNT_ROW_WORDS],
    ['balances', fold.balances, BALANCE_ROW_WORDS],
    ['transfers', fold.transfers, TRANSFER_ROW_WORDS],
    ['pendings', fold.pendings, PENDING_ROW_WORDS],
    ['requested', fold.requested, REQUESTED_ROW_WORDS],
    ['history', fold.history, HISTORY_ROW_WORDS],
    ['burnt', fold.burnt, BURNT_ROW_WORDS],
    ['opened', fold.opened, OPEN_ROW_WORDS],
    ['closed', fold.closed, CLOSED_ROW_WORDS],
    ['decisions', fold.decisions, DECISION_ROW_WORDS],
    ['channels', fold.channels, CHANNEL_ROW_WORDS],
    ['seals', fold.seals, SEAL_ROW_WORDS],
    ['events', fold.events, EVENT_ROW_WORDS],
  ];
  for (const [name, words, rowWords] of tables) {
    check(fold, words.length % rowWords === 0, `has a broken row in ${name}`);
  }
  assertAscending(fold, 'transfers', TRANSFER_ROW_WORDS, TransferRowWord.rowTimestamp);
  assertAscending(fold, 'requested amounts', REQUESTED_ROW_WORDS, RequestedRowWord.timestamp);
  assertPendings(fold);
  assertNotes(fold);
}

/** Handles count up from 0, so new accounts must take the next ones, and balances have older ones. */
export function assertDenseHandles(fold: Fold, accountCount: number): void {
  const { accounts, balances } = fold;
  let next = accountCount;
  for (let at = AccountRowWord.handle; at < accounts.length; at += ACCOUNT_ROW_WORDS) {
    const handle = accounts[at]!;
    if (handle !== next) check(fold, false, `has account ${handle}, where ${next} is the next`);
    next += 1;
  }
  for (let at = BalanceRowWord.handle; at < balances.length; at += BALANCE_ROW_WORDS) {
    check(fold, balances[at]! < accountCount, 'has balances of an account that the books lack');
  }
}

/** Events count up from 1, so new ones must take the next numbers. */
export function assertDenseEvents(fold: Fold, eventCount: number): void {
  let next = eventCount;
  for (let at = EventRowWord.sequence; at < fold.events.length; at += EVENT_ROW_WORDS) {
    next += 1;
    const sequence = fold.events[at + 1]! * 2 ** 32 + fold.events[at]!;
    if (sequence !== next) check(fold, false, `has event ${sequence}, where ${next} is the next`);
  }
}

function assertAscending(
  fold: Fold,
  name: 'transfers' | 'requested amounts',
  rowWords: number,
  word: number,
): void {
  const rows = name === 'transfers' ? fold.transfers : fold.requested;
  const outOfOrder = `has ${name} out of time order`;
  let lastLo = 0;
  let lastHi = 0;
  for (let at = word; at < rows.length; at += rowWords) {
    const lo = rows[at]!;
    const hi = rows[at + 1]!;
    check(fold, hi > lastHi || (hi === lastHi && lo > lastLo), outOfOrder);
    lastLo = lo;
    lastHi = hi;
  }
  check(fold, lastHi < TIMESTAMP_HI_END, 'has a timestamp past 2^63');
}

/** Notes and erasures are whole, and ascend among the events of the fold. */
function assertNotes(fold: Fold): void {
  const { notes, events } = fold;
  const first = safeIntegerAt(events, EventRowWord.sequence);
  let owed = 0;
  for (let at = EventRowWord.kind; at < events.length; at += EVENT_ROW_WORDS) {
    if (events[at] === RECORD_KIND.note) owed += 1;
  }
  for (let at = 0, last = 0; at < notes.length; at = noteEnd(notes, at)) {
    check(fold, noteEnd(notes, at) <= notes.length, 'has a broken note');
    const sequence = sequenceOfNote(notes, at);
    const isErasure = notes[at + NoteWord.form] === NoteForm.erasure;
    const kind = events[(sequence - first) * EVENT_ROW_WORDS + EventRowWord.kind];
    const hasEvent = kind === (isErasure ? RECORD_KIND.erasure : RECORD_KIND.note);
    check(fold, hasEvent && sequence > last, 'has a note without its event');
    last = sequence;
    if (!isErasure) owed -= 1;
  }
  check(fold, owed === 0, 'has an event without its note');
}

/** Each transfer is either pending, or resolved and names the row that did it. */
function assertPendings(fold: Fold): void {
  const rows = fold.pendings;
  for (let at = 0; at < rows.length; at += PENDING_ROW_WORDS) {
    const state = rows[at + PendingRowWord.state]!;
    check(
      fold,
      state >= PendingState.pending && state <= PendingState.expired,
      `has the pending state ${state}`,
    );
    const resolvedAt = at + PendingRowWord.resolved;
    const resolved = rows[resolvedAt] !== 0 || rows[resolvedAt + 1] !== 0;
    check(
      fold,
      resolved === (state !== PendingState.pending),
      'has a pending transfer half resolved',
    );
    for (const word of [
      PendingRowWord.timestamp,
      PendingRowWord.deadline,
      PendingRowWord.resolved,
    ]) {
      check(fold, rows[at + word + 1]! < TIMESTAMP_HI_END, 'has a timestamp past 2^63');
    }
  }
}

function check(fold: Fold, holds: boolean, text: string): void {
  if (!holds) {
    throw new Error(`the fold of entries ${fold.afterIndex + 1}..${fold.throughIndex} ${text}`);
  }
}

/** Lists every array of the fold; several may share one buffer. */
function arraysOf(fold: Fold): (Uint32Array | Uint16Array)[] {
  const { accounts, balances, transfers, pendings, requested, history, burnt, slots } = fold;
  const { opened, closed, decisions, channels, seals, events, notes } = fold;
  const arrays = [
    accounts,
    balances,
    transfers,
    pendings,
    requested,
    history,
    burnt,
    seals,
    events,
    notes,
  ];
  return [...arrays, opened, closed, decisions, channels, ...(slots === null ? [] : [slots])];
}

/** The size of a fold, by which a backlog is limited. */
export function foldBytes(fold: Fold): number {
  return arraysOf(fold).reduce((bytes, array) => bytes + array.byteLength, 0);
}

export function wrongIndex(fold: Fold, index: number): Error {
  return new Error(
    `the fold of entries ${fold.afterIndex + 1}..${fold.throughIndex} does not follow: ` +
      `the books of unit ${fold.unit} stand at ${index}`,
  );
}
