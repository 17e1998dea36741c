import type { BalanceSums, CutAdjustment } from './settle-cut.ts';
import {
  CLEARING,
  type CodeSums,
  imbalanceOf,
  type SealedBalance,
  type TrialSums,
} from './trial-balance.ts';

const COLUMNS = ['debitsPending', 'debitsPosted', 'creditsPending', 'creditsPosted'] as const;

/**
 * In a snapshot of all units (shards), a transfer between 2 units may be booked in only one. This
 * corrects a trial balance for that: it adds each ledger's `settled` totals, in which such a
 * transfer counts on both sides or on neither. Each imbalance is reported in the result's `wrong`.
 * `codeOf` must look up the account code of an account to be corrected, because the snapshot
 * doesn't have it.
 */
export function settledBalance(
  { settlements, ...balance }: SealedBalance,
  codeOf: (settlement: CutAdjustment) => number | undefined,
): TrialSums {
  const books = new Map<number, Map<number | undefined, CodeSums>>();
  for (const { ledger, codes } of balance.ledgers) {
    const own = codes.filter(({ code }) => code !== CLEARING);
    books.set(ledger, new Map(own.map((sums) => [sums.code, { ...sums }])));
  }
  const wrong = [...balance.wrong];
  for (const settlement of settlements) {
    const { ledger, unit, accountId } = settlement;
    const sums = books.get(ledger)?.get(codeOf(settlement));
    if (sums !== undefined) add(sums, settlement);
    else
      wrong.push(`ledger ${ledger}: unit ${unit} lacks account ${accountId} of an open crossing`);
  }
  const ledgers = balance.ledgers.map((one) => {
    const settled = [...books.get(one.ledger)!.values()];
    for (const text of faultsOf(settled)) wrong.push(`ledger ${one.ledger}, settled: ${text}`);
    return { ...one, settled };
  });
  return { ...balance, ledgers, wrong };
}

function* faultsOf(settled: readonly CodeSums[]): Generator<string> {
  const total = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
  for (const sums of settled) {
    add(total, sums);
    if (COLUMNS.some((column) => sums[column] < 0n)) yield `code ${sums.code} has a sum below 0`;
  }
  const imbalance = imbalanceOf(total);
  if (imbalance !== null) yield imbalance;
}

function add(sums: BalanceSums, more: Readonly<BalanceSums>): void {
  for (const column of COLUMNS) sums[column] += more[column];
}
