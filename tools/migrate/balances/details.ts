// The columns for blocks, which the imports of accounts and deposits share.
import type { AccountDetails } from '../../../bank/index.ts';
import { ANSWERS, definedFields, type FileRow, type RowCells } from './row-cells.ts';

export const BLOCK_COLUMNS = {
  blocked: {},
  blocked_amount: { type: 'amount', spellings: /^amountblocked$/ },
  block_reason: {},
  blocked_until: { type: 'day' },
} as const;

const SIDES = {
  debits: new RegExp(`^debits?$|${ANSWERS.yes.source}`),
  credits: /^credits?$/,
  both: /^(both|all)$/,
  no: ANSWERS.no,
};

export function blocksIn(
  cells: RowCells<keyof typeof BLOCK_COLUMNS>,
  row: FileRow,
): AccountDetails {
  const blocked = cells.word(row, 'blocked', SIDES);
  return definedFields({
    blocked: blocked === 'no' ? undefined : blocked,
    blockedAmount: cells.amount(row, 'blocked_amount') || undefined,
    blockReason: cells.text(row, 'block_reason'),
    blockedUntil: cells.day(row, 'blocked_until'),
  });
}
