import { isBlocking } from '../../../ledger/block.ts';
import { flagsOf } from '../../../ledger/fields.ts';
import {
  AccountFlag,
  AccountWord,
  RECORD_WORDS,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { BLOCK_ACCOUNT_MARK, BLOCK_CODE } from '../../../proto/block.ts';
import type { Rights } from '../access/rights.ts';
import type { Scope } from '../access/scope.ts';
import { isLendersBlock, isLendersDebit } from './bank-rights.ts';

/** The only flags with which a transfer is certain to credit its full amount at once. */
const OF_SURE_CREDITS = TransferFlag.linked | TransferFlag.noted | TransferFlag.overdrawing;

/**
 * Returns the caller's scope that must contain both accounts of the transfer: the compliance scope
 * if it sets or lifts an account freeze (block), and the write scope otherwise. The flags suffice
 * to decide, because only a void with a blocking flag lifts a freeze, and no transfer with such a
 * flag moves money.
 */
export function scopeOfTransfer(rights: Rights, records: Uint32Array, at: number): Scope {
  if (!isBlocking(records, at)) return rights.writes;
  return isLendersBlock(rights, records, at) ? rights.lends : rights.complies;
}

export function isOverdrawing(records: Uint32Array, at: number): boolean {
  return (flagsOf(records, at) & TransferFlag.overdrawing) !== 0;
}

/**
 * Returns the word offsets of the transfers that are flagged to exceed their debit account's limit,
 * and so need the role `overdrawer`. A transfer is exempt if its chain credits the account with at
 * least as much as it debits, so that the money only passes through.
 */
export function overdraftsIn(records: Uint32Array, count: number): number[] {
  const overdrafts: number[] = [];
  const end = count * RECORD_WORDS;
  for (let first = 0, at = 0, isFlagged = false; at < end; at += RECORD_WORDS) {
    isFlagged ||= isOverdrawing(records, at);
    if (flagsOf(records, at) & TransferFlag.linked && at + RECORD_WORDS < end) continue;
    if (isFlagged) overdrafts.push(...overdraftsOfChain(records, first, at));
    [first, isFlagged] = [at + RECORD_WORDS, false];
  }
  return overdrafts;
}

function overdraftsOfChain(records: Uint32Array, first: number, last: number): number[] {
  const changes = new Map<bigint, bigint>();
  const add = (id: bigint, amount: bigint) => changes.set(id, (changes.get(id) ?? 0n) + amount);
  const flagged: [at: number, account: bigint][] = [];
  for (let at = first; at <= last; at += RECORD_WORDS) {
    const debit = toBigInt(records, at + TransferWord.debitAccountId);
    const amount = toBigInt(records, at + TransferWord.amount);
    add(debit, -amount);
    if ((flagsOf(records, at) & ~OF_SURE_CREDITS) === 0)
      add(toBigInt(records, at + TransferWord.creditAccountId), amount);
    if (isOverdrawing(records, at)) flagged.push([at, debit]);
  }
  return flagged.filter(([, account]) => changes.get(account)! < 0n).map(([at]) => at);
}

/**
 * Returns the index of the first transfer that needs a role which the caller has in no ledger, with
 * the text for the error, or null.
 */
export function firstWithoutRole(
  rights: Rights,
  records: Uint32Array,
  count: number,
): { readonly event: number; readonly what: string } | null {
  const { roles } = rights;
  const [mayBlock, mayBook] = [roles.has('compliance'), roles.has('writer')];
  const overdraft = roles.has('overdrawer')
    ? undefined
    : overdraftsIn(records, count).find((at) => !isLendersDebit(rights, records, at));
  for (let event = 0, at = 0; event < count; event += 1, at += RECORD_WORDS) {
    if (isBlocking(records, at) && !isLendersBlock(rights, records, at)) {
      if (!mayBlock)
        return { event, what: 'may not set or lift a block without the role compliance' };
    } else if (!mayBook)
      return { event, what: 'may only set and lift blocks without the role writer' };
    else if (at === overdraft)
      return { event, what: 'may not overdraw an account without the role overdrawer' };
  }
  return null;
}

/**
 * Whether the account record has the id of a ledger's block account, the counter-account of all
 * blocks (freezes) in that ledger.
 */
export function isBlockAccountId(records: Uint32Array, at: number): boolean {
  return records[at + 1] === BLOCK_ACCOUNT_MARK && isSpreadId(records, at);
}

/**
 * Whether the caller may create this block account (the counter-account of a ledger's freezes). It
 * must be exactly as the client library creates it, or a writer could take the id and so prevent
 * all blocks in the ledger.
 */
export function mayCreateBlockAccount(rights: Rights, records: Uint32Array, at: number): boolean {
  const isAsMeant =
    records[at + AccountWord.ledger] === records[at] &&
    records[at + AccountWord.codeAndFlags] === (BLOCK_CODE | (AccountFlag.spread << 16));
  const { complies, writes } = rights;
  return isAsMeant && (complies.hasAccount(records, at) || writes.hasAccount(records, at));
}
