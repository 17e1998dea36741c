import { formatAmount, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { assertAmount, type Loan } from './loan.ts';

/** The id is chosen before the first try and kept for every retry: what has it is booked once. */
export interface Order {
  readonly id: bigint;
  readonly amount: bigint;
}

const ID_MAX = 2n ** 128n - 2n;

/** Pays the amount into the current account. The ledger itself keeps the limit. */
export async function draw(loan: Loan, order: Order): Promise<void> {
  assertOrder(order);
  if (!(await loan.book('the draw', transfersOfDraw(loan, order)))) throw await overLimit(loan);
}

/** A draw's transfers are booked as one chain. */
export function transfersOfDraw(loan: Loan, { id, amount }: Order): NewTransfer[] {
  return [
    {
      ...loan.transfer(
        TransferCode.limit,
        loan.account('undrawn'),
        loan.institution.own('granted'),
        amount,
      ),
      id,
    },
    loan.transfer(TransferCode.draw, loan.account('principal'), loan.account('current'), amount),
  ];
}

export async function chargeFee(loan: Loan, order: Order): Promise<void> {
  assertOrder(order);
  const { id, amount } = order;
  const fee = loan.transfer(
    TransferCode.fee,
    loan.account('feesDue'),
    loan.institution.own('feeIncome'),
    amount,
  );
  await loan.book('the fee', [{ ...fee, id }]);
}

export function assertOrder({ id, amount }: Order): void {
  assertAmount('amount', amount);
  if (id < 1n || id > ID_MAX) throw new BankError('bad_input', 'id: must be 1 to 2^128-2');
}

async function overLimit(loan: Loan): Promise<BankError> {
  const left = formatAmount((await loan.unreserved()).undrawn, loan.institution.ledger.scale);
  return new BankError(
    'over_limit',
    `amount: more than the ${left} of credit that are left; draw less, or repay first`,
  );
}
