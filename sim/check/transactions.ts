import { citedIdWordOf } from '../../ledger/cited-transfer.ts';
import { RECORD_WORDS, TransferFlag, TransferWord } from '../../ledger/layout.ts';
import { Flag, has, type TransferFields, U128_MAX } from '../../ledger/model/fields.ts';
import { getWords, unpackTransfer } from '../../ledger/model/unpack.ts';
import { LINKED_EVENT_FAILED, TransferStatus } from '../../ledger/status.ts';
import { Outcome } from '../load/request-log.ts';
import { NO_ROW, RequestKind } from '../load/requests.ts';
import type { CheckedBooks } from './checker.ts';
import {
  type ActualBooking,
  type ClientResponse,
  isInconclusive,
  saysBooked,
  type Transaction,
} from './serial/history.ts';

type Load = CheckedBooks['load'];

/** A single transfer or a chain that the simulated clients sent, with all responses to it. */
export interface SentTransaction extends Transaction {
  /** Index of the request that first sent the transaction. */
  readonly row: number;
  /** Index of the transaction's first transfer within its request. */
  readonly first: number;
  responses: readonly SentResponse[];
  /**
   * Whether a request that sent the transaction ended without a conclusive response, so that it may
   * have been booked unnoticed.
   */
  isUnknown: boolean;
  /**
   * How the final books have booked the transaction, or null if they haven't. Filled in by
   * `RunHistory`.
   */
  booking: ActualBooking | null;
}

export interface SentResponse extends ClientResponse {
  /**
   * Timestamp that the response reported. Null unless the transaction is the first of its request.
   */
  readonly timestamp: bigint | null;
  /** Set if the request resent only a part of the original. */
  readonly isResend?: true;
}

/**
 * Splits all write requests of a load into transactions (single transfers and chains), in the order
 * in which they were first sent. Responses to repeated requests, and to resends of their parts, are
 * attached to the original.
 */
export function transactionsOf({ requests, wire }: Load): SentTransaction[] {
  const all: SentTransaction[] = [];
  const firstOf = new Int32Array(requests.count);
  for (let row = 0; row < requests.count; row += 1) {
    const target = requests.of[row]!;
    if (requests.kind[row] === RequestKind.resend) {
      for (let at = firstOf[target]!; all[at]?.row === target; at += 1)
        addResend(requests, row, all[at]!);
    }
    if (requests.transfers[row] === 0) continue;
    firstOf[row] = all.length;
    if (requests.again[row] === NO_ROW) all.push(...split({ requests, wire }, row));
    const origin = requests.origin(row);
    for (let at = firstOf[origin]!; all[at]?.row === origin; at += 1)
      addOutcome(requests, row, all[at]!);
  }
  return all;
}

function split({ requests, wire }: Omit<Load, 'accounts'>, row: number): SentTransaction[] {
  const records = wire.records(row);
  const events = Array.from({ length: requests.transfers[row]! }, (_, i) =>
    unpackTransfer(records, i * RECORD_WORDS),
  );
  // Resending after a promotion ends a request's exclusive use of its accounts, also for the
  // requests around it.
  const { cutover } = requests;
  const isUndisturbed = cutover === null || (cutover.oldRows.has(row) && cutover.countsWhole(row));
  const isAlone = requests.details.get(row)?.isAlone === true && isUndisturbed;
  const all: SentTransaction[] = [];
  let first = 0;
  for (const [i, event] of events.entries()) {
    if (has(event, Flag.linked)) continue;
    all.push({
      row,
      first,
      events: events.slice(first, i + 1),
      fromMs: requests.dueMs[row]!,
      responses: [],
      isUnknown: false,
      booking: null,
      follows: isAlone ? (all.at(-1) ?? null) : null,
    });
    first = i + 1;
  }
  return all;
}

/** Adds the outcome of the request `row` to one of the transactions that it sent. */
function addOutcome(requests: Load['requests'], row: number, sent: SentTransaction): void {
  const outcome = requests.outcome[row];
  sent.isUnknown ||= outcome === Outcome.open || outcome === Outcome.failed;
  if (outcome !== Outcome.ok && outcome !== Outcome.refused) return;
  const { first, events } = sent;
  if (requests.cutover?.counts(row, first) === false) {
    sent.isUnknown = true;
    return;
  }
  const time = (BigInt(requests.timestampHi[row]!) << 32n) | BigInt(requests.timestampLo[row]!);
  sent.responses = sent.responses.concat({
    client: requests.client[row]!,
    fromMs: requests.dueMs[row]!,
    toMs: requests.answeredMs[row]!,
    statuses: requests.statuses.get(row)?.slice(first, first + events.length) ?? [
      requests.status[row]!,
    ],
    timestamp: first === 0 ? time : null,
  });
  sent.isUnknown ||= isInconclusive(sent.responses.at(-1)!);
}

/**
 * If the resend `row` got `exists`, or one of its variants, for any transfer of the transaction,
 * adds that as an acknowledgement of the whole transaction.
 */
function addResend(requests: Load['requests'], row: number, sent: SentTransaction): void {
  const { members } = requests.details.get(row)!.resent!;
  const isCited = (status: number, i: number): boolean =>
    citedIdWordOf(status) === TransferWord.id &&
    sent.events[members[i]! - sent.first] !== undefined;
  if (!requests.statuses.get(row)?.some(isCited)) return;
  sent.responses = sent.responses.concat({
    client: requests.client[row]!,
    fromMs: requests.dueMs[row]!,
    toMs: requests.answeredMs[row]!,
    statuses: sent.events.map((_, i) => (i === 0 ? TransferStatus.exists : LINKED_EVENT_FAILED)),
    timestamp: null,
    isResend: true,
  });
}

/**
 * Returns when a client first learned that the transaction is booked, in ms. Infinity means never.
 */
export function acknowledgedMs({ responses }: Transaction): number {
  return Math.min(...responses.filter(saysBooked).map(({ toMs }) => toMs));
}

export function idsIn(words: Uint32Array): bigint[] {
  return Array.from({ length: words.length / 4 }, (_, i) => getWords(words, i * 4, 4));
}

/**
 * Returns the transfer ids that clients deliberately reused with unrelated accounts. Ids are
 * deduplicated per unit, so different units may each book such an id.
 */
export function sharedIdsOf({ requests, wire }: Load): ReadonlySet<bigint> {
  return new Set([...requests.clashing].flatMap((row) => idsIn(wire.ids(row))));
}

/** Whether a transfer of the transaction has one of `ids` as its id or pending id. */
export function namesAny({ events }: Transaction, ids: ReadonlySet<bigint>): boolean {
  return ids.size > 0 && events.some(({ id, pendingId }) => ids.has(id) || ids.has(pendingId));
}

/**
 * Whether `stored` is a valid booking of the requested transfer `event`. A post or void may inherit
 * fields from its pending transfer, and a balancing transfer may book less. Transfer notes are not
 * compared.
 */
export function isBookedAs(event: TransferFields, stored: TransferFields): boolean {
  const isEnd = has(event, Flag.post | Flag.void);
  const isBalancing = has(event, Flag.balancingDebit | Flag.balancingCredit);
  const isAll = isEnd && event.amount === (has(event, Flag.post) ? U128_MAX : 0n);
  return (
    event.flags === (stored.flags & ~TransferFlag.noted) &&
    SAME_FIELDS.every((field) => event[field] === stored[field] || (isEnd && !event[field])) &&
    (event.amount === stored.amount || isAll || (isBalancing && stored.amount < event.amount))
  );
}

const SAME_FIELDS = [
  'id',
  'debit',
  'credit',
  'pendingId',
  'userData128',
  'userData64',
  'userData32',
  'timeout',
  'ledger',
  'code',
] as const;
