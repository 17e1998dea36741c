import { formatId } from '../../client/id.ts';
import { type Ledger, TransferFlag } from '../../client/index.ts';
import { amountText } from '../terminal/show.ts';
import { timeText } from '../terminal/time.ts';
import { isBlock, setsOrLiftsBlock } from './blocks.ts';
import { needsPerson, type SalvageLine, SKIP_TEXTS } from './verdict.ts';

const VERBS = [
  [TransferFlag.postPendingTransfer, 'posts '],
  [TransferFlag.voidPendingTransfer, 'voids '],
  [TransferFlag.pending, 'reserves '],
] as const;

/** Counts the lines of salvage's report by outcome, for its summary. */
export class SalvageTally {
  readonly counts = {
    present: 0,
    missing: 0,
    different: 0,
    replaced: 0,
    booked: 0,
    toBook: 0,
    toCheck: 0,
  };

  add(line: SalvageLine): void {
    const { counts } = this;
    counts[line.state] += 1;
    if (line.outcome !== undefined && line.outcome !== 'refused') counts.booked += 1;
    if (needsPerson(line)) counts.toCheck += 1;
    else if (line.state === 'missing' && (line.outcome ?? line.notSent) === undefined)
      counts.toBook += 1;
  }

  get isAllPresent(): boolean {
    return this.counts.missing + this.counts.different + this.counts.replaced === 0;
  }

  get text(): string {
    const { present, missing, different, replaced, booked, toBook, toCheck } = this.counts;
    return [
      `${present} present, ${missing} missing, ${different} different`,
      ...(replaced > 0
        ? [`${replaced} replaced by the successor's own bookings: never book these`]
        : []),
      ...(booked > 0 ? [`${booked} booked now`] : []),
      ...(toBook > 0 ? [`${toBook} to book: run the same command with --book`] : []),
      ...(toCheck > 0 ? [`${toCheck} for a person to decide: the lines with CHECK`] : []),
    ].join('\n');
  }
}

export function lineText(line: SalvageLine, ledgers: readonly Ledger[]): string {
  const ledger = line.kind === 'transfer' ? line.event.ledger : 0;
  const money = (minor: bigint): string => amountText({ ledgers }, ledger, minor);
  const { state, committed, differences, successorAmount, notSent, outcome, status } = line;
  const remarks = [
    notSent !== undefined && `not sent: ${SKIP_TEXTS[notSent]}`,
    outcome === 'refused' && `refused: ${status}`,
    outcome !== undefined && outcome !== 'refused' && 'booked now',
    state === 'different' && `differs in ${differences!.join(', ')}`,
    successorAmount !== undefined && `the successor has ${money(successorAmount)}`,
  ].filter((remark) => remark !== false);
  const end =
    remarks.length === 0 ? '' : `  ${needsPerson(line) ? 'CHECK ' : ''}${remarks.join('; ')}`;
  return `${state.padEnd(9)}  ${committed ? 'committed' : 'logged   '}  ${subjectOf(line, money)}${end}`;
}

function subjectOf(line: SalvageLine, money: (minor: bigint) => string): string {
  if (line.kind === 'erasure') return `erasure of the note of transfer ${formatId(line.event.id)}`;
  if (line.kind === 'ledger') return `ledger ${line.event.number}  ${line.event.currency}`;
  const head = `${line.kind} ${formatId(line.event.id)}  ${timeText(line.timestamp)}`;
  if (line.kind === 'account')
    return `${head}  ledger ${line.event.ledger}, code ${line.event.code}`;
  const { flags, debitAccountId, creditAccountId, amount } = line.event;
  if (setsOrLiftsBlock(line.event)) {
    const what = isBlock(line.event) ? 'blocks' : 'lifts a block of';
    return `${head}  ${what} account ${formatId(debitAccountId)}`;
  }
  const verb = VERBS.find(([flag]) => (flags & flag) !== 0)?.[1] ?? '';
  const accounts = `from ${formatId(debitAccountId)} to ${formatId(creditAccountId)}`;
  return `${head}  ${verb}${money(line.amount ?? amount)} ${accounts}`;
}

/**
 * Flattens a line of salvage's report for `--json`. A transfer's `amount` is what the lost cluster
 * booked, if known, and `requestedAmount` what was requested.
 */
export function lineFields(line: SalvageLine): object {
  const { event, ...verdict } = line;
  const requested = line.kind === 'transfer' && { requestedAmount: line.event.amount };
  return { ...event, ...requested, ...verdict, check: needsPerson(line) };
}
