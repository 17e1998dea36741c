import { sha256 } from '../../../ledger/audit/hash.ts';
import { kindAt } from '../../../ledger/audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
  SealBodyWord,
} from '../../../ledger/audit-layout.ts';
import { bytesOf, readU64 } from '../../../ledger/words.ts';
import { assertIntact, isSame, unlessBehind } from './corruption.ts';
import { assertLeaf, assertMark, entriesOf, type LogWithBooks } from './entries.ts';
import type { StoredSeal } from './records.ts';

/**
 * Returns the stored balance snapshot (seal) with the number `epoch`, or null, after verifying
 * every column against the audit log's hashes or the unit's database. Throws `audit_damaged` on a
 * mismatch.
 */
export function provedSeal(log: LogWithBooks, epoch: number): StoredSeal | null {
  const { store } = log;
  const base = store.base();
  if (base !== null && epoch <= base.seal.epoch) return base.sealOf(epoch);
  const seal = store.sealOf(epoch);
  if (seal === null) return null;
  const body = seal.record.subarray(AuditRecordWord.body);
  const contentHash = body.subarray(SealBodyWord.contentHash, SealBodyWord.accountsRoot);
  const fits =
    seal.after < Math.max(epoch, 1) &&
    seal.epoch >= epoch &&
    seal.epoch === body[SealBodyWord.epoch] &&
    seal.after === body[SealBodyWord.after] &&
    seal.accounts === body[SealBodyWord.accountCount] &&
    seal.timestamp === readU64(body, SealBodyWord.timestamp) &&
    isSame(sha256(bytesOf(seal.content)), bytesOf(contentHash)) &&
    store.tiles.hasLeaf(seal.leaf);
  assertIntact(fits, `the seal of epoch ${epoch} is lost, or differs from its record`);
  assertLeaf(log, seal.leaf, seal.record);
  unlessBehind(() => {
    assertMark(log, { leaf: seal.leaf + 1, cursor: seal.cursor });
    if (seal.generation !== sealBefore(log, seal).generation)
      Array.from(checkGeneration(log, seal));
  });
  return seal;
}

/**
 * Verifies the signing key generation stored with a balance snapshot (seal), which no hash covers,
 * by scanning the records since the previous snapshot for key rotations. Yields after each batch.
 */
export function* checkGeneration(log: LogWithBooks, seal: StoredSeal): Generator<undefined> {
  const before = sealBefore(log, seal);
  let { generation } = before;
  for (const { records } of entriesOf(log, before.leaf + 1, seal.leaf + 1)) {
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS)
      if (kindAt(records, at) === RECORD_KIND.keys)
        generation = records[at + AuditRecordWord.body]!;
    yield;
  }
  assertIntact(generation === seal.generation, `the seal of epoch ${seal.epoch} names a wrong key`);
}

function sealBefore(
  { store }: LogWithBooks,
  { after }: StoredSeal,
): Pick<StoredSeal, 'leaf' | 'generation'> {
  return after === 0 ? { leaf: -1, generation: 0 } : store.sealOf(after)!;
}
