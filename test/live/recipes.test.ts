import { beforeAll, expect, it } from 'vitest';
import {
  AccountFlag,
  accountId,
  chain,
  type EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
  pending,
  post,
  spreadAccountId,
  voidOf,
} from '../../client/index.ts';
import { reopen, sweepAndClose } from '../../docs/recipes/close-account.ts';
import { book, payoutOf, repaymentOf, split } from '../../docs/recipes/co-lending.ts';
import {
  changeDailyLimit,
  openDailyLimit,
  payWithinLimit,
} from '../../docs/recipes/daily-limit.ts';
import { direct, payOut } from '../../docs/recipes/directed-payment.ts';
import { authorise, cancel, capture } from '../../docs/recipes/hold-and-capture.ts';
import { disburse } from '../../docs/recipes/loan-disbursement.ts';
import { balanceOf, changeLimit, openCurrentAccount } from '../../docs/recipes/overdraft.ts';
import { REVERSAL, reversalOf, reverse, reverseChain } from '../../docs/recipes/reversal.ts';
import { payInOrder } from '../../docs/recipes/waterfall.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import { until } from '../../live/until.ts';
import { connect, startBalancedCluster } from './support/cluster.ts';
import { forFile, tempFolder } from './support/defer.ts';

const LEDGER = 978;
const defer = forFile();
let client: EvenkeelClient;
let addresses: readonly string[];

beforeAll(async () => {
  const cluster = await startBalancedCluster(defer, tempFolder(defer));
  addresses = cluster.addresses;
  client = clientsOf(cluster)[0]!;
});

/**
 * A process that asks and ends before it hears: whatever came of that, the next one asks the same.
 */
async function askAndCrash(call: (client: EvenkeelClient) => Promise<unknown>): Promise<void> {
  const doomed = connect(defer, addresses);
  await doomed.topology();
  const answer = call(doomed).then(
    () => 'answered',
    () => 'lost',
  );
  setTimeout(() => doomed.close(), 1);
  await answer;
}

/** Accounts of different parties, so that most transfers between them cross from unit to unit. */
async function openAccounts(count: number): Promise<bigint[]> {
  const ids = Array.from({ length: count }, () => accountId());
  await client.createAccounts(ids.map((account) => ({ id: account, ledger: LEDGER, code: 1 })));
  return ids;
}

async function pay(from: bigint, to: bigint, amount: bigint) {
  const transfer = { id: id(), debitAccountId: from, creditAccountId: to, amount };
  return client.transfer({ ...transfer, ledger: LEDGER, code: 1 });
}

async function of(account: bigint) {
  const [found] = await client.lookupAccounts([account]);
  const { debitsPending, debitsPosted, creditsPosted } = found!;
  return { debitsPending, debitsPosted, creditsPosted };
}

it('a hold is captured in part, once, and the rest is free again', async () => {
  const [card, shop] = (await openAccounts(2)) as [bigint, bigint];
  const order = { debitAccountId: card, creditAccountId: shop, amount: 5_000n };
  const kept = { id: id(), ...order, ledger: LEDGER, code: 7 };
  await authorise(client, kept, 3_600);
  const hold = await authorise(client, kept, 3_600);
  expect(await of(card)).toMatchObject({ debitsPending: 5_000n, debitsPosted: 0n });
  const captureId = id();
  expect((await capture(client, hold, captureId, 4_200n)).status).toBe('created');
  expect((await capture(client, hold, captureId, 4_200n)).status).toBe('exists');
  expect((await capture(client, hold, id(), 800n)).status).toBe('pending_transfer_already_posted');
  expect((await cancel(client, hold)).status).toBe('pending_transfer_already_posted');
  expect(await of(card)).toMatchObject({ debitsPending: 0n, debitsPosted: 4_200n });
  expect(await of(shop)).toMatchObject({ creditsPosted: 4_200n });
});

it('a hold that is cancelled, or has expired, is not captured; an order that was refused is not taken later', async () => {
  const [shop] = (await openAccounts(1)) as [bigint];
  const { account: card, ...limit } = await openCurrentAccount(client, 4_712n, LEDGER);
  const order = { debitAccountId: card, creditAccountId: shop, amount: 100n, ledger: LEDGER };
  const refused = { id: id(), ...order, code: 7 };
  await expect(authorise(client, refused, 60)).rejects.toThrow('not covered: exceeds_credits');
  await changeLimit(client, { account: card, ...limit }, id(), 1_000n);
  await expect(authorise(client, refused, 60)).rejects.toThrow('not covered: id_already_failed');
  const hold = await authorise(client, { ...refused, id: id() }, 60);
  const short = await authorise(client, { ...refused, id: id() }, 1);
  expect((await capture(client, hold, id(), 101n)).status).toBe('exceeds_pending_transfer_amount');
  const forgetful = { ...post(hold, { id: id() }), amount: undefined as never };
  for (const forgets of [client.transfer(forgetful), client.createTransfers([forgetful])]) {
    await expect(forgets).rejects.toMatchObject({ code: 'invalid_argument' });
  }
  const cancelId = id();
  expect((await cancel(client, hold, cancelId)).status).toBe('created');
  expect((await cancel(client, hold, cancelId)).status).toBe('exists');
  expect((await cancel(client, hold)).status).toBe('pending_transfer_already_voided');
  expect((await capture(client, hold, id(), 1n)).status).toBe('pending_transfer_already_voided');
  await until('the hold has expired', 10_000, async () => {
    return (await of(card)).debitsPending === 0n;
  });
  expect((await capture(client, short, id(), 1n)).status).toBe('pending_transfer_expired');
  expect(await of(card)).toMatchObject({ debitsPending: 0n, debitsPosted: 0n });
});

it('a transfer is reversed once, and leads to its reversal', async () => {
  const [payer, payee] = (await openAccounts(2)) as [bigint, bigint];
  const original = id();
  const booked = { id: original, debitAccountId: payer, creditAccountId: payee, amount: 250n };
  await client.transfer({ ...booked, ledger: LEDGER, code: 1 });
  expect(await reversalOf(client, original)).toBeNull();
  const [transfer] = await client.lookupTransfers([original]);
  expect((await reverse(client, transfer!)).status).toBe('created');
  expect((await reverse(client, transfer!)).status).toBe('exists');
  expect(await reversalOf(client, original)).toMatchObject({ code: REVERSAL, amount: 250n });
  expect(await of(payer)).toMatchObject({ debitsPosted: 250n, creditsPosted: 250n });
});

it('of a hold only what was captured is reversed, once, be it asked for by the hold or by its capture', async () => {
  const [payer, payee] = (await openAccounts(2)) as [bigint, bigint];
  const reserve = async (timeout = 0) => {
    const order = { id: id(), debitAccountId: payer, creditAccountId: payee, amount: 100n };
    const hold = pending({ ...order, ledger: LEDGER, code: 1 }, timeout);
    await client.transfer(hold);
    return hold;
  };
  const [kept, voided, expired, captured] = await Promise.all([
    reserve(),
    reserve(),
    reserve(1),
    reserve(),
  ]);
  const release = voidOf(voided, { id: id() });
  const taken = post(captured, { id: id(), amount: 40n });
  const early = await client.lookupTransfers([captured.id]);
  await client.createTransfers([release, taken]);
  await until('the third hold has expired', 10_000, async () => {
    return (await client.lookupTransfers([expired.id]))[0]!.pendingState === 'expired';
  });
  for (const { id: nothing } of [kept, voided, expired, release, { id: id() }]) {
    expect(await reverse(client, { id: nothing })).toEqual({ ok: false, status: 'nothing_moved' });
    expect(await reversalOf(client, nothing)).toBeNull();
  }
  expect(await of(payer)).toMatchObject({ debitsPosted: 40n, creditsPosted: 0n });
  // Read before it was captured, and asked for by several at once.
  const all = [early[0]!, captured, taken, captured, taken].map((one) => reverse(client, one));
  const statuses = (await Promise.all(all)).map(({ status }) => status);
  expect(statuses.toSorted()).toEqual(['created', 'exists', 'exists', 'exists', 'exists']);
  expect(await of(payer)).toMatchObject({ debitsPosted: 40n, creditsPosted: 40n });
  const reversal = await reversalOf(client, captured.id);
  expect(reversal).toMatchObject({ amount: 40n, userData128: taken.id });
  expect(await reversalOf(client, taken.id)).toEqual(reversal);
  expect(await reverse(client, reversal!)).toEqual({ ok: false, status: 'is_reversal' });
});

it('who has spent the money gives it back later, once', async () => {
  const [payer, shop] = (await openAccounts(2)) as [bigint, bigint];
  const { account: payee } = await openCurrentAccount(client, 4_713n, LEDGER);
  const paid = { id: id(), debitAccountId: payer, creditAccountId: payee, amount: 70n };
  await client.transfer({ ...paid, ledger: LEDGER, code: 1 });
  await pay(payee, shop, 70n);
  expect((await reverse(client, paid)).status).toBe('exceeds_credits');
  expect((await reverse(client, paid)).status).toBe('exceeds_credits');
  await pay(shop, payee, 500n);
  const again = await Promise.all(Array.from({ length: 4 }, () => reverse(client, paid)));
  const statuses = again.map(({ status }) => status).toSorted();
  expect(statuses).toEqual(['created', 'exists', 'exists', 'exists']);
  expect(await of(payer)).toMatchObject({ creditsPosted: 70n });
});

it('transfers of one moment, whose ids follow each other, are reversed one by one', async () => {
  const [payer, payee] = (await openAccounts(2)) as [bigint, bigint];
  const booked = { debitAccountId: payer, creditAccountId: payee, amount: 1n, ledger: LEDGER };
  const transfers = Array.from({ length: 4 }, () => ({ id: id(), ...booked, code: 1 }));
  await client.createTransfers(transfers);
  const found = await client.lookupTransfers(transfers.map((transfer) => transfer.id));
  const reversals = await Promise.all(found.map((transfer) => reverse(client, transfer)));
  expect(reversals.map(({ ok }) => ok)).toEqual([true, true, true, true]);
});

it('an exchange is reversed whole, once, and only when the customer has the other currency', async () => {
  const dollars = 840;
  await client.createLedger({ number: dollars, currency: 'USD', scale: 2 });
  const [euros, euroPool] = (await openAccounts(2)) as [bigint, bigint];
  const [own, pool] = [accountId(), accountId()];
  await client.createAccounts([
    { id: own, ledger: dollars, code: 1, flags: AccountFlag.debitsMustNotExceedCredits },
    { id: pool, ledger: dollars, code: 1 },
  ]);
  const inDollars = (from: bigint, to: bigint, amount: bigint) => {
    return {
      id: id(),
      debitAccountId: from,
      creditAccountId: to,
      amount,
      ledger: dollars,
      code: 1,
    };
  };
  const sold = { id: id(), debitAccountId: euros, creditAccountId: euroPool, amount: 100n };
  const legs = chain([{ ...sold, ledger: LEDGER, code: 1 }, inDollars(pool, own, 110n)]);
  expect(isChainDone(await client.createTransfers(legs))).toBe(true);
  const ids = legs.map((leg) => leg.id);
  expect(await reverse(client, legs[0]!)).toEqual({ ok: false, status: 'in_chain' });
  for (const wrong of [ids.slice(0, 1), ids.slice(1), ids.toReversed(), [ids[0]!, id()]])
    expect(await reverseChain(client, wrong)).toEqual({ ok: false, status: 'not_a_chain' });

  await client.transfer(inDollars(own, pool, 1n));
  expect((await reverseChain(client, ids)).status).toBe('exceeds_credits');
  expect(await of(euros)).toMatchObject({ debitsPosted: 100n, creditsPosted: 0n });

  await client.transfer(inDollars(pool, own, 1_001n));
  const results = await Promise.all([1, 2, 3].map(() => reverseChain(client, ids)));
  expect(results.map(({ status }) => status).sort()).toEqual(['created', 'exists', 'exists']);
  // The last leg looks like a single transfer, but is not returned a second time.
  expect((await reverse(client, legs[1]!)).ok).toBe(false);
  expect(await of(euros)).toMatchObject({ debitsPosted: 100n, creditsPosted: 100n });
  expect(await of(own)).toMatchObject({ debitsPosted: 111n, creditsPosted: 1_111n });
});

it('a chain over any units is reversed only with all its transfers', async () => {
  const accounts = await openAccounts(9);
  const chainFrom = async (first: number): Promise<bigint[]> => {
    const legs = chain(
      [first, first + 1, first + 2, first + 3].map((i) => ({
        ...{ id: id(), debitAccountId: accounts[i]!, creditAccountId: accounts[i + 1]! },
        ...{ amount: 5n, ledger: LEDGER, code: 1 },
      })),
    );
    expect(isChainDone(await client.createTransfers(legs))).toBe(true);
    return legs.map((leg) => leg.id);
  };
  const [one, other] = [await chainFrom(0), await chainFrom(4)];
  for (const wrong of [
    one.toSpliced(1, 1),
    [one[0]!, other[3]!],
    [one[1]!, one[0]!, ...one.slice(2)],
  ])
    expect(await reverseChain(client, wrong)).toEqual({ ok: false, status: 'not_a_chain' });
  for (const ids of [one, other]) expect((await reverseChain(client, ids)).status).toBe('created');
});

it('a daily limit holds under concurrency, through changes, voided holds and a late call', async () => {
  const limits = 9_978;
  await client.createLedger({ number: limits, currency: 'EUR-LIMIT', scale: 2 });
  const source = spreadAccountId(211n);
  await client.createAccounts([
    { id: source, ledger: limits, code: 211, flags: AccountFlag.spread },
  ]);
  const [payer, ...payees] = (await openAccounts(9)) as [bigint, ...bigint[]];
  const limit = await openDailyLimit(client, payer >> 64n, limits);
  const change = async (amount: bigint) =>
    expect((await changeDailyLimit(client, limit, { id: id(), source, amount })).ok).toBe(true);
  const paymentOf = (amount: bigint, to = payees[0]!) => {
    return {
      id: id(),
      debitAccountId: payer,
      creditAccountId: to,
      amount,
      ledger: LEDGER,
      code: 1,
    };
  };
  const pays = async (day: number, payment: NewTransfer, useId = id()) =>
    isChainDone(await payWithinLimit(client, limit, { payment, useId, day }));
  await change(100_000n);
  const first = Math.floor(Date.now() / 86_400_000) - 5;
  for (const day of [first, first + 1]) {
    const tries = Array.from({ length: 200 }, (_, i) =>
      pays(day, paymentOf(3_000n, payees[i % 8])),
    );
    expect((await Promise.all(tries)).filter(Boolean)).toHaveLength(33);
  }
  // Lowering below what was paid, and raising again, frees nothing.
  await change(-80_000n);
  expect(await pays(first + 1, paymentOf(1n))).toBe(false);
  await change(80_000n);
  expect(await pays(first + 1, paymentOf(1_001n))).toBe(false);

  const [day, hold, useId] = [first + 4, pending(paymentOf(100_000n), 600), id()];
  expect(await pays(day, hold, useId)).toBe(true);
  expect(await pays(day, paymentOf(1n))).toBe(false);
  const voids = (await client.lookupTransfers([useId, hold.id])).map((one) =>
    voidOf(one, { id: id() }),
  );
  expect(isChainDone(await client.createTransfers(chain(voids)))).toBe(true);
  expect(await pays(day, paymentOf(100_000n))).toBe(true);
  for (const late of [1, 2]) expect(await pays(day - late, paymentOf(1n))).toBe(false);
  expect(await of(payer)).toMatchObject({ debitsPosted: 298_000n, debitsPending: 0n });
});

it('an account is overdrawn down to its limit, which is taken back only as far as it is free', async () => {
  const [shop] = (await openAccounts(1)) as [bigint];
  const customer = await openCurrentAccount(client, 4_711n, LEDGER);
  expect((await pay(customer.account, shop, 1n)).status).toBe('exceeds_credits');
  const raise = id();
  expect(await changeLimit(client, customer, raise, 500n)).toBe(true);
  expect(await changeLimit(client, customer, raise, 500n)).toBe(true);
  expect((await pay(customer.account, shop, 300n)).status).toBe('created');
  expect(await balanceOf(client, customer)).toEqual({ balance: -300n, available: 200n });
  expect((await pay(customer.account, shop, 201n)).status).toBe('exceeds_credits');
  expect(await changeLimit(client, customer, id(), -201n)).toBe(false);
  expect(await changeLimit(client, customer, id(), -200n)).toBe(true);
  expect(await balanceOf(client, customer)).toEqual({ balance: -300n, available: 0n });
  await pay(shop, customer.account, 900n);
  expect(await balanceOf(client, customer)).toEqual({ balance: 600n, available: 900n });
  // The customer's own money is not taken for a limit that was never granted.
  expect(await changeLimit(client, customer, id(), -301n)).toBe(false);
  expect(await changeLimit(client, customer, id(), -300n)).toBe(true);
  expect(await balanceOf(client, customer)).toEqual({ balance: 600n, available: 600n });
  await expect(openCurrentAccount(client, 4_711n, 0)).rejects.toThrow('ledger_must_not_be_zero');
});

it('directed money reaches its payees alone, and what they do not take returns by itself', async () => {
  const [payer, school, clinic, casino] = await openAccounts(4);
  const payees = [
    { id: id(), account: school!, amount: 600n },
    { id: id(), account: clinic!, amount: 400n },
  ];
  const purpose = { from: payer!, ledger: LEDGER, payees, seconds: 2 };
  await direct(client, purpose);
  const [forSchool] = (await direct(client, purpose)) as [Awaited<ReturnType<typeof direct>>[0]];
  expect(await of(payer!)).toMatchObject({ debitsPending: 1_000n });
  const elsewhere = { ...forSchool, creditAccountId: casino! };
  expect((await payOut(client, elsewhere, id(), 600n)).ok).toBe(false);
  expect((await payOut(client, forSchool, id(), 601n)).ok).toBe(false);
  const payOutId = id();
  expect((await payOut(client, forSchool, payOutId, 450n)).status).toBe('created');
  expect((await payOut(client, forSchool, payOutId, 450n)).status).toBe('exists');
  expect((await payOut(client, forSchool, id(), 150n)).ok).toBe(false);
  expect(await of(payer!)).toMatchObject({ debitsPending: 400n, debitsPosted: 450n });
  await until('the grant has expired', 10_000, async () => {
    return (await of(payer!)).debitsPending === 0n;
  });
  expect(await of(clinic!)).toMatchObject({ creditsPosted: 0n });
  expect(await of(school!)).toMatchObject({ creditsPosted: 450n });
  await expect(direct(client, { ...purpose, seconds: 0 })).rejects.toThrow(
    'seconds: 0, at least 1',
  );
});

it('directed money is granted only as far as it is covered', async () => {
  const [school, clinic] = (await openAccounts(2)) as [bigint, bigint];
  const payer = await openCurrentAccount(client, 4_714n, LEDGER);
  await changeLimit(client, payer, id(), 100n);
  const payees = [school, clinic].map((account) => ({ id: id(), account, amount: 60n }));
  const purpose = { from: payer.account, ledger: LEDGER, payees, seconds: 60 };
  expect(await direct(client, purpose)).toMatchObject([{ creditAccountId: school }]);
});

it('a loan is paid out with its fee taken, or not at all, over whatever units', async () => {
  const feeAccount = spreadAccountId(500n);
  const fees = { id: feeAccount, ledger: LEDGER, code: 1, flags: AccountFlag.spread };
  await client.createAccounts([fees]);
  const loans = Array.from({ length: 8 }, () => ({
    loanAccount: accountId(),
    currentAccount: accountId(),
    feeAccount,
    amount: 10_000n,
    fee: 150n,
    ledger: LEDGER,
    ids: [id(), id()] as const,
  }));
  const flags = AccountFlag.debitsMustNotExceedCredits;
  await client.createAccounts(
    loans.flatMap(({ loanAccount, currentAccount }) => [
      { id: loanAccount, ledger: LEDGER, code: 1 },
      { id: currentAccount, ledger: LEDGER, code: 1, flags },
    ]),
  );
  expect(await Promise.all(loans.map((loan) => disburse(client, loan)))).toEqual(
    loans.map(() => true),
  );
  expect(await disburse(client, loans[0]!)).toBe(true);
  expect(await of(feeAccount)).toMatchObject({ creditsPosted: 1_200n });
  const tooDear = { ...loans[1]!, fee: 30_000n, ids: [id(), id()] as const };
  expect(await disburse(client, tooDear)).toBe(false);
  await pay(feeAccount, tooDear.currentAccount, 50_000n);
  expect(await disburse(client, tooDear)).toBe(false);
  await pay(tooDear.currentAccount, feeAccount, 50_000n);
  for (const { loanAccount, currentAccount } of loans) {
    expect(await of(loanAccount)).toMatchObject({ debitsPosted: 10_000n });
    const { debitsPosted, creditsPosted } = await of(currentAccount);
    expect(creditsPosted - debitsPosted).toBe(9_850n);
  }
});

it('two institutions in different ledgers share a loan, exact to the minor unit, once', async () => {
  expect(split(100n, [1n, 1n, 1n])).toEqual([34n, 33n, 33n]);
  expect(split(1n, [20n, 80n])).toEqual([0n, 1n]);
  expect(() => split(-1n, [1n, 1n])).toThrow("-1 can't be split into 1 : 1");
  expect(() => split(1n, [3n, -1n])).toThrow("can't be split");
  expect(() => split(1n, [0n])).toThrow("can't be split");
  const open = async (ledger: number, flags = 0) => {
    const account = accountId();
    await client.createAccounts([{ id: account, ledger, code: 1, flags }]);
    return account;
  };
  const lenderIn = async (ledger: number, share: bigint) => ({
    ledger,
    share,
    principalAccount: await open(ledger, AccountFlag.creditsMustNotExceedDebits),
    incomeAccount: await open(ledger),
  });
  const other = 7_002;
  await client.createLedger({ number: other, currency: 'partner-EUR', scale: 2 });
  const settlement = { inBorrowersLedger: await open(LEDGER), inOwnLedger: await open(other) };
  const [lead, partner] = [await lenderIn(LEDGER, 1n), await lenderIn(other, 2n)];
  const currentAccount = await open(LEDGER, AccountFlag.debitsMustNotExceedCredits);
  const loan = { ledger: LEDGER, currentAccount, lenders: [lead, { ...partner, settlement }] };
  const balances = async () => {
    const accounts = await client.lookupAccounts([
      currentAccount,
      ...[lead, partner].flatMap((one) => [one.principalAccount, one.incomeAccount]),
      ...Object.values(settlement),
    ]);
    return accounts.map(({ debitsPosted, creditsPosted }) => Number(debitsPosted - creditsPosted));
  };

  const payout = payoutOf(loan, 10_000n);
  await askAndCrash((doomed) => book(doomed, payout));
  expect([await book(client, payout), await book(client, payout)]).toEqual([true, true]);
  const paidOut = [-10_000, 3_333, 0, 6_667, 0, 6_667, -6_667];
  expect(await balances()).toEqual(paidOut);

  // The last transfer fails in the partner's ledger, and then one in the borrower's.
  const lost = { ...partner, settlement: { ...settlement, inOwnLedger: accountId() } };
  expect(await book(client, payoutOf({ ...loan, lenders: [lead, lost] }, 300n))).toBe(false);
  const uncovered = await repaymentOf(client, loan, { principal: 10_000n, interest: 1n });
  expect(await book(client, uncovered)).toBe(false);
  expect(await balances()).toEqual(paidOut);

  // By the shares alone, the partner would get 1,333 five times, and be left with 2.
  await pay(await open(LEDGER), currentAccount, 500n);
  for (let month = 0; month < 5; month += 1) {
    const repayment = await repaymentOf(client, loan, { principal: 2_000n, interest: 100n });
    expect([await book(client, repayment), await book(client, repayment)]).toEqual([true, true]);
  }
  expect(await balances()).toEqual([0, 0, -165, 0, -335, -335, 335]);
  await expect(repaymentOf(client, loan, { principal: 1n, interest: 0n })).rejects.toThrow(
    '1 is more than the 0 owed',
  );
});

it('a waterfall pays claims in their order as far as the money goes, once', async () => {
  const [bank, payer, fees, interest, principal] = await openAccounts(5);
  await pay(bank!, payer!, 100n);
  const claims = [fees!, interest!, principal!].map((account) => ({
    id: id(),
    account,
    amount: 70n,
  }));
  const toNobody = [...claims, { account: accountId(), amount: 1n }].map((claim) => ({
    ...claim,
    id: id(),
  }));
  expect(await payInOrder(client, payer!, toNobody, LEDGER)).toBeNull();
  expect(await payInOrder(client, payer!, claims, LEDGER)).toEqual([70n, 30n, 0n]);
  await pay(bank!, payer!, 100n);
  expect(await payInOrder(client, payer!, claims, LEDGER)).toEqual([70n, 30n, 0n]);
  expect(await of(payer!)).toMatchObject({ debitsPosted: 100n });
});

it('an account is closed empty while payments arrive, and is opened again', async () => {
  const [payer, account, successor] = (await openAccounts(3)) as [bigint, bigint, bigint];
  await pay(payer, account, 100n);
  const closing = { account, successor, ledger: LEDGER, ids: [id(), id()] as const };
  const arriving = Promise.all(Array.from({ length: 20 }, () => pay(payer, account, 1n)));
  expect(await sweepAndClose(client, closing)).toBe(true);
  expect(await sweepAndClose(client, closing)).toBe(true);
  const total = 100n + BigInt((await arriving).filter(({ ok }) => ok).length);
  expect(await of(account)).toMatchObject({ debitsPosted: total, creditsPosted: total });
  expect(await of(successor)).toMatchObject({ creditsPosted: total });
  expect((await pay(payer, account, 1n)).status).toBe('credit_account_already_closed');
  expect((await reopen(client, closing, id())).ok).toBe(true);
  expect((await pay(payer, account, 1n)).ok).toBe(true);
});

it('what a process has asked before it ended, another one asks again, and nothing is moved twice', async () => {
  const [card, shop, loanAccount, currentAccount, feeAccount] = await openAccounts(5);
  const order = { debitAccountId: card!, creditAccountId: shop!, amount: 500n, ledger: LEDGER };
  const kept = { id: id(), ...order, code: 7 };
  await askAndCrash((doomed) => authorise(doomed, kept, 3_600));
  const hold = await authorise(client, kept, 3_600);
  const captureId = id();
  await askAndCrash((doomed) => capture(doomed, hold, captureId, 420n));
  expect((await capture(client, hold, captureId, 420n)).ok).toBe(true);
  await askAndCrash((doomed) => reverse(doomed, hold));
  expect((await reverse(client, hold)).ok).toBe(true);
  expect(await of(card!)).toMatchObject({
    debitsPending: 0n,
    debitsPosted: 420n,
    creditsPosted: 420n,
  });

  const loan = {
    loanAccount: loanAccount!,
    currentAccount: currentAccount!,
    feeAccount: feeAccount!,
    amount: 1_000n,
    fee: 10n,
    ledger: LEDGER,
    ids: [id(), id()] as const,
  };
  await askAndCrash((doomed) => disburse(doomed, loan));
  expect(await disburse(client, loan)).toBe(true);
  const accounts = { principalAccount: loanAccount!, incomeAccount: feeAccount! };
  const shared = { ...loan, lenders: [{ ...accounts, ledger: LEDGER, share: 1n }] };
  const repayment = await repaymentOf(client, shared, { principal: 400n, interest: 0n });
  await askAndCrash((doomed) => book(doomed, repayment));
  expect(await book(client, repayment)).toBe(true);
  expect(await of(currentAccount!)).toMatchObject({ creditsPosted: 1_000n, debitsPosted: 410n });
});

it('what was reserved is taken with its fee in one chain, over whatever units, its accounts named or not', async () => {
  const [card, shop, scheme] = (await openAccounts(3)) as [bigint, bigint, bigint];
  const order = { debitAccountId: card, creditAccountId: shop, amount: 500n, ledger: LEDGER };
  for (const names of [{}, { debitAccountId: 0n, creditAccountId: 0n }]) {
    const hold = await authorise(client, { id: id(), ...order, code: 7 }, 3_600);
    const taken = { ...post(hold, { id: id(), amount: 420n }), ...names };
    const fee = { id: id(), debitAccountId: shop, creditAccountId: scheme, amount: 4n };
    const events = chain([taken, { ...fee, ledger: LEDGER, code: 8 }]);
    expect(isChainDone(await client.createTransfers(events))).toBe(true);
    expect(isChainDone(await client.createTransfers(events))).toBe(true);
  }
  expect(await of(card)).toMatchObject({ debitsPending: 0n, debitsPosted: 840n });
  expect(await of(shop)).toMatchObject({ debitsPosted: 8n, creditsPosted: 840n });
});
