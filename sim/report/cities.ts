import type { DrillBounds } from '../plan/bounds.ts';
import type { PromotionSummary } from '../run/record.ts';
import { count, msText, timeText } from './html/format.ts';
import type { VerdictRow } from './verdict-row.ts';

/**
 * Checks a run against its bounds on disaster promotion, data loss and split brain. A bound fails
 * if the run didn't measure it.
 */
export function cityChecks(
  seen: PromotionSummary | undefined,
  { promoted, rpoMs, banks }: DrillBounds,
): VerdictRow[] {
  const checks: VerdictRow[] = [];
  const add = (
    check: string,
    bound: string,
    measure: (of: PromotionSummary) => [string, boolean],
  ) => {
    const [measured, pass] = seen === undefined ? ['not measured', false] : measure(seen);
    checks.push({ check, bound, measured, pass });
  };
  if (promoted !== undefined)
    add('promotion', promoted ? 'made' : 'refused', (of) => [
      outcomeText(of),
      promoted ? of.promotedMs !== null : of.promotedMs === null && of.refusal !== null,
    ]);
  if (rpoMs !== undefined)
    add('recovery point', rpoMs === 0 ? 'nothing lost' : `at most ${msText(rpoMs)}`, (of) => [
      lossText(of),
      rpoMs === 0 ? of.lost === 0 : of.rpoMs <= rpoMs,
    ]);
  if (banks !== undefined)
    add('banks that booked at once', `${banks}`, (of) => [
      banksText(of),
      of.twoBanksMs > 0 === (banks === 2),
    ]);
  if (promoted === true)
    add('former servers that still run', '0', (of) => [count(of.unfenced), of.unfenced === 0]);
  return checks;
}

/**
 * Returns the label and value of each fact about a disaster promotion, for the text and HTML
 * reports.
 */
export function cityFacts(seen: PromotionSummary, rtoMs: number | null): [string, string][] {
  return [
    ['promotion', outcomeText(seen)],
    ['recovery point (RPO)', lossText(seen)],
    ['recovery time (RTO)', rtoMs === null ? 'never' : msText(rtoMs)],
    ['requests sent again', count(seen.sentAgain)],
    ['lost transfers that were refused then', count(seen.refusedAgain)],
    ['banks that booked at once', banksText(seen)],
  ];
}

function outcomeText({ promotedMs, refusal }: PromotionSummary): string {
  if (promotedMs !== null) return `made at ${timeText(promotedMs)}`;
  return refusal === null ? 'none' : `refused with ${refusal}`;
}

export function lossText({ lost, rpoMs }: PromotionSummary): string {
  if (lost === 0) return 'nothing lost';
  return `${count(lost)} acknowledged ${lost === 1 ? 'transfer' : 'transfers'} of the last ${msText(rpoMs)} lost`;
}

function banksText({ twoBanksMs }: PromotionSummary): string {
  return twoBanksMs > 0 ? `2, for ${msText(twoBanksMs)}` : '1';
}
