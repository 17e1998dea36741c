import { TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { readU64 } from '../../../ledger/words.ts';
import type { TransferFields } from '../../../proto/bank/transfers.ts';

/** Reads the transfer or row that begins at `at`. */
export function transferFieldsAt(
  records: Uint32Array,
  at = 0,
): TransferFields & { readonly id: bigint } {
  const codeAndFlags = records[at + TransferWord.codeAndFlags]!;
  return {
    id: toBigInt(records, at + TransferWord.id),
    debitAccountId: toBigInt(records, at + TransferWord.debitAccountId),
    creditAccountId: toBigInt(records, at + TransferWord.creditAccountId),
    amount: toBigInt(records, at + TransferWord.amount),
    ledger: records[at + TransferWord.ledger]!,
    code: codeAndFlags & 0xffff,
    flags: codeAndFlags >>> 16,
    userData128: toBigInt(records, at + TransferWord.userData128),
    userData64: readU64(records, at + TransferWord.userData64),
    userData32: records[at + TransferWord.userData32]!,
  };
}
