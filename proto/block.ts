/** Constants and helpers for account blocks (freezes), shared by client, server and console. */
import { TransferFlag } from './evenkeel/v1/ledger_pb.ts';

/**
 * The `code` of transfers that block (freeze) an account, and of the contra account that they
 * credit.
 */
export const BLOCK_CODE = 65_535;
/**
 * Bits 32 to 63 of the id of a ledger's contra account for blocks (freezes). The bits below hold
 * the ledger's number.
 */
export const BLOCK_ACCOUNT_MARK = 0xb10c_b10c;

type BlockedSides = 'debits' | 'credits' | 'both' | 'amount';

/**
 * Returns what a transfer with these flags blocks (freezes) or unblocks, or null if it does
 * neither.
 */
export function blockedSidesOf(flags: number): BlockedSides | null {
  if ((flags & TransferFlag.BLOCKING_AMOUNT) !== 0) return 'amount';
  const credits = (flags & TransferFlag.BLOCKING_CREDIT) !== 0;
  if ((flags & TransferFlag.BLOCKING_DEBIT) !== 0) return credits ? 'both' : 'debits';
  return credits ? 'credits' : null;
}

export function sidesText(sides: BlockedSides): string {
  if (sides === 'amount') return 'an amount';
  return sides === 'both' ? 'debits and credits' : sides;
}
