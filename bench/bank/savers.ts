import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  closeDeposit,
  type Day,
  type Deposit,
  depositStandingOf,
  formatDay,
  type Institution,
  openAccount,
  openDeposit,
} from '../../bank/index.ts';
import { formatAmount, id } from '../../client/index.ts';
import { FIRST_DAY, random } from './plan.ts';

export interface SaverStats {
  readonly deposits: number;
  readonly postings: number;
  readonly interest: string;
  readonly tax: string;
  /** Number of deposits that were paid out at maturity or closed early. */
  readonly closed: number;
}

/** A simulated customer with one deposit, which opens on the day `start`. */
interface Saver {
  readonly party: bigint;
  readonly product: number;
  readonly start: Day;
  readonly maturity: Day | undefined;
  /**
   * Day on which the saver closes the deposit. It may be after its maturity or after the end of the
   * run.
   */
  readonly closing: Day;
  deposit?: Deposit;
}

const PRODUCTS = [21, 22, 23, 24];
/** Lowest product number of a term deposit. Lower numbers are savings. */
const FIRST_TERM_PRODUCT = 23;
const FIRST_PARTY = 1_000_001;
const BORROWERS_A_SAVER = 10;
const SAVERS_AT_ONCE = 64;
const DAYS_BETWEEN_MOVES = 15;
const PAYMENT = 99;
const PENALTY = 5_00n;

/**
 * Simulates the demo's savers, who pay in and out, and sometimes close their deposits early.
 * deposits.py computes what they should earn.
 */
export class Savers {
  /** The lines of savers.csv: a header, then one for each action of a saver. */
  readonly actions = ['customer,day,kind,amount,product,maturity'];
  readonly #institution: Institution;
  readonly #savers: Saver[];

  constructor(institution: Institution, borrowers: number, days: number) {
    this.#institution = institution;
    const length = Math.max(4 * PRODUCTS.length, borrowers / BORROWERS_A_SAVER);
    this.#savers = Array.from({ length }, (_, i) => {
      const product = PRODUCTS[i % PRODUCTS.length]!;
      const start = FIRST_DAY + random(`start of saver ${i}`, days >> 2);
      const after = (what: string, most: number) => start + 1 + random(`${what} ${i}`, most);
      const maturity = product < FIRST_TERM_PRODUCT ? undefined : after('term', days);
      const closing = after('closing', 3 * days);
      return { party: BigInt(FIRST_PARTY + i), product, start, maturity, closing };
    });
  }

  runDay(day: Day): Promise<void> {
    return inParallel(this.#savers, SAVERS_AT_ONCE, async (saver) => {
      const { party, start, maturity, closing, deposit } = saver;
      if (day < start || day > closing || day >= (maturity ?? Number.POSITIVE_INFINITY)) return;
      const amount = PENALTY + BigInt(random(`savings ${party} ${day}`, 20_000_00));
      if (deposit === undefined) await this.#open(saver, amount);
      else if (day === closing) {
        await closeDeposit(deposit, { penalty: maturity === undefined ? 0n : PENALTY });
        this.#record(saver, day, 'close', maturity === undefined ? 0n : PENALTY);
      } else if (
        maturity === undefined &&
        random(`move ${party} ${day}`, DAYS_BETWEEN_MOVES) === 0
      ) {
        const isOut = random(`way ${party} ${day}`, 3) === 0;
        if (await this.#pay(deposit.account('principal'), isOut ? -amount : amount))
          this.#record(saver, day, 'move', isOut ? -amount : amount);
      }
    });
  }

  /**
   * Reads the deposits from the ledger. Returns the report's statistics, and CSV lines to compare
   * with the output of deposits.py.
   */
  async read(): Promise<{ stats: SaverStats; lines: string[] }> {
    const { ledger } = this.#institution;
    const lines: string[] = [];
    const sums = { postings: 0, interest: 0n, tax: 0n, closed: 0 };
    await inParallel(this.#savers, SAVERS_AT_ONCE, async ({ party, deposit }) => {
      const { postings, balance, ending } = await depositStandingOf(deposit!);
      for (const { to, gross, tax } of postings) {
        lines.push(`posting,${party},${formatDay(to)},${gross},${tax}`);
        sums.postings += 1;
        sums.interest += gross;
        sums.tax += tax;
      }
      sums.closed += Number(ending !== null);
      lines.push(
        ending
          ? `payout,${party},${formatDay(ending.day)},${ending.paidOut}`
          : `savings,${party},${balance}`,
      );
    });
    const [interest, tax] = [
      formatAmount(sums.interest, ledger.scale),
      formatAmount(sums.tax, ledger.scale),
    ];
    return { stats: { deposits: this.#savers.length, ...sums, interest, tax }, lines };
  }

  async #open(saver: Saver, amount: bigint): Promise<void> {
    const { party, product, start, maturity } = saver;
    await this.#pay((await openAccount(this.#institution, { party })).accountId, amount);
    const request = { party, number: 1, product, amount, maturity };
    saver.deposit = (await openDeposit(this.#institution, request)).deposit;
    this.#record(saver, start, 'open', amount);
  }

  /**
   * Pays `amount` into an account from the bank's cash, or out of it if negative. Returns false if
   * the transfer is refused, as for insufficient funds.
   */
  async #pay(accountId: bigint, amount: bigint): Promise<boolean> {
    const { client, ledger } = this.#institution;
    const cash = this.#institution.own('cash');
    const [debitAccountId, creditAccountId] = amount < 0n ? [accountId, cash] : [cash, accountId];
    const fields = { debitAccountId, creditAccountId, ledger: ledger.number, code: PAYMENT };
    const { ok } = await client.transfer({
      id: id(),
      ...fields,
      amount: amount < 0n ? -amount : amount,
    });
    return ok;
  }

  #record({ party, product, maturity }: Saver, day: Day, kind: string, amount: bigint): void {
    this.actions.push(
      [party, formatDay(day), kind, amount, product, maturity && formatDay(maturity)].join(),
    );
  }
}
