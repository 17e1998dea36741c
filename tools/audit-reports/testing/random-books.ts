import * as fc from 'fast-check';
import { TransferFlag } from '../../../ledger/layout.ts';
import { BundleFixture, type Cut, type FixtureAccount } from './bundle-fixture.ts';

const LEDGERS = [
  { number: 978, currency: 'EUR', scale: 2 },
  { number: 392, currency: 'JPY', scale: 0 },
];
const UNITS = [1, 2, 3];
const ACCOUNTS_A_LEDGER = 5;
const SPREAD_ID_HIGH = 0xffff_ffff_ffff_fffen << 64n;

interface Step {
  readonly ledger: number;
  readonly debit: number;
  readonly credit: number;
  readonly amount: bigint;
  readonly flags: number;
  /** Number of steps after which the debit account's unit completes a cross-unit transfer. */
  readonly delay: number;
}

const index = fc.nat(ACCOUNTS_A_LEDGER);
const stepOf = (amountMax: bigint): fc.Arbitrary<Step> =>
  fc.record({
    ledger: fc.nat(LEDGERS.length - 1),
    debit: index,
    credit: index,
    amount: fc.bigInt(0n, amountMax),
    flags: fc.constantFrom(0, 0, 0, TransferFlag.pending),
    delay: fc.nat(6),
  });

export interface RandomBooks {
  readonly books: BundleFixture;
  readonly from: Cut;
  readonly to: Cut;
}

/**
 * Returns random books of 3 units, with cross-unit transfers in flight at both ends of the period.
 */
export function randomBooks(amountMax = 2n ** 100n): fc.Arbitrary<RandomBooks> {
  const steps = fc.array(stepOf(amountMax), { maxLength: 12 });
  return fc.tuple(steps, steps, steps).map(([before, within, after]) => {
    const books = new BundleFixture(UNITS, LEDGERS);
    const accounts = LEDGERS.map(({ number }) => accountsOf(books, number));
    const open: { due: number; finish: () => void }[] = [];
    let now = 0;
    const play = (more: readonly Step[]) => {
      for (const step of more) {
        now += 1;
        const finish = book(books, accounts[step.ledger]!, step, BigInt(now));
        open.push({ due: now + step.delay, finish });
        for (const { finish: end } of open.filter(({ due }) => due === now)) end();
      }
    };
    play(before);
    const from = books.cut();
    play(within);
    const to = books.cut();
    play(after);
    return { books, from, to };
  });
}

/**
 * Creates a ledger's test accounts. The last is a spread (sharded) account, with a part in each
 * unit.
 */
function accountsOf(books: BundleFixture, ledger: number): FixtureAccount[] {
  const accounts: FixtureAccount[] = [];
  for (let i = 0; i < ACCOUNTS_A_LEDGER; i += 1) {
    const id = (BigInt(i % 2) << 100n) + BigInt(ledger * 100 + i);
    accounts.push(
      books.addAccount({ id, unit: UNITS[i % UNITS.length]!, ledger, code: 1 + (i % 2) }),
    );
  }
  const id = SPREAD_ID_HIGH + BigInt(ledger);
  for (const unit of UNITS) books.addAccount({ id, unit, ledger, code: 9 });
  return [...accounts, { id, unit: 0, ledger, code: 9 }];
}

function book(
  books: BundleFixture,
  accounts: readonly FixtureAccount[],
  { debit, credit, amount, flags }: Step,
  id: bigint,
): () => void {
  const first = accounts[debit]!;
  const second = accounts[debit === credit ? (credit + 1) % accounts.length : credit]!;
  // A spread account uses its part in the other account's unit.
  const at = (one: FixtureAccount, other: FixtureAccount) =>
    one.unit === 0 ? { ...one, unit: other.unit } : one;
  return books.transfer({ id, debit: at(first, second), credit: at(second, first), amount, flags });
}
