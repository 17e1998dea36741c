import { afterAll, describe, expect, it, vi } from 'vitest';
import {
  BorrowerCode,
  borrowerAccountId,
  NameCode,
  OwnCode,
  ownAccountId,
} from '../bank/basics/chart.ts';
import { DAY_MS } from '../bank/basics/dates.ts';
import { ATTEMPTS_MAX, derivedId } from '../bank/basics/derived-id.ts';
import {
  closedEntry,
  timeZoneEntries,
  transferOf,
  workedEntry,
} from '../bank/control-records/entries.ts';
import {
  checkDay,
  claimName,
  closeDay,
  correct,
  dayOfOrder,
  draw,
  firstUnworkedDay,
  formatDay,
  Institution,
  Loan,
  openInstitution,
  openLoan,
  parseCharter,
  repay,
  resolveNames,
  workDays,
} from '../bank/index.ts';
import { grantOf, loanAccounts } from '../bank/loans/open.ts';
import { claimId, nameKey } from '../bank/names/claims.ts';
import {
  AccountFlag,
  ArchivedError,
  ClientError,
  EvenkeelClient,
  id,
  pending,
  TransferFlag,
  voidOf,
} from '../client/index.ts';
import { closeDays } from '../cmd/bank/day-close.ts';
import { institutionsOf, runJobs } from '../cmd/bank/institutions.ts';
import { exitWith } from '../cmd/exit-with.ts';
import { accountIdOf, parseAccount } from '../cmd/ledger/account-arg.ts';
import { Bank } from '../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../proto/evenkeel/v1/cluster_pb.ts';
import { GuardedCluster } from '../server/api/access/testing/cluster.ts';
import { issueClient } from '../server/system/tls/issue.ts';
import { chargesOf, FIRST, newBank, refusal, TERMS } from './bank-setup.ts';

const EUR = 978;
const cluster = await GuardedCluster.start(1);
const clients: EvenkeelClient[] = [];
afterAll(async () => {
  for (const client of clients) client.close();
  await cluster.remove();
});

type Role = Parameters<typeof cluster.grant>[1];

async function clientOf(name: string, roles: Role[], limits = {}) {
  for (const role of roles) await cluster.grant(`cert:${name}`, role, limits);
  const pair = cluster.pki.writePair(name, issueClient(cluster.pki.ca, name));
  const tls = { ...pair, caFile: cluster.pki.caFile };
  clients.push(new EvenkeelClient({ addresses: cluster.addresses, tls }));
  return clients.at(-1)!;
}

const operator = await clientOf('operator', ['operator', 'reader', 'writer']);
const cards = await clientOf('cards', ['writer'], { ledgers: [EUR] });
const pairs = await Promise.all(
  [1, 2].map(async (unit) => {
    const party = await cards.partyIn(unit);
    const [debitAccountId, creditAccountId] = [(party << 64n) | 1n, (party << 64n) | 2n];
    const flags = AccountFlag.debitsMustNotExceedCredits;
    await cards.createAccounts(
      [debitAccountId, creditAccountId].map((id) => ({ id, ledger: EUR, code: 1, flags })),
    );
    return { debitAccountId, creditAccountId, ledger: EUR, code: 1 };
  }),
);

/**
 * As the card service, books the first id derived from `name` in all units, or makes more of its
 * derived ids fail than the bank ever tries.
 */
async function spoil(how: 'takes' | 'burns', name: string, day = FIRST) {
  const [length, amount, status] =
    how === 'takes' ? [1, 0n, 'created'] : [2 * ATTEMPTS_MAX, 1n, 'exceeds_credits'];
  for (const pair of pairs) {
    const transfers = Array.from({ length }, (_, i) => ({
      ...pair,
      id: derivedId(day, name, i),
      amount,
    }));
    expect(await cards.createTransfers(transfers)).toMatchObject(Array(length).fill({ status }));
  }
}

async function takeAccount(id: bigint, flags = 0) {
  const results = await cards.createAccounts([
    { id, ledger: EUR, code: BorrowerCode.principal, flags },
  ]);
  expect(results).toMatchObject([{ status: 'created' }]);
}

/** Gives the institution as a caller sees it who is reader and writer of its ledger alone. */
async function asOwn({ ledger }: Institution) {
  const limits = { ledgers: [ledger.number] };
  return Institution.load(
    await clientOf(`own-${ledger.number}`, ['reader', 'writer'], limits),
    ledger,
  );
}

const PRICING = { product: 1, margin: 0, dueDate: 2, limit: 5_000_00n };
const close = (institution: Institution, day: number) =>
  closeDay([institution], { day: FIRST + day, withMissed: false, nowMs: Date.now() });
let ledgers = 7_000;

describe('a writer of another ledger', () => {
  it.each(['takes', 'burns'] as const)(
    'that %s ids blocks nothing, and nothing is booked twice',
    async (how) => {
      const ledger = ++ledgers;
      for (const name of ['the opening', 'terms after 0', 'the opening after 1'])
        await spoil(how, `${name} of ledger ${ledger}`, 0);
      const { institution: seenWhole } = await newBank(operator, ledger);
      const institution = await asOwn(seenWhole);
      const [principal, undrawn] = [BorrowerCode.principal, BorrowerCode.undrawn].map((code) =>
        borrowerAccountId(ledger, 8n, code),
      );
      for (const name of [
        `the close of ledger ${ledger}`,
        `the work of ledger ${ledger}`,
        `the total of product 1 of ledger ${ledger}`,
        `the limit of account ${undrawn}`,
        `turn 0 of account ${undrawn}`,
        `the charge of account ${principal}`,
      ])
        await spoil(how, name);

      const both = [institution, seenWhole];
      const opened = await Promise.all(both.map((one) => openLoan(one, { ...PRICING, party: 8n })));
      expect(await refusal(openLoan(institution, { ...PRICING, party: 8n, limit: 1n }))).toBe(
        'loan_differs',
      );
      const { loan } = opened[0]!;
      await draw(loan, { id: id(), amount: 1_000_00n });
      const closed = (await Promise.all(both.map((one) => close(one, 0)))).flat();
      expect([opened, closed].map((all) => all.filter(({ isNew }) => isNew).length)).toEqual([
        1, 1,
      ]);
      await Promise.all(both.map((one) => Array.fromAsync(workDays(one))));
      expect(await repay(loan, { id: id(), amount: 11_00n })).toMatchObject({ interest: 1_00n });
      expect([await chargesOf(loan), (await loan.balances()).undrawn]).toEqual([
        [1_00n],
        4_010_00n,
      ]);
      await close(institution, 1);
      expect((await checkDay(institution, FIRST + 1)).wrong).toEqual([]);
    },
  );

  it.each(['principal', 'undrawn'] as const)(
    "that has a borrower's id for %s leaves her a loan",
    async (name) => {
      const { institution: seenWhole, close, work, wrong } = await newBank(operator, ++ledgers);
      await takeAccount(borrowerAccountId(ledgers, 8n, BorrowerCode[name]));
      expect(await refusal(Loan.load(seenWhole, 8n))).toBe('loan_unknown');
      const both = [await asOwn(seenWhole), seenWhole];
      const opened = await Promise.all(both.map((one) => openLoan(one, { ...PRICING, party: 8n })));
      expect(opened.filter(({ isNew }) => isNew)).toHaveLength(1);
      const loan = await Loan.load(both[0]!, 8n);
      await draw(loan, { id: id(), amount: 1_000_00n });
      await close(0);
      await correct(loan, { id: id(), kind: 'draw', amount: 1_000_00n, day: FIRST });
      await close(1);
      expect((await work()).map(({ totals }) => totals[0]!.amount)).toEqual([1_00n, 3_00n]);
      await close(2);
      expect(await wrong()).toEqual([]);
    },
  );

  it("that has the id of an institution's internal account leaves it one control account", async () => {
    const ledger = ++ledgers;
    await takeAccount(ownAccountId(ledger, OwnCode.cash), AccountFlag.spread);
    const banks = await Promise.all([1, 2, 3].map(() => newBank(operator, ledger)));
    expect(new Set(banks.map(({ institution }) => institution.own('cash'))).size).toBe(1);
    const { file, lend, close } = banks[0]!;
    expect(await openInstitution(operator, parseCharter(file))).toMatchObject({
      isNew: false,
      addedTerms: 0,
    });
    const loan = await lend(1_000_00n);
    await close(0);
    expect(await repay(loan, { id: id(), amount: 2_00n, paysIn: true })).toMatchObject({
      interest: 1_00n,
    });
  });

  it("that has an order's id in another unit does not hide the order's day", async () => {
    const institution = await asOwn((await newBank(operator, ++ledgers)).institution);
    for (const unit of [1, 2]) {
      const { loan } = await openLoan(institution, {
        ...PRICING,
        party: await cards.partyIn(unit),
      });
      const order = { id: id(), amount: 1n };
      await cards.transfer({ ...pairs[2 - unit]!, id: order.id, amount: 0n });
      await draw(loan, order);
      expect(await dayOfOrder(loan, order.id)).toBe(FIRST);
    }
  });
});

describe('a loan that is opened again', () => {
  it('keeps a limit that an earlier release granted after many failed ids', async () => {
    const { institution } = await newBank(operator, ++ledgers);
    const loan = new Loan(institution, 8n, { ...PRICING, firstDay: FIRST });
    const { once, granting } = grantOf(loan, PRICING.limit);
    await spoil('burns', once.name);
    await operator.createAccounts(loanAccounts(loan));
    await operator.transfer({ ...granting, id: derivedId(FIRST, once.name, 2 * ATTEMPTS_MAX) });
    expect((await openLoan(institution, { ...PRICING, party: 8n })).isNew).toBe(false);
    expect((await loan.balances()).undrawn).toBe(PRICING.limit);
  });

  it('keeps the spare ids that it got when its writer was denied for a moment', async () => {
    const { institution } = await newBank(operator, ++ledgers);
    const denied = new ClientError('permission_denied', 'the grant has yet to reach this server');
    const denying = vi.spyOn(operator, 'createAccounts').mockRejectedValueOnce(denied);
    const { loan } = await openLoan(institution, { ...PRICING, party: 8n });
    denying.mockRestore();
    const again = await openLoan(institution, { ...PRICING, party: 8n });
    expect([again.isNew, again.loan.account('current')]).toEqual([false, loan.account('current')]);
  });
});

it('a closed account makes one id fail, however often its charge is tried', async () => {
  const { institution, lend, close } = await newBank(operator, ++ledgers);
  const loan = await lend(1_000_00n);
  const closing = pending(
    loan.transfer(77, loan.account('interestDue'), institution.own('cash'), 0n),
  );
  await operator.transfer({ ...closing, flags: closing.flags! | TransferFlag.closingDebit });
  await close(0);
  for (const _ of [1, 2, 3])
    expect(await refusal(repay(loan, { id: id(), amount: 1_00n }))).toBe('refused');
  await operator.transfer(voidOf(closing, { id: id() }));
  await repay(loan, { id: id(), amount: 1_00n });
  const second = derivedId(FIRST, `the charge of account ${loan.account('principal')}`, 1);
  expect(await operator.lookupTransfers([second])).toMatchObject([{ amount: 1_00n }]);
});

it("a close whose id is on another of the institution's control records ends after one seal", async () => {
  const { institution, close } = await newBank(operator, ++ledgers);
  await institution.controlRecords.enter(FIRST, 'the close', [
    { code: 77, page: FIRST, userData32: 0, userData128: 0n },
  ]);
  const sealing = vi.spyOn(operator, 'trialBalance');
  expect([await refusal(close(0)), sealing.mock.calls.length]).toEqual(['refused', 1]);
  sealing.mockRestore();
});

describe('rights for one ledger', () => {
  it('let a reader find its institution and check its days', async () => {
    const { lend, close } = await newBank(operator, ++ledgers);
    await lend(1_000_00n);
    await close(0);
    const reader = await clientOf('reader', ['reader'], { ledgers: [ledgers] });
    const found = await institutionsOf(reader, { all: true } as never);
    expect(found.map(({ ledger }) => ledger.number)).toEqual([ledgers]);
    expect(await checkDay(found[0]!, FIRST)).toMatchObject({ loans: 1, wrong: [] });
  });

  it('show no other ledger in a trial balance, and none to a caller that is limited further', async () => {
    const { client } = await asOwn((await newBank(operator, ++ledgers)).institution);
    const { epoch, ledgers: shown } = await client.trialBalance();
    expect(shown.map(({ ledger }) => ledger)).toEqual([ledgers]);
    const codes = [{ first: 1, last: 9_999 }];
    const someCodes = await clientOf('some-codes', ['reader', 'writer'], {
      ledgers: [ledgers],
      codes,
    });
    const asked = [
      client.trialBalance(epoch, { ledger: EUR }),
      cards.trialBalance(),
      someCodes.trialBalance(epoch, { ledger: ledgers }),
    ];
    expect(await Promise.all(asked.map(refusal))).toEqual(Array(3).fill('permission_denied'));
  });

  it('give one new epoch a second', async () => {
    await asOwn((await newBank(operator, ++ledgers)).institution);
    const user = await cluster.as(`cert:own-${ledgers}`);
    await user.call(Cluster.method.listLedgers, {});
    const stopped = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
    const ask = () => user.call(Cluster.method.getTrialBalance, {}).then(() => 'done', String);
    const [first, second] = [ask(), ask()];
    const refused = await second;
    stopped.mockRestore();
    expect([await first, refused]).toEqual(['done', expect.stringContaining('a second')]);
  });
});

describe('a runner of several institutions', () => {
  /** Runs `day close`, and gives what it has printed as errors. */
  async function runOn(
    client: EvenkeelClient,
    numbers: readonly number[],
    { day, institution }: { day?: number; institution?: string[] } = {},
  ) {
    const all = await client.ledgers();
    const listed = vi
      .spyOn(client, 'ledgers')
      .mockResolvedValue(all.filter(({ number }) => numbers.includes(number)));
    const errors = vi.spyOn(console, 'error').mockImplementation(() => {});
    const lines = vi.spyOn(console, 'log').mockImplementation(() => {});
    try {
      const flags = { all: institution === undefined, institution, withMissed: true } as never;
      const found = await institutionsOf(client, flags);
      await closeDays(found, day, flags);
      await runJobs(found, flags, async (one) => {
        await Array.fromAsync(workDays(one));
      }).catch(exitWith);
      expect(process.exitCode).toBe(1);
      return errors.mock.calls.join('\n');
    } finally {
      for (const spy of [listed, errors, lines]) spy.mockRestore();
      process.exitCode = undefined;
    }
  }

  const first = Math.floor(Date.now() / DAY_MS) - 3;
  const from = formatDay(first);
  const recent = () =>
    newBank(operator, ++ledgers, { firstDay: from, timeZone: 'UTC', terms: [{ ...TERMS, from }] });
  const isDone = async (one: Institution) => (await firstUnworkedDay(one)) >= first + 3;

  it.each([
    ['a zone that does not exist', 'x', timeZoneEntries('Nowhere')],
    ["another entry under a close's id", 'the close', [{ ...workedEntry(first), code: 77 }]],
    ['a close without a cut', 'x', [closedEntry(first, first, 1)]],
    [
      'closes that name each other',
      'x',
      [closedEntry(first, first + 1, 1), closedEntry(first + 1, first, 1)],
    ],
  ])('serves the others if one has %s', async (_, name, entries) => {
    const [bad, good] = [(await recent()).institution, (await recent()).institution];
    await bad.controlRecords.enter(first, name, entries);
    expect(await runOn(operator, [ledgers - 1, ledgers])).toContain(bad.ledger.currency);
    expect(await isDone(good)).toBe(true);
  });

  it('serves the others if a named date is refused for one', async () => {
    const [bad, good] = [
      (await newBank(operator, ++ledgers)).institution,
      (await recent()).institution,
    ];
    await bad.controlRecords.enter(first, 'x', timeZoneEntries('Nowhere'));
    const errors = await runOn(operator, [ledgers - 1, ledgers], { day: first + 2 });
    expect([errors.includes(bad.ledger.currency), await isDone(good)]).toEqual([true, true]);
  });

  it('serves the others if one that is named is no institution', async () => {
    const { institution: good } = await recent();
    const institution = ['USD-2', good.ledger.currency];
    await operator.createLedger({ number: 30_002, currency: 'USD-2', scale: 2 });
    const errors = await runOn(operator, [30_002, ledgers], { institution });
    expect([errors.includes('USD-2'), await isDone(good)]).toEqual([true, true]);
  });

  it("serves the others if one's control records are archived", async () => {
    const [bad, good] = [(await recent()).institution, (await recent()).institution];
    const query = operator.queryTransfers.bind(operator);
    const reading = vi.spyOn(operator, 'queryTransfers').mockImplementation((asked) => {
      if (asked?.ledger === bad.ledger.number) throw new ArchivedError('gone', 1n);
      return query(asked);
    });
    const errors = await runOn(operator, [ledgers - 1, ledgers]).finally(() =>
      reading.mockRestore(),
    );
    expect([errors.includes(bad.ledger.currency), await isDone(good)]).toEqual([true, true]);
  });

  it('lists the others through the service Bank if one has a zone that does not exist', async () => {
    const [bad] = [(await recent()).institution, await recent()];
    await bad.controlRecords.enter(first, 'x', timeZoneEntries('Nowhere'));
    await cluster.grant('cert:lister', 'reader');
    const user = await cluster.as('cert:lister');
    const page = await user.call(Bank.method.listInstitutions, { pageToken: `${ledgers - 1}` });
    expect(page.institutions.map(({ ledger }) => ledger)).toEqual([ledgers]);
    expect(page.unreadableLedgers).toEqual([ledgers - 1]);
    const { message } = await user.call(Bank.method.getInstitution, { ledger: ledgers - 1 });
    expect(message).toContain('unknown time zone "Nowhere"');

    const named: number[] = [];
    let pageToken = '';
    do {
      const one = await user.call(Bank.method.listInstitutions, { limit: 1, pageToken });
      named.push(...one.unreadableLedgers);
      pageToken = one.nextPageToken;
    } while (pageToken !== '');
    expect(named.filter((ledger) => ledger === ledgers - 1)).toHaveLength(1);
  });

  it("serves them if a writer of a currency's ledger has booked control records there", async () => {
    const { institution } = await recent();
    const controlRecords = ownAccountId(EUR, OwnCode.diary);
    const ids = [controlRecords, ownAccountId(EUR, OwnCode.diaryContra)];
    await cards.createAccounts(
      ids.map((id) => ({ id, ledger: EUR, code: 1, flags: AccountFlag.spread })),
    );
    await cards.transfer(transferOf(EUR, controlRecords, workedEntry(0), id()));
    const [eur, { units }] = [
      { number: EUR, currency: 'EUR', scale: 2 },
      await operator.topology(),
    ];
    expect(await Institution.find(operator, eur, units)).toBeNull();
    await cards.transfer(
      transferOf(EUR, controlRecords, workedEntry(0), derivedId(0, 'the work', 0)),
    );
    expect(await runOn(operator, [EUR, ledgers])).toContain('EUR has control records');
    expect(await isDone(institution)).toBe(true);
  });

  it('serves its own if it may only read another', async () => {
    const [other, own] = [(await recent()).institution, (await recent()).institution];
    await cluster.grant(`cert:own-${ledgers}`, 'reader', { ledgers: [other.ledger.number] });
    const errors = await runOn((await asOwn(own)).client, [ledgers - 1, ledgers]);
    expect([errors.includes(other.ledger.currency), await isDone(own)]).toEqual([true, true]);
  });
});

it('finds a name only in the ledgers that the caller may read', async () => {
  const name = 'SHARED';
  const ledger = 30_001;
  await operator.createLedger({ number: ledger, currency: 'named', scale: 2 });
  const own = await clientOf('named', ['reader', 'writer'], { ledgers: [ledger] });
  await own.createAccounts([{ id: 30_001n, ledger, code: 1 }]);
  const other = pairs[0]!.debitAccountId;
  await claimName(operator, { name, accountId: other });
  // A writer of another ledger has the id that the claim would get.
  const spread = (code: number) => ownAccountId(EUR, code);
  const taking = {
    debitAccountId: spread(NameCode.names),
    creditAccountId: spread(NameCode.namesContra),
  };
  await cards.transfer({
    ...taking,
    id: claimId(ledger, nameKey(name)),
    amount: 0n,
    ledger: EUR,
    code: 1,
  });
  expect(await refusal(claimName(own, { name, accountId: other }))).toBe('account_unknown');
  expect(await claimName(own, { name, accountId: 30_001n })).toMatchObject({ isNew: true });
  expect(await resolveNames(own, [name])).toEqual([[{ name, ledger, accountId: 30_001n }]]);
  expect((await resolveNames(operator, [name]))[0]).toHaveLength(2);
  expect(await accountIdOf(cards, parseAccount('debit', '123456'), EUR)).toBe(123_456n);
});
