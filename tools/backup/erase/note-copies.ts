import { kindAt } from '../../../ledger/audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  BODY_WORDS,
  RECORD_KIND,
} from '../../../ledger/audit-layout.ts';
import { decodeBlock } from '../../../ledger/backup/block.ts';
import { RowKind, TransferWord } from '../../../ledger/layout.ts';
import { isNoted } from '../../../ledger/note.ts';
import { isTransfer } from '../../../ledger/row-kind.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { readU64 } from '../../../ledger/words.ts';
import { orderIdOf } from '../../../proto/bank/transfers.ts';
import { CHAIN_NS, type CopySource, copiesIn } from '../../../server/api/services/note-copies.ts';
import { SnapshotTable } from '../../../server/core/books/snapshot.ts';
import { rowsOf } from '../../../server/core/codec/read-responses.ts';
import { transferFieldsAt as fieldsOf } from '../../../server/core/gateway/bank-rights.ts';
import { decodeChunks } from '../base.ts';
import { backupChanged } from '../errors.ts';
import { type EraseScope, scanFiles } from './files.ts';

/**
 * Returns `ids`, followed by the ids of other transfers with a copy of their remittance text
 * (note), such as the several transfers of one loan repayment. It scans the backup, because the
 * cluster can't find archived transfers.
 */
export async function withNoteCopies(scope: EraseScope, ids: readonly bigint[]): Promise<bigint[]> {
  const direct = await recordsNaming(scope, ids);
  const orders = direct
    .flatMap((one) => orderIdOf(fieldsOf(one)) ?? [])
    .filter((id) => !ids.includes(id));
  const records =
    orders.length === 0 ? direct : [...direct, ...(await recordsNaming(scope, orders))];
  const source: CopySource = {
    lookUp: async (wanted) => records.filter((one) => wanted.includes(fieldsOf(one).id)),
    membersOf: async (head) => {
      const members = records.filter((one) => isNoted(one, 0) && isMemberOf(head, one));
      return { ids: members.map((one) => fieldsOf(one).id), isArchived: false };
    },
  };
  return [...new Set([...ids, ...(await copiesIn(source, ids)).flatMap((copies) => copies.ids)])];
}

/** Returns those of `ids` whose transfers are in the backup, in the allowed ledgers. */
export async function idsInBackup(scope: EraseScope, ids: readonly bigint[]): Promise<bigint[]> {
  const records = ids.length === 0 ? [] : await recordsNaming(scope, ids);
  return ids.filter((id) => records.some((one) => fieldsOf(one).id === id));
}

function isMemberOf(head: Uint32Array, record: Uint32Array): boolean {
  const [order, member] = [fieldsOf(head), fieldsOf(record)];
  const ns = readU64(record, TransferWord.timestamp) - readU64(head, TransferWord.timestamp);
  return (
    orderIdOf(member) === order.id && member.ledger === order.ledger && ns >= 0n && ns <= CHAIN_NS
  );
}

/**
 * Scans the backup for the transfers in allowed ledgers that have one of these ids, or were booked
 * by a loan command (such as a repayment) that has one.
 */
async function recordsNaming(scope: EraseScope, ids: readonly bigint[]): Promise<Uint32Array[]> {
  const isNamed = idTest(ids);
  const found: Uint32Array[] = [];
  for await (const { named, storedPath, words } of scanFiles(scope, 'block')) {
    for (const one of named.isBase ? transfersOfBase(words) : transfersOfBlock(storedPath, words)) {
      const isMember = isNamed(one, TransferWord.userData128) && orderIdOf(fieldsOf(one)) !== null;
      if (isMember || isNamed(one, TransferWord.id)) found.push(one.slice());
    }
  }
  return found.filter((one) => scope.isAllowed(one[TransferWord.ledger]!));
}

/**
 * Returns a fast test of whether the 128-bit id at `at` is one of `ids`. It compares the lowest
 * word first, to avoid making a bigint of each.
 */
export function idTest(ids: readonly bigint[]): (words: Uint32Array, at: number) => boolean {
  const [all, lows] = [new Set(ids), new Set(ids.map((id) => Number(BigInt.asUintN(32, id))))];
  return (words, at) => lows.has(words[at]!) && all.has(toBigInt(words, at));
}

function transfersOfBase(words: Uint32Array): Uint32Array[] {
  const chunks = decodeChunks(words).filter(({ table }) => table === SnapshotTable.keptTransfers);
  return chunks.flatMap(({ rows }) => rowsOf(rows)).filter((row) => isTransfer(row));
}

function* transfersOfBlock(path: string, words: Uint32Array): Generator<Uint32Array> {
  const { records } = decodeBlock(words) ?? {};
  if (records === undefined) throw backupChanged(`${path} is malformed`);
  const { body, rowKind } = AuditRecordWord;
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (
      kindAt(records, at) === RECORD_KIND.transfer &&
      (records[at + rowKind]! & 0xff) <= RowKind.creditSide
    )
      yield records.subarray(at + body, at + body + BODY_WORDS);
  }
}
