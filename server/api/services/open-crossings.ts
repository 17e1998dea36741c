import type { MessageInitShape } from '@bufbuild/protobuf';
import { TransferWord } from '../../../ledger/layout.ts';
import { readU64 } from '../../../ledger/words.ts';
import {
  CrossingStep,
  type ListOpenCrossingsResponseSchema,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { ALL_LEDGERS } from '../../core/access/grant.ts';
import type { Rights } from '../../core/access/rights.ts';
import type { IsInScope } from '../../core/access/scope.ts';
import { bytesAt } from '../../core/codec/values.ts';
import { CROSSING_WORDS, CrossingWord } from '../../core/unit/open-crossings.ts';

/**
 * Builds the response that lists the cross-unit transfers in flight, at most `limit` of them.
 * `rows` has CROSSING_WORDS words for each transfer. Accounts and amounts are hidden where the
 * caller may not read them.
 */
export function openCrossingsPage(
  rows: Uint32Array,
  limit: number,
  rights: Rights,
  isInside: IsInScope,
): MessageInitShape<typeof ListOpenCrossingsResponseSchema> {
  const count = rows.length / CROSSING_WORDS;
  const crossings = Array.from({ length: Math.min(limit, count) }, (_, index) => {
    const at = index * CROSSING_WORDS;
    const record = at + CrossingWord.record;
    const isDecided = rows[at + CrossingWord.isDecided] === 1;
    const booked = {
      debitAccountId: bytesAt(rows, record + TransferWord.debitAccountId),
      creditAccountId: bytesAt(rows, record + TransferWord.creditAccountId),
      amount: bytesAt(rows, record + TransferWord.amount),
    };
    return {
      id: bytesAt(rows, record + TransferWord.id),
      ...(mayRead(rows, record, rights, isInside) ? booked : { hidden: true }),
      ledger: rows[record + TransferWord.ledger]!,
      homeUnitId: rows[at + CrossingWord.homeUnit]!,
      farUnitId: rows[at + CrossingWord.farUnit]!,
      step: isDecided ? CrossingStep.DECIDED : CrossingStep.RESERVED,
      ageNs: readU64(rows, at + CrossingWord.age),
    };
  });
  return { crossings, more: count > limit };
}

/**
 * Whether the caller may see a cross-unit transfer's accounts and amount. Account codes are looked
 * up only in local replicas, because the list is needed when a unit is down, and must not wait for
 * one.
 */
function mayRead(rows: Uint32Array, record: number, rights: Rights, isInside: IsInScope): boolean {
  const ledgers = [ALL_LEDGERS, rows[record + TransferWord.ledger]!];
  const readsLedger = rights.grants.some(
    ({ role, ledger, codes }) =>
      role === 'reader' && ledgers.includes(ledger) && codes.length === 0,
  );
  if (readsLedger || rights.roles.has('auditor')) return true;
  return [TransferWord.debitAccountId, TransferWord.creditAccountId].some(
    (side) => isInside(rights.reads, rows, record + side) === true,
  );
}
