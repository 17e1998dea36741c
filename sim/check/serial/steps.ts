import { ARCHIVED, mayBeArchived } from '../../../ledger/model/archived.ts';
import { Flag, has, type TransferFields } from '../../../ledger/model/fields.ts';
import { ModelLedger, TRANSIENT } from '../../../ledger/model/ledger.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import {
  type Answer,
  decidingMember,
  type Hint,
  type History,
  type Span,
  saysBooked,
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
const NONE: readonly Step[] = [];

/**
 * An operation that the serial order must contain exactly once, within its time span:
 * - `answer`: the model returns a response that a client got.
 * - `booking`: it books a transaction for an attempt whose response was lost.
 * - `burning`: it refuses such an attempt, which explains a later `id_already_failed`.
 * - `expiry`: a pending transfer expires.
 * - `given`: it books transfers that are exempt from the check, as the final books have them.
 */
export type Step = Span & {
  readonly events: readonly TransferFields[];
  /** Guess at the step's position in the serial order. Null if the step moves no money. */
  readonly hint: Hint | null;
  /** Steps that must precede this one. */
  after: readonly Step[];
  isDone: boolean;
} & (
    | {
        readonly kind: 'answer';
        readonly answer: Answer;
        readonly amounts: readonly bigint[] | null;
        readonly isLate: boolean;
      }
    | { readonly kind: 'booking'; readonly amounts: readonly bigint[] }
    | { readonly kind: 'burning'; readonly id: bigint; readonly tries: readonly Transaction[] }
    | { readonly kind: 'expiry' | 'given' }
  );

export function openLedger({ accounts }: History): ModelLedger {
  const ledger = new ModelLedger();
  ledger.createAccounts(accounts, NOW);
  return ledger;
}

/**
 * Applies the step to the reference model, and returns whether the model produced the step's
 * expected result. If not, the model is left unchanged.
 */
export function take(ledger: ModelLedger, step: Step): boolean {
  const mark = ledger.mark();
  if (happens(ledger, step)) return true;
  ledger.undo(mark);
  return false;
}

export function resultsOf(ledger: ModelLedger, step: Step) {
  return ledger.createTransfers(step.events, step.kind === 'answer' && step.isLate ? LATE : NOW);
}

function happens(ledger: ModelLedger, step: Step): boolean {
  if (step.kind === 'answer' && step.answer.statuses.some((status) => ARCHIVED.includes(status))) {
    const { statuses } = step.answer;
    return mayBeArchived(ledger, step.events, statuses, step.isLate ? LATE : NOW);
  }
  switch (step.kind) {
    case 'answer':
    case 'booking':
      return resultsOf(ledger, step).every(({ status, booked }, i) => {
        const told = step.kind === 'answer' ? step.answer.statuses[i] : TransferStatus.created;
        if (status !== told) return false;
        return status !== TransferStatus.created || booked!.record.amount === step.amounts?.[i];
      });
    case 'burning':
      return step.tries.some(({ events }) => {
        const mark = ledger.mark();
        ledger.createTransfers(events, NOW);
        if (!ledger.burnt.has(step.id)) ledger.undo(mark);
        return ledger.burnt.has(step.id);
      });
    case 'expiry':
      return ledger.expire(step.events[0]!.id, NOW);
    case 'given':
      return step.events.every((record) => ledger.assume({ ...record, timestamp: NOW }));
  }
}

/** Converts a history into the steps that a serial order must contain. */
export function stepsOf({ transactions, expiries, given }: History): Step[] {
  const expiresMs = new Map(expiries.map(({ hold, fromMs }) => [hold.id, fromMs]));
  const own = transactions.map((transaction) => ownSteps(transaction, expiresMs));
  const burnings = burningsOf(transactions, own);
  orderRequests(transactions, own, burnings);
  return [
    ...own.flat(),
    ...burnings.filter(({ kind }) => kind === 'burning'),
    ...expiries.map((hint): Step => {
      const span = { fromMs: hint.fromMs, toMs: Infinity };
      return { kind: 'expiry', events: [hint.hold], ...span, hint, after: NONE, isDone: false };
    }),
    ...given.map((hint): Step => {
      const { records: events, fromMs, toMs } = hint;
      return { kind: 'given', events, fromMs, toMs, hint, after: NONE, isDone: false };
    }),
  ];
}

function ownSteps(transaction: Transaction, expiresMs: ReadonlyMap<bigint, number>): Step[] {
  const { events, answers, booking } = transaction;
  const steps = answers.map((answer): Step => {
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
      after: NONE,
      isDone: false,
      answer,
      amounts,
      isLate,
    };
  });
  if (booking === null || steps.some(({ hint }) => hint !== null)) return steps;
  const toMs = Math.min(...answers.filter(saysBooked).map((answer) => answer.toMs));
  const { fromMs } = transaction;
  const { amounts } = booking;
  steps.push({
    kind: 'booking',
    events,
    fromMs,
    toMs,
    hint: booking,
    after: NONE,
    isDone: false,
    amounts,
  });
  return steps;
}

/**
 * Returns the steps that make an id fail permanently, and adds one where only an
 * `id_already_failed` response reveals the failure. Each is ordered after all steps that found its
 * id still usable, so that the search can take it as soon as the model agrees.
 */
function burningsOf(transactions: readonly Transaction[], own: readonly Step[][]): Step[] {
  const burners = new Map<bigint, Step>();
  const failedMs = new Map<bigint, number>();
  for (const step of own.flat()) {
    if (step.kind !== 'answer') continue;
    const member = decidingMember(step.answer.statuses);
    const [status, { id }] = [step.answer.statuses[member]!, step.events[member]!];
    if (TRANSIENT.includes(status)) burners.set(id, step);
    if (status === TransferStatus.id_already_failed)
      failedMs.set(id, Math.min(step.toMs, failedMs.get(id) ?? Infinity));
  }
  const tries = new Map<bigint, Transaction[]>();
  for (const transaction of transactions) {
    for (const { id } of transaction.events)
      if (failedMs.has(id) && !burners.has(id))
        tries.set(id, [...(tries.get(id) ?? []), transaction]);
  }
  const hidden = [...tries].map(([id, those]): Step => {
    const span = {
      fromMs: Math.min(...those.map(({ fromMs }) => fromMs)),
      toMs: failedMs.get(id)!,
    };
    const events = those.flatMap((transaction) => transaction.events);
    const step = { id, tries: those, events, ...span, hint: null, after: NONE, isDone: false };
    burners.set(id, { kind: 'burning', ...step });
    return burners.get(id)!;
  });
  for (const step of [...own.flat(), ...hidden]) {
    for (const { id } of passedBy(step)) {
      const burner = burners.get(id);
      if (burner !== undefined && burner !== step) burner.after = [...burner.after, step];
    }
  }
  return [...burners.values()];
}

/**
 * Returns the step's transfers whose ids cannot yet have been marked as failed when the step ran.
 */
function passedBy(step: Step): readonly TransferFields[] {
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
  own: readonly Step[][],
  burnings: readonly Step[],
): void {
  const newest = new Map<Transaction, Step | undefined>();
  const placed = new Set<Step | undefined>();
  for (const [i, transaction] of transactions.entries()) {
    const { follows, events } = transaction;
    if (follows === null && transactions[i + 1]?.follows !== transaction) continue;
    const before = follows === null ? undefined : newest.get(follows);
    const first =
      own[i]!.find(({ hint }) => hint !== null) ??
      burnings.find((step) => step.events.includes(events[0]!) && !placed.has(step)) ??
      own[i]![0];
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
export class Keys {
  readonly #history: History;
  readonly #known = new Map<Step, readonly bigint[]>();
  #holds: Map<bigint, TransferFields[]> | null = null;

  constructor(history: History) {
    this.#history = history;
  }

  of(step: Step): readonly bigint[] {
    let keys = this.#known.get(step);
    if (keys === undefined) {
      const events = step.events.flatMap((event) => [event, ...this.#holdsOf(event)]);
      const all = events.flatMap(({ id, pendingId, debit, credit }) => [
        id,
        pendingId,
        debit,
        credit,
      ]);
      keys = [...new Set(all)].filter((key) => key !== 0n);
      this.#known.set(step, keys);
    }
    return keys;
  }

  meet(one: Step, other: Step): boolean {
    const keys = this.of(other);
    return this.of(one).some((key) => keys.includes(key));
  }

  /**
   * Returns the pending transfers that a post or void may inherit its accounts from. Empty if it
   * names both accounts itself.
   */
  #holdsOf({ pendingId, debit, credit }: TransferFields): readonly TransferFields[] {
    if (pendingId === 0n || (debit !== 0n && credit !== 0n)) return [];
    const { transactions, given } = this.#history;
    this.#holds ??= Map.groupBy(
      [
        ...transactions.flatMap(({ events }) => events),
        ...given.flatMap(({ records }) => records),
      ].filter((event) => has(event, Flag.pending)),
      ({ id }) => id,
    );
    return this.#holds.get(pendingId) ?? [];
  }
}
