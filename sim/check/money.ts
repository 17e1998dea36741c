import type { MoneyProof } from './checker.ts';
import { type CheckedBooks, type Checker, type CheckResult, resultOf } from './checker.ts';
import { NO_SUMS, type Sums, sumsOf, type UnitSums } from './sums.ts';
import { type Copies, copiesOf, unitNumbers } from './unit-copies.ts';

const NAME = 'money kept';

/**
 * Checks that money is conserved. In each replica, debits equal credits, both pending and posted.
 * The clearing accounts of any two units net to zero, because no cross-unit transfer is in flight
 * once a run has settled.
 */
export const money: Checker<Pick<CheckedBooks, 'world'>> = {
  name: NAME,
  check({ world }): CheckResult {
    const wrong: string[] = [];
    let made = 0;
    const units: UnitBooks[] = [];
    for (const unit of unitNumbers(world)) {
      for (const [i, copy] of copiesOf(world, unit).entries()) {
        const sums = sumsOf(copy.unit.books);
        made += sums.accounts;
        wrong.push(...unbalanced(`unit ${unit}, server ${copy.server}`, sums));
        if (i === 0) units.push({ unit, sums });
      }
    }
    wrong.push(...unclearedPairs(units));
    return resultOf(NAME, made, wrong);
  },
};

/**
 * Returns the debit and credit totals of each ledger in each unit, from the unit's first running
 * replica, for the run's report.
 */
export function moneyProofs(world: Copies): MoneyProof[] {
  return unitNumbers(world).flatMap((unit) => {
    const [first] = copiesOf(world, unit);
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
 * Describes each pair of units whose clearing accounts don't match. Both directions are checked.
 */
function unclearedPairs(units: readonly UnitBooks[]): string[] {
  const wrong: string[] = [];
  for (const home of units) {
    for (const far of units) {
      if (home === far) continue;
      for (const ledger of ledgersOf(home, far)) {
        const sent = home.sums.clearing.get(`${ledger}:${far.unit}`) ?? NO_SUMS;
        const received = far.sums.clearing.get(`${ledger}:${home.unit}`) ?? NO_SUMS;
        const text = uncleared(sent, received);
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
export function uncleared(home: Sums, far: Sums): string | null {
  const pending = home.creditsPending - far.debitsPending;
  if (pending !== 0n) return `${pending} more is pending at home`;
  const posted = home.creditsPosted - far.debitsPosted;
  return posted === 0n ? null : `${posted} more was sent than received`;
}

function ledgersOf(home: UnitBooks, far: UnitBooks): number[] {
  const ledgers = [...home.sums.byLedger, ...far.sums.byLedger].map(([ledger]) => ledger);
  return [...new Set(ledgers)].sort((a, b) => a - b);
}
