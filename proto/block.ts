/** Client, server and console share these facts about blocks. */
import { TransferFlag } from './evenkeel/v1/ledger_pb.ts';

/** Blocks and the spread account that they stand against have this code. */
export const BLOCK_CODE = 65_535;
/** That account's id has this in its bits 32 to 63, and the number of its ledger below. */
export const BLOCK_ACCOUNT_MARK = 0xb10c_b10c;

type BlockedSides = 'debits' | 'credits' | 'both' | 'amount';

/** Tells what a transfer with these flags blocks or unblocks. Null means that it does neither. */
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
