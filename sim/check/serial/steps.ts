import { ARCHIVED, mayBeArchived } from '../../../ledger/model/archived.ts';
import { Flag, has, type TransferFields } from '../../../ledger/model/fields.ts';
import { ModelLedger, TRANSIENT } from '../../../ledger/model/ledger.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import {
  type ClientHistory,
  type ClientResponse,
  decidingMember,
  type OrderHint,
  saysBooked,
  type TimeSpan,
  type Transaction,
} from './history.ts';

/**
 * The model's fixed time. Its clock never advances, because expiries are explicit steps. Only a
 * post or void that came after its deadline runs at LATE.
 */
const NOW = 1n;
const LATE = 2n ** 62n;
const LATE_STATUSES: readonly number[] = [
  TransferStatus.pending_transfer_expired,
  TransferStatus.pending_transfer_archived,
];
const NO_STEPS: readonly HistoryStep[] = [];

/**
 * An operation that the serial order must contain exactly once, within its time span:
 * - `answer`: the model returns a response that a client got.
 * - `booking`: it books a transaction for an attempt whose response was lost.
 * - `burning`: it refuses such an attempt, which explains a later `id_already_failed`.
 * - `expiry`: a pending transfer expires.
 * - `given`: it books transfers that are exempt from the check, as the final books have them.
 */
export type HistoryStep = TimeSpan & {
  readonly events: readonly TransferFields[];
  /** Guess at the step's position in the serial order. Null if the step moves no money. */
  readonly hint: OrderHint | null;
  /** Steps that must precede this one. */
  after: readonly HistoryStep[];
  isDone: boolean;
} & (
    | {
        readonly kind: 'answer';
        readonly answer: ClientResponse;
        readonly amounts: readonly bigint[] | null;
        readonly isLate: boolean;
      }
    | { readonly kind: 'booking'; readonly amounts: readonly bigint[] }
    | { readonly kind: 'burning'; readonly id: bigint; readonly tries: readonly Transaction[] }
    | { readonly kind: 'expiry' | 'given' }
  );

export function newModel({ accounts }: ClientHistory): ModelLedger {
  const ledger = new ModelLedger();
  ledger.createAccounts(accounts, NOW);
  return ledger;
}

/**
 * Applies the step to the reference model, and returns whether the model produced the step's
 * expected result. If not, the model is left unchanged.
 */
export function tryStep(ledger: ModelLedger, step: HistoryStep): boolean {
  const mark = ledger.mark();
  if (happens(ledger, step)) return true;
  ledger.undo(mark);
  return false;
}

export function resultsOf(ledger: ModelLedger, step: HistoryStep) {
  return ledger.createTransfers(step.events, step.kind === 'answer' && step.isLate ? LATE : NOW);
}

function happens(ledger: ModelLedger, step: HistoryStep): boolean {
  if (step.kind === 'answer' && step.answer.statuses.some((status) => ARCHIVED.includes(status))) {
    const { statuses } = step.answer;
    return mayBeArchived(ledger, step.events, statuses, step.isLate ? LATE : NOW);
  }
  switch (step.kind) {
    case 'answer':
    case 'booking':
      return resultsOf(ledger, step).every(({ status, booked }, i) => {
        const expected = step.kind === 'answer' ? step.answer.statuses[i] : TransferStatus.created;
        if (status !== expected) return false;
        return status !== TransferStatus.created || booked!.record.amount === step.amounts?.[i];
      });
    case 'burning':
      return step.tries.some(({ events }) => {
        const mark = ledger.mark();
        ledger.createTransfers(events, NOW);
        if (!ledger.failedIds.has(step.id)) ledger.undo(mark);
        return ledger.failedIds.has(step.id);
      });
    case 'expiry':
      return ledger.expire(step.events[0]!.id, NOW);
    case 'given':
      return step.events.every((record) => ledger.assume({ ...record, timestamp: NOW }));
  }
}

/** Converts a history into the steps that a serial order must contain. */
export function stepsOf({ transactions, expiries, assumed }: ClientHistory): HistoryStep[] {
  const expiresMs = new Map(expiries.map(({ hold, fromMs }) => [hold.id, fromMs]));
  const byTxn = transactions.map((transaction) => stepsOfTransaction(transaction, expiresMs));
  const failures = idFailuresOf(transactions, byTxn);
  orderRequests(transactions, byTxn, failures);
  return [
    ...byTxn.flat(),
    ...failures.filter(({ kind }) => kind === 'burning'),
    ...expiries.map((hint): HistoryStep => {
      const span = { fromMs: hint.fromMs, toMs: Infinity };
      return { kind: 'expiry', events: [hint.hold], ...span, hint, after: NO_STEPS, isDone: false };
    }),
    ...assumed.map((hint): HistoryStep => {
      const { records: events, fromMs, toMs } = hint;
      return { kind: 'given', events, fromMs, toMs, hint, after: NO_STEPS, isDone: false };
    }),
  ];
}

function stepsOfTransaction(
  transaction: Transaction,
  expiresMs: ReadonlyMap<bigint, number>,
): HistoryStep[] {
  const { events, responses, booking } = transaction;
  const steps = responses.map((answer): HistoryStep => {
    const { statuses, fromMs, toMs } = answer;
    const member = decidingMember(statuses);
    // A pending transfer can't be posted after its deadline, although its amount stays reserved
    // until the expiry is booked.
    const isLate =
      LATE_STATUSES.includes(statuses[member]!) &&
      toMs >= (expiresMs.get(events[member]!.pendingId) ?? Infinity);
    const hint = statuses[0] === TransferStatus.created ? booking : null;
    const amounts = booking?.amounts ?? null;
    return {
      kind: 'answer',
      events,
      fromMs,
      toMs,
      hint,
      after: NO_STEPS,
      isDone: false,
      answer,
      amounts,
      isLate,
    };
  });
  if (booking === null || steps.some(({ hint }) => hint !== null)) return steps;
  const toMs = Math.min(...responses.filter(saysBooked).map((answer) => answer.toMs));
  const { fromMs } = transaction;
  const { amounts } = booking;
  steps.push({
    kind: 'booking',
    events,
    fromMs,
    toMs,
    hint: booking,
    after: NO_STEPS,
    isDone: false,
    amounts,
  });
  return steps;
}

/**
 * A transfer that is refused for a transient reason, such as insufficient funds, makes its id fail
 * for good. Returns the steps that do so, and adds one where only a later `id_already_failed`
 * reveals it. Each is ordered after all steps that found its id still usable, so that the search
 * can take it as soon as the model agrees.
 */
function idFailuresOf(
  transactions: readonly Transaction[],
  byTxn: readonly HistoryStep[][],
): HistoryStep[] {
  const failers = new Map<bigint, HistoryStep>();
  const failedMs = new Map<bigint, number>();
  for (const step of byTxn.flat()) {
    if (step.kind !== 'answer') continue;
    const member = decidingMember(step.answer.statuses);
    const [status, { id }] = [step.answer.statuses[member]!, step.events[member]!];
    if (TRANSIENT.includes(status)) failers.set(id, step);
    if (status === TransferStatus.id_already_failed)
      failedMs.set(id, Math.min(step.toMs, failedMs.get(id) ?? Infinity));
  }
  const tries = new Map<bigint, Transaction[]>();
  for (const transaction of transactions) {
    for (const { id } of transaction.events)
      if (failedMs.has(id) && !failers.has(id))
        tries.set(id, [...(tries.get(id) ?? []), transaction]);
  }
  const hidden = [...tries].map(([id, those]): HistoryStep => {
    const span = {
      fromMs: Math.min(...those.map(({ fromMs }) => fromMs)),
      toMs: failedMs.get(id)!,
    };
    const events = those.flatMap((transaction) => transaction.events);
    const step = { id, tries: those, events, ...span, hint: null, after: NO_STEPS, isDone: false };
    failers.set(id, { kind: 'burning', ...step });
    return failers.get(id)!;
  });
  for (const step of [...byTxn.flat(), ...hidden]) {
    for (const { id } of usableIdsOf(step)) {
      const failer = failers.get(id);
      if (failer !== undefined && failer !== step) failer.after = [...failer.after, step];
    }
  }
  return [...failers.values()];
}

/**
 * Returns the step's transfers whose ids were still usable when it ran. Any refusal that makes one
 * of these ids fail for good must be ordered later.
 */
function usableIdsOf(step: HistoryStep): readonly TransferFields[] {
  if (step.kind === 'burning' && step.tries.length === 1)
    return step.events.slice(
      0,
      step.events.findIndex(({ id }) => id === step.id),
    );
  if (step.kind !== 'answer') return [];
  const member = decidingMember(step.answer.statuses);
  const status = step.answer.statuses[member];
  const mayHaveFailed =
    status === TransferStatus.id_already_failed || status === TransferStatus.id_too_old;
  return step.events.slice(0, mayHaveFailed ? member : member + 1);
}

/**
 * Orders the transactions of each request that had its accounts to itself. Nothing is ordered after
 * a refused chain: if a server retried the chain, the response may name a transfer that failed only
 * in the retry.
 */
function orderRequests(
  transactions: readonly Transaction[],
  byTxn: readonly HistoryStep[][],
  failures: readonly HistoryStep[],
): void {
  const newest = new Map<Transaction, HistoryStep | undefined>();
  const placed = new Set<HistoryStep | undefined>();
  for (const [i, transaction] of transactions.entries()) {
    const { follows, events } = transaction;
    if (follows === null && transactions[i + 1]?.follows !== transaction) continue;
    const before = follows === null ? undefined : newest.get(follows);
    const first =
      byTxn[i]!.find(({ hint }) => hint !== null) ??
      failures.find((step) => step.events.includes(events[0]!) && !placed.has(step)) ??
      byTxn[i]![0];
    if (first !== undefined && before !== undefined) first.after = [...first.after, before];
    // Of two transactions with one id, the first represents the attempt that made the id fail.
    placed.add(first);
    const isFirm = first !== undefined && (first.hint !== null || events.length === 1);
    newest.set(transaction, isFirm ? first : before);
  }
}

/**
 * Finds each step's conflict keys: the ids of the accounts and transfers that it touches. Steps
 * without a common key can't affect each other.
 */
export class ConflictKeys {
  readonly #history: ClientHistory;
  readonly #cache = new Map<HistoryStep, readonly bigint[]>();
  #holds: Map<bigint, TransferFields[]> | null = null;

  constructor(history: ClientHistory) {
    this.#history = history;
  }

  of(step: HistoryStep): readonly bigint[] {
    let keys = this.#cache.get(step);
    if (keys === undefined) {
      const events = step.events.flatMap((event) => [event, ...this.#holdsOf(event)]);
      const all = events.flatMap(({ id, pendingId, debit, credit }) => [
        id,
        pendingId,
        debit,
        credit,
      ]);
      keys = [...new Set(all)].filter((key) => key !== 0n);
      this.#cache.set(step, keys);
    }
    return keys;
  }

  overlap(one: HistoryStep, other: HistoryStep): boolean {
    const keys = this.of(other);
    return this.of(one).some((key) => keys.includes(key));
  }

  /**
   * Returns the pending transfers that a post or void may inherit its accounts from. Empty if it
   * names both accounts itself.
   */
  #holdsOf({ pendingId, debit, credit }: TransferFields): readonly TransferFields[] {
    if (pendingId === 0n || (debit !== 0n && credit !== 0n)) return [];
    const { transactions, assumed } = this.#history;
    this.#holds ??= Map.groupBy(
      [
        ...transactions.flatMap(({ events }) => events),
        ...assumed.flatMap(({ records }) => records),
      ].filter((event) => has(event, Flag.pending)),
      ({ id }) => id,
    );
    return this.#holds.get(pendingId) ?? [];
  }
}
