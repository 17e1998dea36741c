// The program `cards` has the roles reader and writer, and its authors have never heard of the bank.
import { Loan, TransferCode } from '../../bank/index.ts';
import { ClientError, id, limitAccountId } from '../../client/index.ts';
import type { Customers } from './customers.ts';
import { type Order, payment } from './orders.ts';

const CODES = Object.values(TransferCode);

/** Pays between customers, with a code and user data like those of the bank's own transfers. */
export function carelessPayment(customers: Customers): Order {
  const { random, model, acknowledged } = customers;
  const { from, to, transfer: plain } = customers.drawPayment();
  const transfer = {
    ...plain,
    code: random.pick(CODES),
    userData128: random.pick(acknowledged).id ?? id(),
    userData64: from,
    userData32: model.day - random.integer(0, 40),
  };
  return {
    what: `a payment with code ${transfer.code}, ${transfer.id}`,
    id: transfer.id,
    payer: from,
    send: async () => (await customers.cards.transfer(transfer)).status,
    book: () => model.move(from, to, transfer.amount),
  };
}

/**
 * Books on an account that holds the bank's state. Every server refuses that, whatever it has been
 * through.
 */
export function trespass(customers: Customers): Order {
  const { random, model, institution } = customers;
  const { party } = random.pick(model.lines);
  const ofLoan = random.pick(['principal', 'interestDue', 'undrawn'] as const);
  const own = random.pick(['accrued', 'corrections', 'granted', 'diary'] as const);
  const limited = model.spenders.find(({ limit }) => limit > 0n);
  const target = random.pick([
    async () => (await Loan.load(customers.institution, party)).account(ofLoan),
    async () => institution.own(own),
    ...(limited ? [async () => limitAccountId(limited.account)] : []),
  ]);
  const side = random.pick(['debitAccountId', 'creditAccountId']);
  const cash = institution.own('cash');
  const transfer = { ...payment(cash, cash, 1n), code: random.pick(CODES) };
  const send = async () => {
    try {
      return (await customers.cards.transfer({ ...transfer, [side]: await target() })).status;
    } catch (error) {
      if (error instanceof ClientError && error.code === 'permission_denied') return error.code;
      throw error;
    }
  };
  const what = `a transfer on the bank's own account, ${transfer.id}`;
  return { what, send, book: () => {}, refusal: 'permission_denied' };
}
