import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { Effect, effectOf } from '../../../ledger/audit/effect.ts';
import { kindAt } from '../../../ledger/audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
  SealedAccountWord,
} from '../../../ledger/audit-layout.ts';
import { AccountWord, TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';

const { body } = AuditRecordWord;
/** The high 64 bits of every clearing account's id. */
const CLEARING = 2n ** 64n - 1n;
/** The high 64 bits of the id of every account that is sharded over all units (spread account). */
const SPREAD = 2n ** 64n - 2n;

/**
 * Whether the packed account state at `states[at]` belongs to an account that the audit export asks
 * for (`scope`).
 */
export function includesState(scope: BundleScope, states: Uint32Array, at: number): boolean {
  if (scope.kind === 'ledger') return states[at + SealedAccountWord.ledger] === scope.ledger;
  if (scope.kind !== 'account' && scope.kind !== 'balance') return true;
  return toBigInt(states, at + SealedAccountWord.id) === scope.account;
}

/**
 * Yields the indexes of the audit records that create an account which the export asks for
 * (`scope`), or change its balances.
 */
export function* includedRecords(scope: BundleScope, records: Uint32Array): Generator<number> {
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (includesRecord(scope, records, at)) yield at / AUDIT_RECORD_WORDS;
  }
}

function includesRecord(scope: BundleScope, records: Uint32Array, at: number): boolean {
  const isCreation = kindAt(records, at) === RECORD_KIND.account;
  const effect = effectOf(records, at);
  if (effect === 0 && !isCreation) return false;
  if (scope.kind === 'ledger') return records[at + body + TransferWord.ledger] === scope.ledger;
  if (scope.kind !== 'account') return true;
  if (isCreation) return toBigInt(records, at + body + AccountWord.id) === scope.account;
  const sides = [
    [Effect.clearsDebit, TransferWord.debitAccountId],
    [Effect.clearsCredit, TransferWord.creditAccountId],
  ] as const;
  // No scope is a clearing account, so that side of a transfer doesn't count.
  return sides.some(
    ([clears, id]) =>
      (effect & clears) === 0 && toBigInt(records, at + body + id) === scope.account,
  );
}

export function isSpread(scope: BundleScope): boolean {
  return 'account' in scope && scope.account >> 64n === SPREAD;
}

export function isClearing(scope: BundleScope): boolean {
  return 'account' in scope && scope.account >> 64n === CLEARING;
}

export function wordsOfId(id: bigint): Uint32Array {
  return Uint32Array.from([0n, 32n, 64n, 96n], (bits) => Number((id >> bits) & 0xffff_ffffn));
}
