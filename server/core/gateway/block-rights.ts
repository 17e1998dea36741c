import { isBlocking } from '../../../ledger/block.ts';
import {
  AccountFlag,
  AccountWord,
  RECORD_WORDS,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { BLOCK_ACCOUNT_MARK, BLOCK_CODE } from '../../../proto/block.ts';
import type { Rights } from '../access/rights.ts';
import type { Scope } from '../access/scope.ts';

/**
 * Gives the scope that both accounts of the transfer must lie in. Its flags are enough to tell: the
 * ledger lifts a block only by a void with a blocking flag, and moves no money by a transfer with one.
 */
export function scopeOfTransfer(rights: Rights, records: Uint32Array, at: number): Scope {
  return isBlocking(records, at) ? rights.complies : rights.writes;
}

export function isOverdrawing(records: Uint32Array, at: number): boolean {
  return (records[at + TransferWord.codeAndFlags]! & (TransferFlag.overdrawing << 16)) !== 0;
}

/** Finds the first transfer that needs a role which the caller lacks altogether. */
export function firstWithoutRole(
  { roles }: Rights,
  records: Uint32Array,
  count: number,
): { readonly event: number; readonly what: string } | null {
  const [mayBlock, mayBook, mayOverdraw] = [
    roles.has('compliance'),
    roles.has('writer'),
    roles.has('overdrawer'),
  ];
  for (let event = 0, at = 0; event < count; event += 1, at += RECORD_WORDS) {
    if (isBlocking(records, at)) {
      if (!mayBlock)
        return { event, what: 'may not set or lift a block without the role compliance' };
    } else if (!mayBook)
      return { event, what: 'may only set and lift blocks without the role writer' };
    else if (!mayOverdraw && isOverdrawing(records, at))
      return { event, what: 'may not overdraw an account without the role overdrawer' };
  }
  return null;
}

/** The account record has the id of the spread account that some ledger's blocks stand against. */
export function isBlockAccountId(records: Uint32Array, at: number): boolean {
  return records[at + 1] === BLOCK_ACCOUNT_MARK && isSpreadId(records, at);
}

/**
 * Such an account may be created only as `blockAccount` of the client makes it. Otherwise a writer
 * could take the id, and so keep blocks out of a ledger.
 */
export function mayCreateBlockAccount(rights: Rights, records: Uint32Array, at: number): boolean {
  const isAsMeant =
    records[at + AccountWord.ledger] === records[at] &&
    records[at + AccountWord.codeAndFlags] === (BLOCK_CODE | (AccountFlag.spread << 16));
  const { complies, writes } = rights;
  return isAsMeant && (complies.hasAccount(records, at) || writes.hasAccount(records, at));
}
