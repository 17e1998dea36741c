import { describe, expect, it } from 'vitest';
import {
  bookRepayment,
  changeLoan,
  chargeFee,
  closeDeposit,
  correct,
  draw,
  type Loan,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  openLoan,
  parseCharter,
  readStatement,
  refundFee,
  repriceLoans,
  reverseRepayment,
  standingOf,
  undoOrder,
  waive,
  writeOff,
} from '../bank/index.ts';
import { blockAccount, blockAmount, chain, id, pending, TransferFlag } from '../client/index.ts';
import { startGuarded } from './bank-guarded.ts';
import { FIRST, newBank, refusal, SAVINGS, TERMS } from './bank-setup.ts';

const { root, clientOf } = await startGuarded();
const runner = await clientOf('runner', ['operator', 'reader', 'writer', 'lender']);
const clerk = await clientOf('clerk', ['reader', 'lender']);
const others = await clientOf('others', ['reader', 'writer', 'overdrawer', 'compliance']);
const { overdrawing, balancingDebit, balancingCredit } = TransferFlag;
const STATES = ['empty', 'overdrawn', 'garnished', 'held'] as const;
const EVEN = { ...TERMS, rounding: 'even' };
const note = { text: 'Goodwill' };
let ledgers = 10_000;

/** Four borrowers have the same loan. One's current account is empty, and the others' are short. */
async function borrowers(kind: string, terms: object = EVEN) {
  const ledger = ++ledgers;
  const bank = await newBank(runner, ledger, { terms: [terms, SAVINGS] });
  await root.reserveLedger({ ledger });
  await others.createAccounts([blockAccount(ledger)]);
  const { institution } = bank;
  const cash = institution.own('cash');
  const payment = (debitAccountId: bigint, creditAccountId: bigint, amount: bigint, flags = 0) => {
    return { id: id(), debitAccountId, creditAccountId, amount, ledger, code: 99, flags };
  };
  const loans: Loan[] = [];
  for (const state of STATES) {
    const { party, accountId } = await bank.customer(100_00n, 2);
    await openDeposit(institution, { party, number: 1, product: 7, amount: 100_00n });
    const asked = { party, product: 1, margin: 0 };
    const schedule = { number: 1, principal: 3_000_00n, count: 3, every: 4, step: 'days' } as const;
    const { loan } = await (kind === 'credit line'
      ? openLoan(institution, { ...asked, dueDate: 5, limit: 3_000_00n })
      : openInstalmentLoan(institution, { ...asked, ...schedule }));
    await draw(loan, { id: id(), amount: 3_000_00n });
    await bank.pay(accountId, cash, 3_000_00n);
    const debit = payment(accountId, cash, 9_000_00n, overdrawing);
    const order = blockAmount({ id: id(), accountId, ledger, amount: 9_000_00n, reason: 'Order' });
    const cause = { empty: null, overdrawn: debit, garnished: order, held: pending(debit) }[state];
    if (cause !== null) expect((await others.transfer(cause)).status).toBe('created');
    loans.push(loan);
  }
  /** Gives all the same orders, and expects the same of all. */
  async function alike(orders: (loan: Loan) => Promise<unknown>) {
    const results = [];
    for (const [i, loan] of loans.entries()) {
      await orders(loan);
      const { principal, interest, fees, owed, claim, current } = await standingOf(loan);
      const { lines } = await readStatement(institution, {
        accountId: loan.account('current'),
        limit: 100,
      });
      const seen = lines.flatMap(({ description: words, amount }) =>
        words === null ? [] : `${words} ${amount}`,
      );
      const balance = current + (STATES[i] === 'overdrawn' ? 9_000_00n : 0n);
      results.push({ principal, interest, fees, owed, claim, balance, seen: seen.sort() });
    }
    for (const result of results) expect(result).toEqual(results[0]);
    return results[0]!;
  }
  return { ...bank, ledger, loans, payment, alike };
}

const paidIn = (amount: bigint) => ({ id: id(), amount, paysIn: true, note });

describe.each(['credit line', 'instalment loan'])('a short account with a %s', (kind) => {
  it('stops no order that does not lower its balance', async () => {
    const bank = await borrowers(kind);
    await bank.liveThrough(3);
    const end = await bank.alike(async (loan) => {
      const bounced = paidIn(500_00n);
      const receipt = await bookRepayment(loan, bounced);
      expect(await bookRepayment(loan, bounced)).toEqual({ ...receipt, isNew: false });
      await correct(loan, { ...paidIn(200_00n), kind: 'repayment', day: FIRST + 1 });
      const order = { ledger: bank.ledger, borrower: loan.party, loan: loan.number, id: id() };
      const reversed = await clerk.bank.reverseRepayment({ ...order, repaymentId: bounced.id });
      expect(reversed.status).toBe('created');
      await chargeFee(loan, { id: id(), amount: 10_00n });
      const waiver = { id: id(), debt: 'fees', note } as const;
      await waive(loan, waiver);
      if (kind === 'instalment loan') {
        await bookRepayment(loan, paidIn(50_00n));
        await undoOrder(loan, { id: id(), orderId: waiver.id });
        const lower = { id: id(), from: FIRST + 1, rate: 180_000 };
        await changeLoan(loan, lower);
        await changeLoan(loan, { id: id(), holiday: 1 });
        await undoOrder(loan, { id: id(), orderId: lower.id });
      }
      await chargeFee(loan, { id: id(), amount: 5_00n });
      await bookRepayment(loan, paidIn(50_00n));
      await refundFee(loan, { id: id(), amount: 5_00n, note });
      await writeOff(loan, { id: id() });
      const recovery = paidIn(70_00n);
      await bookRepayment(loan, recovery);
      await reverseRepayment(loan, { id: id(), repaymentId: recovery.id });
      await undoOrder(loan, { id: id() });
    });
    expect(end.balance).toBe(5_00n);
    await bank.liveThrough(5);
  });

  it("gets its product's backdated rate", async () => {
    const bank = await borrowers(kind);
    await bank.liveThrough(1);
    await bank.alike((loan) => bookRepayment(loan, paidIn(500_00n)));
    await bank.liveThrough(7);
    const before = await bank.alike(async () => {});
    const terms = [EVEN, { ...EVEN, from: '2024-01-02', rate: '18%' }];
    await openInstitution(runner, parseCharter({ ...bank.file, terms }), { backdates: true });
    expect(await repriceLoans(bank.institution)).toMatchObject({ refusals: { count: 0 } });
    expect((await bank.alike(async () => {})).owed).toBeLessThan(before.owed);
    await bank.liveThrough(8);
  });

  it('refuses what would lower its balance', async () => {
    const bank = await borrowers(kind);
    for (const loan of bank.loans) {
      expect(await refusal(bookRepayment(loan, { id: id(), amount: 1n }))).toBe(
        'insufficient_funds',
      );
      const tooMuch = paidIn(3_000_01n);
      await bookRepayment(loan, tooMuch);
      await bank.pay(loan.account('current'), bank.institution.own('cash'), 1n);
      const reversal = { id: id(), repaymentId: tooMuch.id };
      expect(await refusal(reverseRepayment(loan, reversal))).toBe('insufficient_funds');
    }
  });
});

it('a short account gets negative interest, and what a deposit pays out', async () => {
  const bank = await borrowers('credit line', { ...EVEN, rate: '-36%' });
  await bank.liveThrough(3);
  expect((await bank.alike(async () => {})).balance).toBe(12_00n);
  await bank.liveThrough(4);
  const end = await bank.alike(async (loan) => {
    await bookRepayment(loan, paidIn(100_00n));
    const asked = { party: loan.party, number: 1, product: 7, amount: 100_00n };
    await closeDeposit((await openDeposit(bank.institution, asked)).deposit);
  });
  expect(end.balance).toBe(15_00n + 100_50n);
});

it('a writer overdraws only by money that the same chain surely brings', async () => {
  const { institution, loans, payment } = await borrowers('credit line');
  const [cash, current] = [institution.own('cash'), loans[1]!.account('current')];
  const credit = (amount: bigint, flags = 0) => payment(cash, current, amount, flags);
  const debit = (flags: number = overdrawing) => payment(current, cash, 5n, flags);
  expect(await runner.createTransfers(chain([credit(5n), debit()]))).toMatchObject([
    { status: 'created' },
    { status: 'created' },
  ]);
  for (const transfers of [
    [credit(5n), debit()],
    [...chain([credit(5n), credit(5n)]), debit()],
    chain([credit(4n), debit()]),
    chain([credit(5n), debit(), debit()]),
    chain([credit(5n), debit(0), debit()]),
    chain([pending(credit(5n)), debit()]),
    chain([credit(5n, balancingCredit), debit()]),
    chain([payment(loans[0]!.account('current'), current, 5n, balancingDebit), debit()]),
    chain([payment(cash, loans[0]!.account('current'), 5n), debit()]),
  ])
    await expect(runner.createTransfers(transfers)).rejects.toThrow(/may not overdraw/);
});
