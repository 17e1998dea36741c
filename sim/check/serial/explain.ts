import {
  AccountBit,
  type AccountFields,
  Flag,
  has,
  type TransferFields,
  U128_MAX,
} from '../../../ledger/model/fields.ts';
import type { ModelLedger } from '../../../ledger/model/ledger.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { type ClientHistory, decidingMember, type TimeSpan } from './history.ts';
import type { SearchFailure } from './search.ts';
import { ConflictKeys, type HistoryStep, newModel, resultsOf, tryStep } from './steps.ts';

const STEPS_MAX = 12;
const STATUS_NAMES = new Map<number, string>(
  Object.entries(TransferStatus).map(([name, status]) => [status, name]),
);

/**
 * Formats a failed linearizability search for a person: the step that no order explains, what the
 * model would return instead, the accounts before it, and the concurrent steps.
 */
export function explainFailure(
  history: ClientHistory,
  { verdict, step, order, steps }: SearchFailure,
): string {
  const keys = new ConflictKeys(history);
  const isNear = (other: HistoryStep) => other !== step && keys.overlap(step, other);
  const first = order.findIndex(
    (other) => other.toMs >= step.fromMs && other.toMs < Infinity && isNear(other),
  );
  const past = new Set(first < 0 ? order : order.slice(0, first));
  const concurrent = steps.filter(
    (other) => !past.has(other) && other.fromMs <= step.toMs && isNear(other),
  );
  const ledger = newModel(history);
  for (const earlier of past) tryStep(ledger, earlier);
  const before = keys.of(step).flatMap((key) => ledger.accounts.get(key) ?? []);
  const instead = new Set([answerNow(ledger, step)]);
  for (const later of order.slice(past.size)) {
    tryStep(ledger, later);
    if (isNear(later)) instead.add(answerNow(ledger, step));
  }
  const shared = (other: HistoryStep) =>
    keys.of(other).filter((key) => keys.of(step).includes(key)).length;
  const nearest = concurrent
    .toSorted((a, b) => shared(b) - shared(a) || b.fromMs - a.fromMs)
    .slice(0, STEPS_MAX);
  const shown = concurrent.filter((other) => nearest.includes(other));
  return [
    `${verdict === 'impossible' ? 'no serial order explains' : 'the search gave up without an order that explains'} ${stepText(step)}`,
    `one ledger gives: ${[...instead].slice(0, STEPS_MAX).join(', or ')}`,
    ...before.map((account) => `before: ${accountText(account)}`),
    ...step.after.map((other) => `after: ${stepText(other)}`),
    ...shown.map((other) => `meanwhile: ${stepText(other)}`),
    ...(concurrent.length > shown.length ? [`and ${concurrent.length - shown.length} more`] : []),
  ].join('\n    ');
}

function answerNow(ledger: ModelLedger, step: HistoryStep): string {
  if (step.kind === 'expiry' || step.kind === 'given') return 'no such open hold, or a taken id';
  const mark = ledger.mark();
  const results = resultsOf(ledger, step);
  ledger.undo(mark);
  const amounts = results.map(({ booked }) => booked?.record.amount ?? 0n);
  return resultText(
    results.map(({ status }) => status),
    amounts,
  );
}

export function stepText(step: HistoryStep): string {
  const request = `${spanText(step)} [${step.events.map(eventText).join(', ')}]`;
  switch (step.kind) {
    case 'answer':
      return `${request} client ${step.answer.client}: ${resultText(step.answer.statuses, step.amounts)}`;
    case 'booking':
      return `${request} answer lost: created ${step.amounts.join(', ')}`;
    case 'burning':
      return `${request} answer lost: burns ${idLabel(step.id)}`;
    case 'expiry':
      return `${request} expires`;
    case 'given':
      return `${request} is in the books`;
  }
}

export function spanText({ fromMs, toMs }: TimeSpan): string {
  return `${fromMs.toFixed(1)}..${toMs === Infinity ? '' : toMs.toFixed(1)} ms`;
}

function resultText(statuses: readonly number[], amounts: readonly bigint[] | null): string {
  if (statuses[0] === TransferStatus.created)
    return `created ${amounts?.join(', ') ?? 'but not in the books'}`;
  const member = decidingMember(statuses);
  const name = STATUS_NAMES.get(statuses[member]!) ?? `status ${statuses[member]}`;
  return statuses.length > 1 ? `${name} at member ${member + 1}` : name;
}

function eventText(event: TransferFields): string {
  const { id, debit, credit, amount, pendingId } = event;
  const flags = Object.entries(Flag).filter(
    ([name, flag]) => name !== 'linked' && has(event, flag),
  );
  return [
    idLabel(id),
    `${debit}→${credit}`,
    amount === U128_MAX ? 'all' : amount,
    ...flags.map(([name]) => name),
    ...(pendingId === 0n ? [] : [idLabel(pendingId)]),
  ].join(' ');
}

/**
 * Formats a transfer id of the simulated load as `#request`, or `#request.index` for a later
 * transfer of the request. Both numbers are encoded in the id.
 */
export function idLabel(id: bigint): string {
  const member = (id >> 64n) & 0xfn;
  return `#${id & 0xffff_ffffn}${member === 0n ? '' : `.${member}`}`;
}

export function accountText(
  account: Omit<AccountFields, `userData${string}` | 'reserved' | 'ledger' | 'code' | 'timestamp'>,
): string {
  const { id, debitsPosted, debitsPending, creditsPosted, creditsPending } = account;
  const flags = (
    [
      'debitsLimited',
      'creditsLimited',
      'closed',
      'debitsBlocked',
      'creditsBlocked',
      'amountBlocked',
    ] as const
  ).filter((name) => has(account, AccountBit[name]));
  const sums = [
    `debits ${debitsPosted}+${debitsPending}`,
    `credits ${creditsPosted}+${creditsPending}`,
  ];
  return `account ${id} has ${[...sums, ...flags].join(', ')}`;
}
