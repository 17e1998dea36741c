import type { BookOperation, BookPurpose, BookSide } from '../book/book.ts';
import type { BankRandom } from './random.ts';

/**
 * The rules by which generated customers pay, withdraw and save. Amounts and balances are in haler
 * (1/100 CZK).
 */

const PARTNER_BANKS = 'AB CD EF GH IJ KL MN OP QR ST UV WX YZ'.split(' ');
const CROWN = 100;
const STATEMENT_FEE = 14.6 * CROWN;
const INTEREST_PERCENT_A_YEAR = 3;
const SANCTION_PERCENT_A_MONTH = 1;
/** Minimum number of business days in a month. */
const BANK_DAYS_A_MONTH = 20;
/** Probability that a payment is made although the balance doesn't cover it. */
const OVERDRAW_CHANCE = 0.2;

export interface CustomerPayment {
  readonly side: BookSide;
  readonly operation: BookOperation;
  readonly purpose: BookPurpose;
  readonly amount: number;
  readonly partnerBank?: string;
  readonly partnerAccount?: string;
}

/** A monthly payment on a fixed business day, from or to a fixed counterparty. */
interface StandingOrder {
  readonly bankDay: number;
  readonly movement: CustomerPayment;
}

export interface Customer {
  readonly accountNumber: number;
  readonly orders: readonly StandingOrder[];
  balance: number;
}

export function createCustomer(accountNumber: number, random: BankRandom): Customer {
  const isPensioner = random.chance(0.3);
  const income = isPensioner ? random.integer(5_000, 15_000) : random.integer(9_000, 40_000);
  const order = (
    operation: 'transfer-in' | 'transfer-out',
    purpose: BookPurpose,
    crowns: number,
  ): StandingOrder => ({
    bankDay: random.integer(1, BANK_DAYS_A_MONTH),
    movement: {
      side: operation === 'transfer-in' ? 'credit' : 'debit',
      operation,
      purpose,
      amount: crowns * CROWN,
      partnerBank: random.pick(PARTNER_BANKS),
      partnerAccount: String(random.integer(10_000, 99_999_999)),
    },
  });
  const share = (low: number, high: number) =>
    Math.ceil((income * random.integer(low, high)) / 100);

  const orders = [order('transfer-in', isPensioner ? 'pension' : '', income)];
  orders.push(order('transfer-out', 'household', share(15, 35)));
  if (random.chance(0.4)) orders.push(order('transfer-out', 'insurance', share(1, 5)));
  if (random.chance(0.15)) orders.push(order('transfer-out', 'loan-payment', share(5, 15)));
  if (random.chance(0.6)) orders.push(order('transfer-out', '', share(2, 10)));
  return { accountNumber, orders, balance: 0 };
}

export function cashDeposit(random: BankRandom): CustomerPayment {
  const amount = random.integer(2, 150) * 100 * CROWN;
  return { side: 'credit', operation: 'cash-deposit', purpose: '', amount };
}

/**
 * Yields the transactions that a customer attempts on the nth business day of a month. `tryBook`
 * decides whether each is booked.
 */
export function* attempts(
  customer: Customer,
  bankDay: number,
  random: BankRandom,
): Generator<CustomerPayment> {
  for (const order of customer.orders) if (order.bankDay === bankDay) yield order.movement;
  // Withdrawals grow with the balance, so that no balance grows without limit in a long file.
  if (random.chance(0.14)) yield withdrawal('cash-withdrawal', customer, random);
  if (random.chance(0.02)) yield withdrawal('card-withdrawal', customer, random);
  if (random.chance(0.04)) yield cashDeposit(random);
}

function withdrawal(
  operation: 'cash-withdrawal' | 'card-withdrawal',
  { balance }: Customer,
  random: BankRandom,
): CustomerPayment {
  const hundreds = (balance * random.integer(5, 40)) / 100 / (100 * CROWN);
  const amount = Math.max(1, Math.floor(hundreds)) * 100 * CROWN;
  return { side: 'debit', operation, purpose: '', amount };
}

/** Yields the interest and fees that the bank books for a customer at the end of a month. */
export function* monthEnd({ balance }: Customer): Generator<CustomerPayment> {
  const interest = Math.floor((balance * INTEREST_PERCENT_A_YEAR) / 1_200);
  if (interest > 0) {
    yield { side: 'credit', operation: '', purpose: 'interest-credited', amount: interest };
  }
  const bankDebit = { side: 'debit', operation: 'cash-withdrawal' } as const;
  if (balance < 0) {
    const amount = Math.ceil((-balance * SANCTION_PERCENT_A_MONTH) / 100);
    yield { ...bankDebit, purpose: 'sanction-interest', amount };
  }
  yield { ...bankDebit, purpose: 'statement-fee', amount: STATEMENT_FEE };
}

/**
 * Applies a transaction to the customer's balance, and returns whether it did. An uncovered debit
 * is usually refused, except for the bank's own charges.
 */
export function tryBook(
  customer: Customer,
  movement: CustomerPayment,
  random: BankRandom,
): boolean {
  const { side, purpose, amount } = movement;
  if (side === 'credit') {
    customer.balance += amount;
    return true;
  }
  const isTheBanks = purpose === 'statement-fee' || purpose === 'sanction-interest';
  if (customer.balance < amount && !isTheBanks && !random.chance(OVERDRAW_CHANCE)) return false;
  customer.balance -= amount;
  return true;
}
