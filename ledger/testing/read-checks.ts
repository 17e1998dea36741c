import { EXPIRE_ITEM_WORDS, PendingState, TransferRowWord } from '../layout.ts';
import type { Machine } from '../machine/machine.ts';
import { TIMESTAMP_MAX } from '../model/fields.ts';
import type { ModelLedger } from '../model/ledger.ts';
import { type MemoryBooks, rowTime } from './memory-books.ts';
import { idWords, putWords, unpackTransfer } from './records.ts';
import { same, sameWords } from './same.ts';

// Reads that no entry needs are compared with the model: `plain` keeps all in memory, `forgetful`
// little.

export function checkTransfer(
  ledger: ModelLedger,
  plain: Machine,
  forgetful: Machine,
  books: MemoryBooks,
  id: bigint,
): void {
  const known = plain.findResidentTransfer(idWords(id), 0);
  const transfer = ledger.transfers.get(id);
  if (transfer === undefined) {
    const word = ledger.failedIds.has(id) ? 'burnt' : null;
    same(known, word, `what is known of ${id}`);
  } else {
    same(unpackTransfer(known as Uint32Array, 0), transfer, `transfer ${id}`);
    const row = (known as Uint32Array).slice();
    same(row[TransferRowWord.pendingState], stateOf(ledger, id), `state of ${id}`);
  }
  const [held] = books.lookUp(idWords(id)) as [Uint32Array | 'burnt' | null];
  if (held instanceof Uint32Array) {
    same(forgetful.pendingStateOf(held), stateOf(ledger, id), `state of ${id} in the books`);
  }
  const resident = forgetful.findResidentTransfer(idWords(id), 0);
  if (resident !== null) same(resident, known, `what the forgetful machine knows of ${id}`);
}

function stateOf(ledger: ModelLedger, id: bigint): number {
  const state = ledger.pendings.get(id)?.state;
  return state === undefined ? PendingState.none : PendingState[state];
}

/**
 * Compares an account's rows, newest first, and its position among the accounts with the reference
 * model.
 */
export function checkHistory(
  ledger: ModelLedger,
  plain: Machine,
  forgetful: Machine,
  id: bigint,
): void {
  const times = ledger.bookings
    .filter(({ debit, credit }) => debit.id === id || credit.id === id)
    .map(({ timestamp }) => timestamp)
    .reverse();
  same(plain.dirtyAccountTransfers(idWords(id)).map(rowTime), times, `rows of ${id}`);
  const dirty = forgetful.dirtyAccountTransfers(idWords(id)).map(rowTime);
  same(dirty, times.slice(0, dirty.length), `unfolded rows of ${id}`);
  const { timestamp } = ledger.accounts.get(id)!;
  for (const machine of [plain, forgetful]) {
    const handle = machine.findAccount(idWords(id), 0);
    same(machine.accountLatestTransfer(handle), times[0] ?? 0n, `newest row of ${id}`);
    const own = machine.ledgerOf(handle);
    const all = Array.from({ length: machine.accountCount }, (_, one) => one);
    const listed = all.filter((one) => machine.ledgerOf(one) === own);
    same(machine.accountsOfLedger(own).join(), listed.join(), `accounts of ledger ${own}`);
    same(machine.firstAccountFrom(timestamp), handle, `first account from ${timestamp}`);
    same(machine.firstAccountFrom(timestamp + 1n), handle + 1, `first after ${timestamp}`);
  }
}

export function checkDirty(ledger: ModelLedger, plain: Machine, forgetful: Machine): void {
  const dirty = forgetful.dirtyRows(0n, TIMESTAMP_MAX, false, 1_000_000);
  const all = plain.dirtyRows(0n, TIMESTAMP_MAX, false, 1_000_000);
  same(dirty, dirty.length === 0 ? [] : all.slice(-dirty.length), 'unfolded rows');
  const reversed = plain.dirtyRows(0n, TIMESTAMP_MAX, true, 3);
  same(reversed, all.slice(-3).toReversed(), 'newest unfolded rows');
  for (const { timestamp, requested, record } of ledger.bookings.slice(-10)) {
    const expected = requested === record.amount ? null : idWords(requested);
    same(plain.dirtyRequested(timestamp), expected, `requested at ${timestamp}`);
  }
}

export function checkDue(ledger: ModelLedger, machine: Machine, now: bigint): void {
  const due = waiting(ledger).filter(({ deadline }) => deadline <= now);
  for (const max of [1, 3, 100]) {
    const items = new Uint32Array(Math.min(max, due.length) * EXPIRE_ITEM_WORDS);
    due.slice(0, max).forEach(({ timestamp }, i) => {
      putWords(items, i * EXPIRE_ITEM_WORDS, 2, timestamp);
    });
    sameWords(machine.dueTimeouts(now, max), items, 'what is due');
  }
}

/** Returns the pending transfers that have a deadline, earliest first. */
export function waiting(ledger: ModelLedger): { deadline: bigint; timestamp: bigint }[] {
  const all: { deadline: bigint; timestamp: bigint }[] = [];
  for (const { state, deadline, record } of ledger.pendings.values()) {
    if (state === 'pending' && deadline !== null)
      all.push({ deadline, timestamp: record.timestamp });
  }
  // The sort is stable, and timestamps ascend already.
  return all.sort((a, b) => Number(a.deadline - b.deadline));
}
