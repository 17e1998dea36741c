import type { MoneyProof } from './checker.ts';
import { type CheckedBooks, type Checker, type CheckResult, checkResult } from './checker.ts';
import { type CheckedCluster, replicasOf, unitNumbers } from './cluster-view.ts';
import { type CheckedSums, NO_SUMS, sumsOf, type UnitSums } from './sums.ts';

const NAME = 'money kept';

/**
 * Checks that money is conserved. In each replica, debits equal credits, both pending and posted.
 * The clearing accounts of any two units net to zero, because no cross-unit transfer is in flight
 * once a run has settled.
 */
export const moneyConserved: Checker<Pick<CheckedBooks, 'world'>> = {
  name: NAME,
  check({ world }): CheckResult {
    const wrong: string[] = [];
    let checked = 0;
    const units: UnitBooks[] = [];
    for (const unit of unitNumbers(world)) {
      for (const [i, replica] of replicasOf(world, unit).entries()) {
        const sums = sumsOf(replica.unit.books);
        checked += sums.accounts;
        wrong.push(...unbalanced(`unit ${unit}, server ${replica.server}`, sums));
        if (i === 0) units.push({ unit, sums });
      }
    }
    wrong.push(...unclearedPairs(units));
    return checkResult(NAME, checked, wrong);
  },
};

/**
 * Returns the debit and credit totals of each ledger in each unit, from the unit's first running
 * replica, for the run's report.
 */
export function moneyProofs(world: CheckedCluster): MoneyProof[] {
  return unitNumbers(world).flatMap((unit) => {
    const [first] = replicasOf(world, unit);
    if (first === undefined) return [];
    return sumsOf(first.unit.books).byLedger.map(([ledger, sums]) => ({ ledger, unit, ...sums }));
  });
}

interface UnitBooks {
  readonly unit: number;
  readonly sums: UnitSums;
}

function unbalanced(where: string, { byLedger }: Pick<UnitSums, 'byLedger'>): string[] {
  const wrong: string[] = [];
  for (const [ledger, sums] of byLedger) {
    const { debitsPending, debitsPosted, creditsPending, creditsPosted } = sums;
    if (debitsPosted !== creditsPosted) {
      wrong.push(`${where}, ledger ${ledger}: debits ${debitsPosted}, credits ${creditsPosted}`);
    }
    if (debitsPending !== creditsPending) {
      wrong.push(
        `${where}, ledger ${ledger}: pending debits ${debitsPending}, credits ${creditsPending}`,
      );
    }
  }
  return wrong;
}

/**
 * Describes each pair of units whose clearing accounts for each other don't match: what one has
 * sent, the other must have received.
 */
function unclearedPairs(units: readonly UnitBooks[]): string[] {
  const wrong: string[] = [];
  for (const home of units) {
    for (const far of units) {
      if (home === far) continue;
      for (const ledger of ledgersOf(home, far)) {
        const sent = home.sums.clearing.get(`${ledger}:${far.unit}`) ?? NO_SUMS;
        const received = far.sums.clearing.get(`${ledger}:${home.unit}`) ?? NO_SUMS;
        const text = clearingMismatch(sent, received);
        if (text !== null)
          wrong.push(`ledger ${ledger}, unit ${home.unit} to ${far.unit}: ${text}`);
      }
    }
  }
  return wrong;
}

/**
 * Describes how the sending unit's clearing account (`home`) differs from the receiving unit's
 * (`far`), or returns null if they match.
 */
export function clearingMismatch(home: CheckedSums, far: CheckedSums): string | null {
  const pending = home.creditsPending - far.debitsPending;
  if (pending !== 0n) return `${pending} more is pending at home`;
  const posted = home.creditsPosted - far.debitsPosted;
  return posted === 0n ? null : `${posted} more was sent than received`;
}

function ledgersOf(home: UnitBooks, far: UnitBooks): number[] {
  const ledgers = [...home.sums.byLedger, ...far.sums.byLedger].map(([ledger]) => ledger);
  return [...new Set(ledgers)].sort((a, b) => a - b);
}
