import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  cancelLoan,
  chargeFee,
  closeAccount,
  closeDeposit,
  draw,
  Institution,
  Loan,
  LoanImport,
  openAccount,
  openDeposit,
  openInstalmentLoan,
  openLoan,
  previewClose,
  readStatement,
  repay,
  setLimit,
  setOverdraft,
  TransferCode,
  undoOrder,
  waive,
  workDays,
  writeOff,
} from '../bank/index.ts';
import {
  AccountFlag,
  availableOf,
  block,
  blockAccount,
  blockAmount,
  id,
  liftOf,
  limitAccountId,
  type NewTransfer,
  pending,
  TransferFlag,
  voidOf,
} from '../client/index.ts';
import { reopen, sweepAndClose } from '../docs/recipes/close-account.ts';
import { changeLimit } from '../docs/recipes/overdraft.ts';
import { Ledger } from '../proto/evenkeel/v1/ledger_pb.ts';
import { decodeU128, u128Bytes } from '../server/console/text/u128.ts';
import { startGuarded } from './bank-guarded.ts';
import { FIRST, newBank, refusal, SAVINGS, TERMS } from './bank-setup.ts';

const { cluster, root, clientOf, callsOf } = await startGuarded();
const client = await clientOf('runner', ['operator', 'reader', 'writer', 'lender', 'compliance']);
const clerk = await clientOf('clerk', ['reader', 'lender']);
const cards = await clientOf('cards', ['reader', 'writer']);
const LOAN = {
  number: 1,
  product: 1,
  principal: 900_00n,
  count: 3,
  every: 2,
  step: 'days',
} as const;
const LINE = { product: 1, margin: 0, dueDate: 6, limit: 500_00n };
const message = (asked: Promise<unknown>) => asked.then(() => 'done', String);
let ledgers = 10_000;

async function withCustomer(amount = 100_00n) {
  const ledger = ++ledgers;
  const bank = await newBank(client, ledger, { terms: [TERMS, SAVINGS] });
  await root.reserveLedger({ ledger });
  await client.createAccounts([blockAccount(ledger)]);
  const { party, accountId } = await bank.customer(amount, 2);
  const cash = bank.institution.own('cash');
  const payment = (debitAccountId: bigint, creditAccountId: bigint, amount: bigint) => {
    return { id: id(), debitAccountId, creditAccountId, amount, ledger, code: 99 };
  };
  return {
    ...{ ...bank, ledger, party, accountId, cash, payment },
    shut: (to?: bigint) => closeAccount(bank.institution, { party, to }),
    order: () => ({ id: id(), accountId, ledger, reason: 'Court order' }),
  };
}

/** Does something just before the next call that books a transfer like this. */
function ahead(isMeant: (transfer: NewTransfer) => boolean, act: () => Promise<unknown>): void {
  const [one, many] = [client.transfer.bind(client), client.createTransfers.bind(client)];
  let isDone = false;
  const hook = async (transfers: readonly NewTransfer[]) => {
    if (isDone || !transfers.some(isMeant)) return;
    isDone = true;
    await act();
  };
  vi.spyOn(client, 'transfer').mockImplementation((t) => hook([t]).then(() => one(t)));
  vi.spyOn(client, 'createTransfers').mockImplementation((t) => hook(t).then(() => many(t)));
  onTestFinished(() => void vi.restoreAllMocks());
}
const isPause = ({ timeout }: NewTransfer) => Boolean(timeout);
const isPayout = ({ code }: NewTransfer) => code === TransferCode.accountPaidOut;

describe('closing an account', () => {
  it('posts the last interest, and pays out the rest without the limit, once', async () => {
    const bank = await withCustomer();
    const { institution, ledger, party, accountId, cash } = bank;
    const heir = await bank.customer(0n, 1);
    await setOverdraft(institution, { party, limit: 2_000_00n });
    await bank.pay(accountId, cash, 1_100_00n);
    await bank.liveThrough(1);
    await bank.close(2);
    await bank.pay(cash, accountId, 1_002_99n);
    expect(await message(bank.shut())).toMatch(/overdrawn by 0\.01 .*3\.00 .*interest/);
    await bank.pay(cash, accountId, 100_01n);
    const request = { ledger, customer: party, to: heir.accountId };
    const result = { day: '2024-01-04', interest: '300', paidOut: '10000' };
    expect(await clerk.bank.closeAccount(request)).toMatchObject({ status: 'created', ...result });
    expect(await clerk.bank.closeAccount(request)).toMatchObject({ status: 'exists', ...result });
    expect(await refusal(bank.shut())).toBe('account_differs');
    const ids = [accountId, limitAccountId(accountId), heir.accountId];
    expect(await Promise.all(ids.map(bank.balance))).toEqual([0n, 0n, 100_00n]);
    expect(await bank.pay(cash, accountId, 1n)).toBe('credit_account_already_closed');
    const { lines } = await readStatement(institution, { accountId, limit: 100 });
    expect(lines.slice(-2)).toMatchObject([
      { description: 'Overdraft interest', amount: -3_00n },
      { description: 'Balance of a closed account', amount: -100_00n, balance: 0n },
    ]);
    expect((await callsOf('clerk')).at(-1)!.detail).toContain(`"to":"${heir.accountId}"`);
    await bank.work();
    await bank.liveThrough(3);
  });

  it('removes an overdraft limit that the recipe has booked', async () => {
    const bank = await withCustomer();
    const { accountId: account, ledger } = bank;
    const limit = limitAccountId(account);
    const flags = AccountFlag.creditsMustNotExceedDebits;
    await client.createAccounts([{ id: limit, ledger, code: 201, flags }]);
    await changeLimit(client, { account, limit, ledger }, id(), 2_000_00n);
    expect(await refusal(bank.shut(limit))).toBe('bad_input');
    expect(await bank.shut()).toMatchObject({ paidOut: 100_00n, interest: 0n, to: bank.cash });
    expect(await Promise.all([account, limit].map(bank.balance))).toEqual([0n, 0n]);
  });

  it('is refused with all that depends on it, until that has ended', async () => {
    const bank = await withCustomer();
    const { institution, party, accountId, cash, payment } = bank;
    const line = (await openLoan(institution, { ...LINE, party })).loan;
    const lend = async (number: number) =>
      (await openInstalmentLoan(institution, { ...LOAN, party, number })).loan;
    const loans = [await lend(1), await lend(2), await lend(3)] as const;
    for (const loan of loans.slice(1)) await draw(loan, { id: id(), amount: 900_00n });
    await writeOff(loans[2], { id: id() });
    const { deposit } = await openDeposit(institution, { party, number: 4, product: 7 });
    const holds = [
      pending(payment(accountId, cash, 5_00n)),
      pending(payment(cash, accountId, 6_00n)),
    ];
    const blocks = [
      blockAmount({ ...bank.order(), amount: 7_00n }),
      block({ ...bank.order(), sides: 'credits' }),
    ];
    await client.createTransfers([...holds, ...blocks]);
    const rows = () => Array.fromAsync(client.statement(accountId));
    const was = await rows();
    const answer = await clerk.bank.closeAccount({ ledger: bank.ledger, customer: party });
    expect(answer.status).toBe('account_in_use');
    expect(answer.message.split('; ')).toEqual(
      [
        /loan 0 has 500\.00 .*to draw/,
        /loan 1 has 900\.00 .*to draw/,
        /loan 2 has 900\.00 .*to pay/,
        /loan 3 is written off with a claim of 900\.00/,
        /deposit 4 /,
        /hold \w+ reserves 6\.00/,
        /hold \w+ reserves 5\.00/,
        /block \w+ is active/,
        /block \w+ is active/,
      ].map((pattern) => expect.stringMatching(pattern)),
    );
    expect(await rows()).toEqual(was);
    await client.createTransfers(holds.map((hold) => voidOf(hold, { id: id() })));
    await client.createTransfers(blocks.map((one) => liftOf(one, { id: id() })));
    await setLimit(line, { id: id(), limit: 0n });
    await cancelLoan(loans[0], { id: id() });
    for (const loan of loans.slice(1)) await repay(loan, { id: id(), amount: 900_00n });
    await closeDeposit(deposit);
    expect(await bank.shut()).toMatchObject({ paidOut: 100_00n, isNew: true });
    await bank.liveThrough(6);
  });

  it('is refused for an imported loan until that is repaid', async () => {
    const { institution, party, shut } = await withCustomer(1_000_00n);
    const importing = await LoanImport.against(institution, 1010);
    await importing.book([{ ...LOAN, party, nextDue: FIRST + 2 }]);
    expect(await message(shut())).toMatch(/yet: loan 1 has 900\.00 .*to pay \(repay it\)$/);
    await repay(await Loan.load(institution, party, 1), { id: id(), amount: 900_00n });
    expect(await shut()).toMatchObject({ paidOut: 100_00n });
  });

  it('names a payee that cannot take the money, and changes nothing', async () => {
    const bank = await withCustomer();
    const [closed, blocked] = [await bank.customer(0n), await bank.customer(0n)];
    await closeAccount(bank.institution, closed);
    await client.transfer(block({ ...bank.order(), ...blocked, sides: 'credits' }));
    const lender = { id: limitAccountId(blocked.accountId), ledger: bank.ledger, code: 201 };
    await client.createAccounts([lender]);
    const payees = [12_345n, lender.id, bank.accountId, bank.institution.own('granted'), 0n];
    for (const to of [...payees, closed.accountId, blocked.accountId])
      expect(await message(bank.shut(to))).toMatch(/^BankError: to: /);
    expect(await refusal(closeAccount(bank.institution, { party: 5n }))).toBe('account_unknown');
    expect(await bank.pay(bank.accountId, bank.cash, 100_00n)).toBe('created');
  });

  it('lets no order bring a debt or a limit back, and still answers a retry', async () => {
    const bank = await withCustomer();
    const { institution, party } = bank;
    const { loan: line } = await openLoan(institution, { ...LINE, party });
    const { loan } = await openInstalmentLoan(institution, { ...LOAN, party });
    const [fee, orderId] = [{ id: id(), amount: 5_00n }, id()];
    await draw(loan, { id: id(), amount: LOAN.principal });
    await chargeFee(loan, fee);
    await waive(loan, { id: orderId, debt: 'fees', all: true, note: { text: 'Goodwill' } });
    await repay(loan, { id: id(), amount: LOAN.principal });
    await setLimit(line, { id: id(), limit: 0n });
    await bank.shut();
    for (const order of [
      () => chargeFee(loan, { ...fee, id: id() }),
      () => chargeFee(line, { ...fee, id: id() }),
      () => setLimit(line, { id: id(), limit: 1n }),
      () => undoOrder(loan, { id: id(), orderId }),
    ])
      expect(await refusal(order())).toBe('account_closed');
    expect(await refusal(chargeFee(loan, fee))).toBe('done');
  });

  it('stops openings until it is opened again, which no other program can do', async () => {
    const bank = await withCustomer();
    const { institution, ledger, party, accountId } = bank;
    await bank.shut();
    for (const open of [
      () => openAccount(institution, { party }),
      () => openLoan(institution, { ...LINE, party }),
      () => openInstalmentLoan(institution, { ...LOAN, party }),
      () => openDeposit(institution, { party, number: 1, product: 7 }),
      () => setOverdraft(institution, { party, limit: 1n }),
    ])
      expect(await refusal(open())).toBe('account_closed');
    const customer = { ledger, customer: party };
    expect(await clerk.bank.getCustomer(customer)).toMatchObject({ closed: true, deposits: [] });
    const { transfers } = await client.accountTransfers(accountId, { reversed: true });
    const ending = voidOf(transfers[0]!, { id: id() });
    expect(await refusal(cards.transfer(ending))).toBe('permission_denied');
    for (const status of ['created', 'exists'])
      expect(await clerk.bank.openAccount({ ...customer, reopen: true })).toMatchObject({ status });
    await bank.pay(bank.cash, accountId, 7_00n);
    expect(await bank.shut()).toMatchObject({ paidOut: 7_00n, isNew: true });
  });
});

describe('a closing that meets', () => {
  it('a payment pays it out too, or refuses it', async () => {
    const bank = await withCustomer();
    const salary = () => cards.transfer(bank.payment(bank.cash, bank.accountId, 1_00n));
    const statuses: string[] = [];
    ahead(isPause, async () => {
      statuses.push((await salary()).status);
      vi.restoreAllMocks();
      ahead(isPayout, async () => statuses.push((await salary()).status));
    });
    expect(await bank.shut()).toMatchObject({ paidOut: 101_00n });
    expect(statuses).toEqual(['created', 'credit_account_already_closed']);
  });

  type Bank = Awaited<ReturnType<typeof withCustomer>>;
  const openings = {
    loan: ({ institution, party }: Bank) => openLoan(institution, { ...LINE, party }),
    deposit: ({ institution, party }: Bank) =>
      openDeposit(institution, { party, number: 1, product: 7 }),
  };
  const hold = (bank: Bank) => cards.transfer(pending(bank.payment(bank.cash, bank.accountId, 1n)));
  const order = (bank: Bank) => client.transfer(block({ ...bank.order(), sides: 'credits' }));

  it.each([
    ['loan', isPause, openings.loan],
    ['deposit', isPause, openings.deposit],
    ['hold', isPause, hold],
    ['block', isPayout, order],
  ] as const)('a new %s is refused, and leaves the account open', async (what, when, act) => {
    const bank = await withCustomer();
    ahead(when, () => act(bank));
    expect(await message(bank.shut())).toContain(`yet: ${what}`);
    expect(await bank.pay(bank.accountId, bank.cash, 100_00n)).toBe('created');
  });

  it.each(['loan', 'deposit'] as const)(
    'the opening of a %s wins or loses atomically',
    async (what) => {
      const bank = await withCustomer();
      const create = client.createAccounts.bind(client);
      vi.spyOn(client, 'createAccounts').mockImplementationOnce(async (accounts) => {
        await bank.shut();
        return create(accounts);
      });
      expect(await refusal(openings[what](bank))).toBe('account_closed');
      const other = await withCustomer();
      const isOpening = ({ code }: NewTransfer) =>
        code === TransferCode.limit || code === TransferCode.depositOpened;
      let closing = '';
      ahead(isOpening, async () => (closing = await refusal(other.shut())));
      await openings[what](other);
      expect(closing).toBe('account_in_use');
    },
  );

  it('other closings pays out once', async () => {
    const bank = await withCustomer();
    const all = await Promise.all([bank.shut(), bank.shut(), bank.shut()]);
    expect(all.map(({ paidOut }) => paidOut)).toEqual([100_00n, 100_00n, 100_00n]);
    expect(all.filter(({ isNew }) => isNew)).toHaveLength(1);
  });

  it('a crash in the middle has booked nothing, and a retry completes it', async () => {
    const bank = await withCustomer();
    ahead(isPayout, () => Promise.reject(new Error('killed')));
    expect(await message(bank.shut())).toContain('killed');
    const { account, transfers } = await client.accountTransfers(bank.accountId, {
      reversed: true,
    });
    expect([account.debitsPosted, transfers[0]!.timeout]).toEqual([0n, 60]);
    expect(await bank.shut()).toMatchObject({ paidOut: 100_00n, isNew: true });
  });
});

it("the day's work names all that a closed account keeps it from paying", async () => {
  const bank = await withCustomer(1_000_00n);
  const { institution, party, accountId, ledger } = bank;
  for (const number of [1, 2])
    await openDeposit(institution, {
      party,
      number,
      product: 7,
      amount: 500_00n,
      maturity: FIRST + 2,
    });
  const { loan } = await openInstalmentLoan(institution, { ...LOAN, party });
  await draw(loan, { id: id(), amount: 900_00n });
  const closing = { account: accountId, successor: bank.cash, ledger, ids: [id(), id()] } as const;
  expect(await sweepAndClose(client, closing)).toBe(true);
  expect(await message(bank.shut())).toContain('another program');
  await bank.liveThrough(0);
  const named = [
    /^customer \d+, deposit 1: 501\.00 .*opened again/,
    /^customer \d+, deposit 2: 501\.00 /,
    /^borrower \d+, loan 1: 301\.\d\d .*opened again/,
  ].map((pattern) => expect.stringMatching(pattern));
  await bank.close(1);
  expect((await clerk.bank.workDays({ ledger })).days[0]!.namedRefusals).toEqual(named);
  // A call that breaks off leaves the names in its note of progress.
  await bank.close(2);
  const again = await Institution.load(client, institution.ledger);
  const now = performance.now.bind(performance);
  let reads = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now() + 200 * reads++);
  ahead(
    ({ code }) => code === TransferCode.total,
    () => Promise.reject(new Error('killed')),
  );
  const resumed = () => Array.fromAsync(workDays(again, undefined, undefined, { resumes: true }));
  expect(await message(resumed())).toContain('killed');
  vi.restoreAllMocks();
  expect((await resumed())[0]!.refusals).toMatchObject({ count: 3, named });
  await reopen(client, closing, id());
  await bank.liveThrough(3);
  expect(await bank.balance(accountId)).toBeGreaterThan(0n);
});

it("the day's work names an instalment whose money a block of debits keeps", async () => {
  const bank = await withCustomer();
  const { institution, party } = bank;
  const { loan } = await openInstalmentLoan(institution, { ...LOAN, party });
  await draw(loan, { id: id(), amount: LOAN.principal });
  await client.transfer(block({ ...bank.order(), sides: 'debits' }));
  await bank.liveThrough(LOAN.every - 2);
  for (const day of [LOAN.every - 1, LOAN.every]) {
    await bank.close(day);
    expect((await bank.work())[0]!.refusals.named).toEqual([
      expect.stringMatching(/^borrower \d+, loan 1: .* free of its block/),
    ]);
  }
});

it("the preview of a deposit's closing is refused if the current account takes no payout", async () => {
  const bank = await withCustomer();
  const asked = { party: bank.party, number: 1, product: 7, amount: 50_00n };
  const { deposit } = await openDeposit(bank.institution, asked);
  await client.transfer(block({ ...bank.order(), sides: 'credits' }));
  for (const act of [previewClose, closeDeposit])
    expect(await refusal(act(deposit))).toBe('account_blocked');
});

it.each(['blocked for debits', 'closed'])(
  'nothing is available on an account that is %s',
  async (how) => {
    const bank = await withCustomer();
    const { ledger, party, accountId } = bank;
    const api = await cluster.as('cert:cards');
    const figures = async () => {
      const { accounts } = await api.call(Ledger.method.lookupAccounts, {
        ids: [u128Bytes(accountId)],
      });
      const balance = await api.call(Ledger.method.getAccountBalance, {
        accountId: u128Bytes(accountId),
      });
      return new Set([
        decodeU128(accounts[0]!.available),
        decodeU128(balance.available),
        availableOf((await client.lookupAccounts([accountId]))[0]!),
        availableOf(await client.accountBalance(accountId)),
        BigInt((await clerk.bank.getCustomer({ ledger, customer: party })).available),
        BigInt((await clerk.bank.getStatement({ ledger, accountId })).available),
      ]);
    };
    await client.transfer(pending(bank.payment(accountId, bank.cash, 30_00n)));
    expect(await figures()).toEqual(new Set([70_00n]));
    const closing = { ...bank.payment(accountId, bank.cash, 0n), flags: TransferFlag.closingDebit };
    await client.transfer(
      how === 'closed' ? pending(closing) : block({ ...bank.order(), sides: 'debits' }),
    );
    expect(await figures()).toEqual(new Set([0n]));
  },
);
