import { BLOCKED } from '../block.ts';
import { codeOf, hasAny, hasFlag } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import {
  AccountFlag,
  HISTORY_EVERY,
  RowKind,
  TotalRowWord,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import { accountFlagsAt, HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import { addWithSum, isBelow2To126, isMax, isZero } from '../u128.ts';
import { copyRecord } from '../words.ts';
import { creditLimitStatus, debitLimitStatus, OK } from './amount-rules.ts';
import { addHistory } from './posting.ts';
import { mustWait } from './undecided.ts';

// Local aliases: V8 compiles their fields to constants, but loads those of an import on each use.
const W = TransferWord;
const Hot = HotWord;
const Row = TransferRowWord;
const { debitsPending, debitsPosted, creditsPending, creditsPosted } = Hot;
const SPECIAL_ACCOUNT = AccountFlag.history | AccountFlag.closed | BLOCKED;

/**
 * Whether the transfer record qualifies for the fast path: a valid id, a code, and no flag, pending
 * id, timeout or timestamp. It may have remittance information, which is stored afterwards.
 */
export function fitsFastPath({ notedFlag }: LedgerState, words: Uint32Array, at: number): boolean {
  if (hasFlag(words, at, ~notedFlag) || codeOf(words, at) === 0) return false;
  const times = words[at + W.timeout]! | words[at + W.timestamp]! | words[at + W.timestamp + 1]!;
  if (times !== 0 || !isZero(words, at + W.pendingId)) return false;
  return !isZero(words, at + W.id) && !isMax(words, at + W.id);
}

/**
 * The fast path for most transfers: no flags, a new id, two local accounts of its ledger, limits
 * kept, and amounts too small to overflow. Books such a transfer and returns true. Otherwise books
 * nothing and returns false, and `createTransfer` handles it.
 *
 * As one function it takes a third less time than the general path. It must never book what
 * `createTransfer` would not: each test below rules out some of its refusals.
 */
export function tryFastBook(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
  debit: AccountHandle,
  credit: AccountHandle,
  hash: number,
): boolean {
  if (debit < 0 || credit < 0 || debit === credit || !fitsFastPath(state, words, at)) return false;
  // Rule out clearing accounts, whose ids' high halves are all ones (-1). Also rule out two
  // accounts that are both sharded over all units (-2), because their transfer may belong to
  // another unit.
  const debitParty = words[at + W.debitAccountId + 2]! & words[at + W.debitAccountId + 3]!;
  const creditParty = words[at + W.creditAccountId + 2]! & words[at + W.creditAccountId + 3]!;
  if (debitParty === -1 || creditParty === -1 || (debitParty & creditParty) === -2) return false;
  const { accounts, ids, time, digest } = state;
  const debitPage = accounts.pageOf(debit);
  const d = accounts.offsetOf(debit);
  const creditPage = accounts.pageOf(credit);
  const c = accounts.offsetOf(credit);
  const ledger = words[at + W.ledger]!;
  if (debitPage[d + Hot.ledger] !== ledger || creditPage[c + Hot.ledger] !== ledger) {
    return false;
  }
  const flags = accountFlagsAt(debitPage, d) | accountFlagsAt(creditPage, c);
  if (hasAny(flags, SPECIAL_ACCOUNT)) return false;
  const earmarks = debitPage[d + Hot.earmarks]! | creditPage[c + Hot.earmarks]!;
  if (earmarks !== 0 || state.dependencies !== 0) {
    const amount = at + W.amount;
    if (!state.isSerializable || mustWait(state, 0, debit, credit, words, amount)) return false;
  }
  const high =
    debitPage[d + debitsPending + 3]! |
    debitPage[d + debitsPosted + 3]! |
    creditPage[c + creditsPending + 3]! |
    creditPage[c + creditsPosted + 3]! |
    words[at + W.amount + 3]!;
  if (!isBelow2To126(high)) return false;
  if (debitLimitStatus(debitPage, d, words, at + W.amount) !== OK) return false;
  if (creditLimitStatus(creditPage, c, words, at + W.amount) !== OK) return false;
  if (ids.locate(hash, words, at + W.id, event, state.ruleVersion) !== IdStatus.none) return false;

  const sums = accounts.totals.words;
  const debitSum = debitPage[d + Hot.total]! + TotalRowWord.debitsPosted;
  const creditSum = creditPage[c + Hot.total]! + TotalRowWord.creditsPosted;
  addWithSum(debitPage, d + debitsPosted, sums, debitSum, words, at + W.amount);
  addWithSum(creditPage, c + creditsPosted, sums, creditSum, words, at + W.amount);
  digest.balance(debitPage, d + debitsPosted);
  digest.balance(creditPage, c + creditsPosted);
  const serial = ids.addRow(hash);
  const rows = ids.rows.wordsOf(serial);
  const row = ids.rows.offsetOf(serial);
  const { lo, hi } = time;
  copyRecord(words, at, rows, row);
  rows[row + W.timestamp] = lo;
  rows[row + W.timestamp + 1] = hi;
  rows[row + Row.previousDebit] = debitPage[d + Hot.latestTransfer]!;
  rows[row + Row.previousDebit + 1] = debitPage[d + Hot.latestTransfer + 1]!;
  rows[row + Row.previousCredit] = creditPage[c + Hot.latestTransfer]!;
  rows[row + Row.previousCredit + 1] = creditPage[c + Hot.latestTransfer + 1]!;
  rows[row + Row.kind] = RowKind.both;
  rows[row + Row.crc] = 0;
  rows[row + Row.rowTimestamp] = lo;
  rows[row + Row.rowTimestamp + 1] = hi;
  debitPage[d + Hot.latestTransfer] = lo;
  debitPage[d + Hot.latestTransfer + 1] = hi;
  creditPage[c + Hot.latestTransfer] = lo;
  creditPage[c + Hot.latestTransfer + 1] = hi;
  const debitCount = (debitPage[d + Hot.transferCount]! + 1) | 0;
  const creditCount = (creditPage[c + Hot.transferCount]! + 1) | 0;
  debitPage[d + Hot.transferCount] = debitCount;
  creditPage[c + Hot.transferCount] = creditCount;
  if (debitPage[d + Hot.changed] === 0) accounts.markChanged(debit);
  if (creditPage[c + Hot.changed] === 0) accounts.markChanged(credit);
  if (debitCount % HISTORY_EVERY === 0) addHistory(state, debit, debitPage, d, time);
  if (creditCount % HISTORY_EVERY === 0) addHistory(state, credit, creditPage, c, time);
  state.lastRowLo = lo;
  state.lastRowHi = hi;
  state.outcome.debit = debit;
  state.outcome.credit = credit;
  return true;
}
