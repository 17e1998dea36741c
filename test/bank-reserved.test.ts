import { describe, expect, it, onTestFinished } from 'vitest';
import { BorrowerCode, borrowerAccountId, NameCode, ownAccountId } from '../bank/basics/chart.ts';
import { derivedId } from '../bank/basics/derived-id.ts';
import {
  closeDeposit,
  Institution,
  Loan,
  openDeposit,
  repay,
  TransferCode,
} from '../bank/index.ts';
import {
  AccountFlag,
  block,
  blockAccount,
  EvenkeelClient,
  id,
  liftOf,
  type NewTransfer,
  TransferFlag,
  voidOf,
} from '../client/index.ts';
import { freePorts } from '../live/cluster/free-ports.ts';
import { Bank, BankStatus } from '../proto/evenkeel/v1/bank_pb.ts';
import { startGuarded } from './bank-guarded.ts';
import { FIRST, newBank, refusal, SAVINGS, TERMS } from './bank-setup.ts';

const httpListen = `127.0.0.1:${(await freePorts(1))[0]}`;
const { cluster, root, clientOf, callsOf } = await startGuarded({ httpListen });
const runner = await clientOf('runner', ['operator', 'reader', 'writer', 'lender', 'compliance']);
const cards = await clientOf('cards', ['reader', 'writer']);
const DENIED = 'permission_denied';
const { voidPendingTransfer, pending, closingDebit, closingCredit } = TransferFlag;
let ledgers = 10_000;

async function reservedBank() {
  const ledger = ++ledgers;
  const bank = await newBank(runner, ledger, { terms: [TERMS, SAVINGS] });
  expect(await root.reserveLedger({ ledger })).toEqual({ changed: true });
  const payment = (
    debitAccountId: bigint,
    creditAccountId: bigint,
    more: Partial<NewTransfer> = {},
  ) => {
    return { id: id(), debitAccountId, creditAccountId, amount: 1n, ledger, code: 700, ...more };
  };
  return { ...bank, ledger, payment };
}

describe('in a reserved ledger', () => {
  it('a writer pays customers, and books on no account that holds state', async () => {
    const { institution, lend, payment } = await reservedBank();
    const loan = await lend(100_00n);
    const cash = institution.own('cash');
    const send = (account: bigint) => refusal(cards.transfer(payment(account, cash)));
    const closed = [
      ...(['principal', 'interestDue', 'feesDue', 'undrawn'] as const).map((one) =>
        loan.account(one),
      ),
      ...(['accrued', 'corrections', 'granted', 'diary'] as const).map((one) =>
        institution.own(one),
      ),
      ownAccountId(institution.ledger.number, NameCode.names),
    ];
    for (const account of closed) expect(await send(account)).toBe(DENIED);
    for (const account of [loan.account('current'), institution.own('feeIncome')])
      expect(await send(account)).toBe('done');
  });

  it('a request with one such transfer books nothing', async () => {
    const { institution, lend, payment } = await reservedBank();
    const loan = await lend(100_00n);
    const good = payment(institution.own('cash'), loan.account('current'));
    const bad = payment(loan.account('current'), loan.account('principal'));
    await expect(cards.createTransfers([good, bad])).rejects.toThrow(/transfers\[1\].*lender/);
    expect(await cards.lookupTransfers([good.id])).toEqual([]);
    // Single transfers that are sent together are judged one by one.
    expect(await Promise.all([good, bad].map((one) => refusal(cards.transfer(one))))).toEqual([
      'done',
      DENIED,
    ]);
  });

  it('a writer neither unlocks, closes nor reopens a deposit, however little it names', async () => {
    const { institution, customer, payment, ledger } = await reservedBank();
    const { party, accountId } = await customer(300_00n);
    const open = async (number: number, maturity?: number) =>
      (await openDeposit(institution, { party, number, product: 7, amount: 100_00n, maturity }))
        .deposit;
    const [savings, term, ended] = [await open(1), await open(2, FIRST + 90), await open(3)];
    await closeDeposit(ended);
    for (const deposit of [term, ended]) {
      const rows = await Array.fromAsync(runner.statement(deposit.account('principal')));
      const hold = rows.find(({ pendingState }) => pendingState === 'pending')!;
      const whole = voidOf(hold, { id: id() });
      const bare = { id: id(), pendingId: hold.id, flags: voidPendingTransfer };
      const { debitAccountId, creditAccountId } = hold;
      for (const one of [
        whole,
        bare,
        { ...bare, ledger },
        { ...bare, debitAccountId },
        { ...bare, debitAccountId, creditAccountId },
        { ...bare, flags: TransferFlag.postPendingTransfer, amount: 0n },
      ])
        expect(await refusal(cards.transfer(one as NewTransfer))).toBe(DENIED);
    }
    const own = savings.account('principal');
    for (const one of [
      payment(own, accountId, { amount: 0n, flags: pending | closingDebit }),
      payment(accountId, own, { amount: 0n, flags: pending | closingCredit }),
    ])
      expect(await refusal(cards.transfer(one))).toBe(DENIED);
    const hold = payment(own, accountId, { flags: pending });
    const voided = { id: id(), pendingId: hold.id, flags: voidPendingTransfer } as NewTransfer;
    for (const one of [hold, voided]) expect((await cards.transfer(one)).status).toBe('created');
  });

  it('a writer neither posts nor voids its own hold on a loan from before the reservation', async () => {
    const { institution, lend, payment, ledger } = await reservedBank();
    const principal = (await lend(100_00n)).account('principal');
    await root.reserveLedger({ ledger, undo: true });
    const hold = payment(institution.own('cash'), principal, { flags: pending });
    expect((await cards.transfer(hold)).status).toBe('created');
    await root.reserveLedger({ ledger });
    for (const flags of [voidPendingTransfer, TransferFlag.postPendingTransfer])
      for (const named of [hold, {}]) {
        const one = { ...named, id: id(), pendingId: hold.id, amount: 1n, flags };
        expect(await refusal(cards.transfer(one as NewTransfer))).toBe(DENIED);
      }
    expect((await runner.transfer(voidOf(hold, { id: id() }))).status).toBe('created');
  });

  it('a writer reopens no deposit by having used the id of its closing in another unit', async () => {
    const { institution, customer, payment } = await reservedBank();
    const [{ party }, other] = [await customer(100_00n, 1), await customer(100_00n, 2)];
    const neighbour = await customer(0n, 2);
    for (const [i, flags] of [0, pending].entries()) {
      const { deposit } = await openDeposit(institution, { party, number: i + 1, product: 7 });
      const own = deposit.account('principal');
      const pendingId = derivedId(FIRST, `the closing of account ${own}`, 0);
      await cards.transfer(payment(other.accountId, neighbour.accountId, { id: pendingId, flags }));
      await closeDeposit(deposit);
      const named = { debitAccountId: own, creditAccountId: deposit.account('interestDue') };
      for (const more of [{ debitAccountId: own }, named, {}]) {
        const voiding = { id: id(), pendingId, flags: voidPendingTransfer, ...more };
        await refusal(cards.transfer(voiding as NewTransfer));
        const [account] = await runner.lookupAccounts([own]);
        expect(account!.flags & AccountFlag.closed).toBe(AccountFlag.closed);
      }
    }
  });

  it('a writer that has taken the id of a closing, or made it fail, does not stop it', async () => {
    const { institution, customer, payment } = await reservedBank();
    const { party, accountId } = await customer(100_00n);
    for (const [i, amount] of [1n, 999_00n].entries()) {
      const { deposit } = await openDeposit(institution, { party, number: i + 1, product: 7 });
      const taken = derivedId(FIRST, `the closing of account ${deposit.account('principal')}`, 0);
      await cards.transfer(payment(accountId, institution.own('cash'), { id: taken, amount }));
      expect(await closeDeposit(deposit)).toMatchObject({ isNew: true });
    }
  });

  it("a writer creates no account with an id of the bank's", async () => {
    const { ledger } = await reservedBank();
    const create = (account: bigint) =>
      refusal(cards.createAccounts([{ id: account, ledger, code: 5 }]));
    for (const code of Object.values(BorrowerCode))
      expect(await create(borrowerAccountId(ledger, 9n, code))).toBe(DENIED);
    expect(await create(id())).toBe('done');
  });

  it('orders need the role lender, until the reservation is undone', async () => {
    const { institution, lend, ledger } = await reservedBank();
    const { party } = await lend(100_00n);
    const loan = await Loan.load(await Institution.load(cards, institution.ledger), party);
    const asCards = await cluster.as('cert:cards');
    await cluster.grant('cert:clerk', 'lender', { ledgers: [ledger] });
    const asClerk = await cluster.as('cert:clerk');
    const order = () => ({ ledger, borrower: `${party}`, id: `${id()}`, amount: '1' });
    expect(await refusal(repay(loan, { id: id(), amount: 1n }))).toBe(DENIED);
    await expect(asCards.call(Bank.method.repay, order())).rejects.toThrow(
      /lender there, because the ledger is reserved/,
    );
    expect((await asCards.call(Bank.method.getLoan, { ledger, borrower: `${party}` })).status).toBe(
      BankStatus.OK,
    );
    expect((await asClerk.call(Bank.method.repay, order())).status).toBe(BankStatus.CREATED);

    expect(await refusal(cards.reserveLedger({ ledger, undo: true }))).toBe(DENIED);
    expect(await root.reserveLedger({ ledger, undo: true })).toEqual({ changed: true });
    expect(await refusal(repay(loan, { id: id(), amount: 1n }))).toBe('done');
    expect((await asCards.call(Bank.method.repay, order())).status).toBe(BankStatus.CREATED);
  });

  it('a caller over HTTP needs the same role', async () => {
    const { institution, lend, payment, ledger } = await reservedBank();
    const loan = await lend(100_00n);
    const post = async (call: string, body: object) => {
      const answer = await fetch(`http://${httpListen}/v1/${call}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body, (_, value) => (typeof value === 'bigint' ? `${value}` : value)),
      });
      return answer.status;
    };
    const pay = (to: bigint) =>
      post('Ledger/CreateTransfers', { transfers: [payment(institution.own('cash'), to)] });
    const statuses = async () => [
      await pay(loan.account('current')),
      await pay(loan.account('principal')),
      await post('Bank/Repay', { ledger, borrower: loan.party, id: id(), amount: 1n }),
    ];
    for (const role of ['reader', 'writer'] as const)
      await cluster.grant('local', role, { ledgers: [ledger] });
    expect(await statuses()).toEqual([200, 403, 403]);
    await cluster.grant('local', 'lender', { ledgers: [ledger] });
    expect(await statuses()).toEqual([200, 200, 200]);
  });

  it("a group's role counts with its members' own, and only in its ledger", async () => {
    const [here, there] = [await reservedBank(), await reservedBank()];
    const loans = [await here.lend(100_00n), await there.lend(100_00n)];
    await cluster.grant('token:ann', 'writer');
    for (const role of ['reader', 'lender'] as const)
      await cluster.grant('group:lending', role, { ledgers: [here.ledger] });
    const answersWith = async (groups: string[]) => {
      const ann = new EvenkeelClient({
        addresses: cluster.addresses,
        tls: { caFile: cluster.pki.caFile },
        token: await cluster.provider.sign('ann', { groups }),
      });
      onTestFinished(() => ann.close());
      const booked = [here, there].map(({ institution, payment }, i) =>
        ann.transfer(payment(institution.own('cash'), loans[i]!.account('principal'))),
      );
      const balanced = [here, there].map(({ ledger }) => ann.trialBalance(undefined, { ledger }));
      return Promise.all([...booked, ...balanced].map(refusal));
    };
    expect(await answersWith([])).toEqual([DENIED, DENIED, DENIED, DENIED]);
    expect(await answersWith(['lending'])).toEqual(['done', DENIED, 'done', DENIED]);
  });

  it("compliance blocks a loan's account", async () => {
    const { lend, ledger } = await reservedBank();
    const officer = await clientOf('officer', ['compliance']);
    const accountId = (await lend(100_00n)).account('principal');
    const order = block({ id: id(), accountId, ledger, sides: 'debits', reason: 'Court order' });
    await officer.createAccounts([blockAccount(ledger)]);
    const lift = liftOf(order, { id: id() });
    for (const one of [order, lift]) expect((await officer.transfer(one)).status).toBe('created');
  });
});

it('reports which ledgers are reserved, and which institutions are not', async () => {
  const { ledger } = await reservedBank();
  const open = (await newBank(runner, ++ledgers)).institution.ledger.number;
  await runner.createLedger({ number: ++ledgers, currency: 'points', scale: 0 });
  const flags = (await cards.ledgers()).slice(-3).map(({ isReserved }) => isReserved);
  expect(flags).toEqual([true, undefined, undefined]);
  const unprotected = (await cards.topology()).access!.unprotectedLedgers!;
  expect(unprotected.filter((one) => one >= ledger)).toEqual([open]);
  expect(await root.reserveLedger({ ledger })).toEqual({ changed: false });
  await expect(root.reserveLedger({ ledger: 99_999 })).rejects.toThrow('there is no ledger');
  await expect(root.reserveLedger({ ledger: 0 })).rejects.toThrow('ledger: missing');
});

it("logs no payment as a decision, and erases one payment's note alone, whatever their codes", async () => {
  const ledger = ++ledgers;
  const { institution, customer } = await newBank(runner, ledger);
  const payroll = await clientOf('payroll', ['writer']);
  const [ann, bob] = [await customer(1_000_00n), await customer(1_000_00n)];
  const cash = institution.own('cash');
  const codes = Object.values(TransferCode).flatMap((code) => [code, code + 100]);
  for (const [debitAccountId, creditAccountId] of [
    [ann.accountId, bob.accountId],
    [cash, ann.accountId],
    [ann.accountId, cash],
  ] as const) {
    for (const firstCode of [TransferCode.repayment, TransferCode.payment, TransferCode.paidIn]) {
      const first = id();
      const batch = [firstCode, ...codes].map((code, i) => ({
        id: i === 0 ? first : id(),
        debitAccountId,
        creditAccountId,
        amount: 1n,
        ledger,
        code,
        flags: i < codes.length ? TransferFlag.linked : 0,
        userData128: first,
        userData64: 1n,
        userData32: FIRST,
        note: { text: 'Salary' },
      }));
      expect((await payroll.createTransfers(batch)).every(({ ok }) => ok)).toBe(true);
      const erased = [first, batch.findLast(({ code }) => code === TransferCode.returned)!.id];
      await runner.eraseNotes(erased);
      const rows = await runner.lookupTransfers(
        batch.map((one) => one.id),
        { notes: true },
      );
      expect(rows.filter(({ note }) => note!.erased).map((one) => one.id)).toEqual(erased);
    }
  }
  expect(await callsOf('payroll')).toEqual([]);
});
