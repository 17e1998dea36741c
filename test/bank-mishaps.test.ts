import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { derivedId } from '../bank/basics/derived-id.ts';
import { closedEntry, cutEntry, termsEntry } from '../bank/control-records/entries.ts';
import {
  chargeFee,
  correct,
  draw,
  firstUnworkedDay,
  Institution,
  Loan,
  openInstitution,
  openLoan,
  parseCharter,
  repay,
  standingOf,
  TransferCode,
  writeOff,
} from '../bank/index.ts';
import { chargeThrough } from '../bank/loans/charge.ts';
import { feeOf } from '../bank/loans/draw.ts';
import { unchargedOf } from '../bank/loans/uncharged.ts';
import { nextVersion } from '../bank/loans/version.ts';
import { ClientError, id, type NewTransfer, pending, TransferFlag } from '../client/index.ts';
import { chargesOf, FIRST, refusal, startBanks } from './bank-setup.ts';

const { client, newBank } = await startBanks();

/** Books a transfer that is none of the bank's. */
async function book(...transfers: NewTransfer[]): Promise<void> {
  for (const one of transfers) expect((await client.transfer(one)).status).toBe('created');
}

function closing(loan: Loan) {
  const transfer = loan.transfer(77, loan.account('interestDue'), loan.account('current'), 0n);
  return pending({ ...transfer, flags: TransferFlag.closingDebit });
}

describe('an order that is sent again', () => {
  it.each(['repay', 'correct'] as const)(
    'is recognized by %s, though it has left no debt',
    async (by) => {
      const loan = await (await newBank()).lend(1_000_00n);
      const send = (order: { id: bigint; amount: bigint }) =>
        by === 'repay'
          ? repay(loan, { ...order, paysIn: true })
          : correct(loan, { ...order, paysIn: true, kind: 'repayment', day: FIRST });
      const [all, spare] = [id(), id()].map((one) => ({ id: one, amount: 1_000_00n }));
      for (const order of [all, all, spare]) await send(order!);
      await draw(loan, { id: id(), amount: 1_00n });
      await send(spare!);
      expect(await loan.balances()).toMatchObject({ principal: 1_00n, current: 2_001_00n });
    },
  );

  it('is recognized though a borrower in another unit has used its id', async () => {
    const { lend } = await newBank();
    const loans = [await lend(1_000_00n, 1), await lend(1_000_00n, 2)];
    const order = { id: id(), amount: 1_000_00n };
    for (const loan of loans) await repay(loan, order);
    for (const loan of loans) {
      await chargeFee(loan, { id: id(), amount: 5_00n });
      expect(await repay(loan, order)).toEqual({ fees: 0n, interest: 0n, principal: 1_000_00n });
    }
  });
});

describe('what happens at the same time', () => {
  it('leaves the rest of the days to a runner whose first day another has charged', async () => {
    const { institution, close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    await close(4);
    const present = await institution.present();
    const [uncharged] = await unchargedOf([loan], present.today);
    for (const last of [1, 4]) await chargeThrough(uncharged!, FIRST + last, present);
    expect(await chargesOf(loan)).toEqual([2_00n, 3_00n]);
  });

  it('refuses no repayment, and pays the interest once', async () => {
    const { close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    await close(0);
    await Promise.all([1, 2, 3, 4].map(() => repay(loan, { id: id(), amount: 100_00n })));
    expect(await loan.balances()).toMatchObject({ interest: 0n, principal: 601_00n });
  });

  it.each([
    ['repayment', 'correction'],
    ['correction', 'repayment'],
    ['correction', 'correction'],
  ] as const)(
    'makes a %s anew if a %s comes between its reads and its chain',
    async (slow, fast) => {
      const { close, lend } = await newBank();
      const [inTurn, raced] = [await lend(4_000_00n), await lend(4_000_00n)];
      await close(19);
      for (const loan of [inTurn, raced]) await repay(loan, { id: id(), amount: 90_00n });
      await close(28);
      const send = (loan: Loan, what: string) =>
        what === 'repayment'
          ? repay(loan, { id: id(), amount: 400_00n })
          : correct(loan, {
              id: id(),
              kind: 'repayment',
              amount: 1_900_00n,
              day: FIRST + 1,
              paysIn: true,
            });
      for (const what of [fast, slow]) await send(inTurn, what);
      const holding = vi.spyOn(client, 'createTransfers').mockImplementationOnce(async (chain) => {
        await send(raced, fast);
        return client.createTransfers(chain);
      });
      await send(raced, slow);
      holding.mockRestore();
      expect(await raced.balances()).toEqual(await inTurn.balances());
    },
  );

  it('gives terms that came after the close of their day to the next one', async () => {
    const { institution, close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    await close(1);
    const [terms] = (await institution.present()).terms;
    const doubled = termsEntry({ ...terms!, from: FIRST + 1, rate: 2 * terms!.rate });
    await institution.controlRecords.enter(0, 'terms after 1', [doubled]);
    await close(2);
    expect((await repay(loan, { id: id(), amount: 9_00n })).interest).toBe(4_00n);
  });

  it('counts a correction between the cuts of two units by its own unit', async () => {
    const { institution, close, lend, work, wrong } = await newBank();
    const loan = await lend(1_000_00n, 1);
    await close(0);
    const early = await client.trialBalance();
    await correct(loan, { id: id(), kind: 'draw', amount: 1_000_00n, day: FIRST });
    const cuts = [early.cuts[0]!, (await client.trialBalance()).cuts[1]!];
    const day = FIRST + 1;
    await institution.controlRecords.enter(day, 'the close', [
      closedEntry(day, day, early.epoch),
      ...cuts.map((cut) => cutEntry(day, cut)),
    ]);
    // This close has kept no balances, which the check must notice.
    expect(await wrong()).toContain(
      "code 1110: the day's close recorded 0.00, but the accounts add up to 1000.00 (Loans to customers)",
    );
    await close(2);
    expect((await work()).map(({ totals }) => totals[0]!.amount)).toEqual([1_00n, 1_00n, 4_00n]);
  });
});

describe('transfers of other programs', () => {
  it("are not taken for a charge or a correction, though they have such a one's code", async () => {
    const { institution, close, work, lend, wrong } = await newBank();
    await close(1);
    const [a, b] = [await lend(1_000_00n), await lend(1_000_00n)];
    const stranger = 1110n;
    await client.createAccounts([{ id: stranger, ledger: institution.ledger.number, code: 1 }]);
    await close(2);
    const { charge, correction } = TransferCode;
    await book(
      { ...a.transfer(charge, a.account('interestDue'), stranger, 7n), userData32: FIRST + 3 },
      b.transfer(correction, b.account('principal'), stranger, 1_000_00n),
      b.transfer(correction, stranger, institution.own('corrections'), 1n),
    );
    await close(4);
    await work();
    expect([await chargesOf(a), await chargesOf(b)]).toEqual([[7n, 3_00n], [5_00n]]);
    await close(5);
    expect(await wrong()).toEqual([]);
  });

  it('that have paid the principal earn no interest after a backdated repayment', async () => {
    const { institution, close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    const [cash, { repayment, payment }] = [institution.own('cash'), TransferCode];
    await book({
      ...loan.transfer(repayment, loan.account('current'), cash, 1n),
      userData128: id(),
    });
    await close(1);
    await book(loan.transfer(payment, cash, loan.account('principal'), 1_000_00n));
    await close(9);
    await correct(loan, { id: id(), kind: 'repayment', amount: 501_00n, day: FIRST + 1 });
    await close(10);
    // The first day has cost 1.00 and the second one 0.50, and 2.00 were charged.
    expect((await standingOf(loan)).uncharged).toBe(-50n);
  });

  it.each([1_000_00n, -1_000_00n])(
    'that have changed the principal by %i leave the limit of earlier days as it was',
    async (amount) => {
      const { institution, close, lend } = await newBank();
      const loan = await lend(4_000_00n);
      await close(1);
      await book(loan.transfer(77, loan.account('principal'), institution.own('cash'), amount));
      await repay(loan, { id: id(), amount: 9_000_00n, paysIn: true });
      const drawn = (more: bigint) =>
        refusal(correct(loan, { id: id(), kind: 'draw', amount: more, day: FIRST + 1 }));
      expect([await drawn(1_000_01n), await drawn(1_000_00n)]).toEqual(['over_limit', 'done']);
    },
  );

  it('that have emptied the current account keep a backdated draw from paying its interest', async () => {
    const { institution, close, lend } = await newBank();
    const loan = await lend(4_000_00n);
    await close(9);
    await repay(loan, { id: id(), amount: 6_040_00n, paysIn: true });
    await book(loan.transfer(77, loan.account('current'), institution.own('cash'), 6_000_00n));
    await expect(
      correct(loan, { id: id(), kind: 'draw', amount: 1_000_00n, day: FIRST }),
    ).rejects.toThrow('the current account lacks 10.00');
  });

  it('that reserve money are left out of what can be paid', async () => {
    const { institution, close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    const cash = institution.own('cash');
    await book(
      pending(loan.transfer(77, loan.account('current'), cash, 600_00n)),
      pending(loan.transfer(77, cash, loan.account('principal'), 100_00n)),
    );
    await close(0);
    await book(pending(loan.transfer(77, cash, loan.account('principal'), 100_00n)));
    await expect(repay(loan, { id: id(), amount: 500_00n })).rejects.toThrow(/the 400.00 \S+ that/);
    const paid = await repay(loan, { id: id(), amount: 1_000_00n, paysIn: true });
    expect(paid).toEqual({ fees: 0n, interest: 1_00n, principal: 800_00n });
  });
});

it('an order books its version record under the next id if one has failed', async () => {
  const { institution, lend } = await newBank();
  const loan = await lend(1_000_00n);
  const [cash, undrawn] = [institution.own('cash'), loan.account('undrawn')];
  const burnt = derivedId(FIRST, `turn 0 of account ${undrawn}`, 0);
  const overdraft = { ...loan.transfer(77, undrawn, cash, 9_999_00n), id: burnt };
  expect((await client.transfer(overdraft)).status).toBe('exceeds_credits');
  await book({ ...loan.transfer(TransferCode.turn, cash, undrawn, 0n), userData32: 7 });
  await repay(loan, { id: id(), amount: 1_00n });
  expect((await nextVersion(loan)).number).toBe(1);
});

it('opens no ledger and closes no day while a unit does not answer', async () => {
  const { institution, file, close } = await newBank();
  const accountPage = client.accountPage.bind(client);
  const failing = vi
    .spyOn(client, 'accountPage')
    .mockImplementation((query) =>
      query?.unit === 2 ? Promise.reject(new ClientError('unavailable', 'no')) : accountPage(query),
    );
  const other = parseCharter({ ...file, name: 'other', ledger: 9_999 });
  const outcomes = [await refusal(close(0)), await refusal(openInstitution(client, other))];
  failing.mockRestore();
  expect(outcomes).toEqual(['unavailable', 'unavailable']);
  expect(await institution.today()).toBe(FIRST);
  expect((await client.ledgers()).map(({ number }) => number)).not.toContain(9_999);
});

describe('a charge', () => {
  it('to a closed account is a refusal only if there is interest', async () => {
    const { close, work, lend } = await newBank();
    const [owing, repaid] = [await lend(1_000_00n), await lend(1_000_00n)];
    await repay(repaid, { id: id(), amount: 1_000_00n });
    await book(closing(owing), closing(repaid));
    await close(4);
    expect((await work()).at(-1)!.refusals.count).toBe(1);
  });

  it('below 0 leaves no debt on a loan that was repaid in full', async () => {
    const { close, lend, work, wrong } = await newBank();
    const [inTime, late] = [await lend(1_000_00n), await lend(1_000_00n)];
    await close(0);
    await repay(inTime, { id: id(), amount: 901_00n });
    await close(3);
    for (const loan of [inTime, late])
      await repay(loan, { id: id(), amount: 1_004_00n, paysIn: true });
    await correct(late, { id: id(), kind: 'repayment', amount: 901_00n, day: FIRST + 1 });
    await close(4);
    await work();
    expect(await late.balances()).toEqual(await inTime.balances());
    await close(5);
    expect(await wrong()).toEqual([]);
  });
});

it('a repayment on the day of a correction pays no interest that is to go back', async () => {
  const { close, lend } = await newBank();
  const [inTime, late] = [await lend(1_000_00n), await lend(1_000_00n)];
  await repay(inTime, { id: id(), amount: 333_33n });
  await close(29);
  await correct(late, { id: id(), kind: 'repayment', amount: 333_33n, day: FIRST });
  const paid = (loan: Loan) => repay(loan, { id: id(), amount: 100_00n });
  expect(await paid(late)).toEqual(await paid(inTime));
  await close(35);
  for (const loan of [inTime, late]) await repay(loan, { id: id(), amount: 999_00n, paysIn: true });
  expect(await late.balances()).toEqual(await inTime.balances());
});

it('a limit that would fill the account for credit granted is refused', async () => {
  const { institution, lend } = await newBank();
  const party = await client.partyIn(1);
  const asked = { party, product: 1, margin: 0, dueDate: 1, limit: 2n ** 128n - 1n };
  const outcome = await refusal(openLoan(institution, asked));
  expect([outcome, await refusal(lend(1n))]).toEqual(['bad_input', 'done']);
});

it('a day close returns its result, though later days were closed meanwhile', async () => {
  const { institution, close } = await newBank();
  const { controlRecords } = institution;
  await institution.fixOpening(FIRST);
  const enter = controlRecords.enter.bind(controlRecords);
  controlRecords.enter = async (...entries) => {
    controlRecords.enter = enter;
    const booked = await enter(...entries);
    await close(2);
    return booked;
  };
  expect(await close(0)).toMatchObject([{ isNew: true, closed: { day: FIRST } }]);
});

it.each([
  ['accountPage', { rows: [], nextPageToken: null }],
  ['statementPages', []],
] as const)('a runner whose %s hides accounts books nothing', async (method, nothing) => {
  const { institution, close, work, lend } = await newBank();
  const loan = await lend(1_000_00n, 1, 2);
  await close(0);
  const hiding = vi.spyOn(client, method).mockResolvedValue(nothing as never);
  const outcome = await refusal(work());
  hiding.mockRestore();
  expect([outcome, await firstUnworkedDay(institution)]).toEqual(['refused', FIRST]);
  expect(await work()).toMatchObject([{ totals: [{ amount: 1_00n }] }]);
  expect(await chargesOf(loan)).toEqual([1_00n]);
});

it('the statements of many accounts read few rows of each, and their page tokens continue them', async () => {
  const { lend } = await newBank();
  const loan = await lend(1_00n);
  const [current, principal] = [loan.account('current'), loan.account('principal')];
  await client.createTransfers(
    Array.from({ length: 40 }, () => loan.transfer(77, principal, current, 1n)),
  );
  const query = { code: TransferCode.draw, reversed: true, limit: 1 };
  const [first] = await client.statementPages([principal], query);
  expect(first!.transfers).toEqual([]);
  const pageToken = first!.nextPageToken!;
  expect(await client.accountTransfers(principal, { ...query, pageToken })).toMatchObject({
    transfers: [{ amount: 1_00n }],
  });
});

it('opens no loan if memory runs out after its first account, and opens it when asked again', async () => {
  const { institution } = await newBank();
  const asked = { party: 77n, number: 1, product: 1, margin: 0, dueDate: 6, limit: 5_00n };
  const create = client.createAccounts.bind(client);
  const spy = vi.spyOn(client, 'createAccounts').mockImplementation(async (accounts) => {
    if (accounts.length !== 4) return create(accounts);
    return accounts.map(({ id }) => ({ id, ok: false, status: 'memory_full', timestamp: 0n }));
  });
  await expect(openLoan(institution, asked)).rejects.toThrow(/memory_full; ask again when/);
  spy.mockRestore();
  expect(await Loan.find(institution, 77n, 1)).toBeNull();
  expect((await openLoan(institution, asked)).isNew).toBe(true);
});

it('loads an institution without the list of all ledgers', async () => {
  const { institution } = await newBank();
  // The cluster's clock is read once a minute, which is not what this counts.
  const clock = vi.spyOn(institution.clock, 'read').mockResolvedValue(0);
  onTestFinished(() => clock.mockRestore());
  const spies = [vi.spyOn(client, 'topology'), vi.spyOn(client, 'ledgers')];
  expect((await Institution.load(client, institution.ledger)).units).toEqual([1, 2]);
  expect(spies.flatMap(({ mock }) => mock.calls)).toEqual([]);
  for (const spy of spies) spy.mockRestore();
});

it.each([
  ['fee', 'written_off', 100_00n],
  ['writeOff', 'done', 105_00n],
] as const)(
  'leaves no fee beside the claim if the %s is overtaken',
  async (slow, outcome, claim) => {
    const loan = await (await newBank()).lend(100_00n);
    const orders = {
      fee: () => chargeFee(loan, { id: id(), amount: 5_00n }),
      writeOff: () => writeOff(loan, { id: id() }),
    };
    const create = client.createTransfers.bind(client);
    const spy = vi.spyOn(client, 'createTransfers').mockImplementation(async (transfers) => {
      if (transfers[0]!.code === TransferCode[slow]) {
        spy.mockRestore();
        await orders[slow === 'fee' ? 'writeOff' : 'fee']();
      }
      return create(transfers);
    });
    expect(await refusal(orders[slow]())).toBe(outcome);
    expect(await standingOf(loan)).toMatchObject({ owed: 0n, claim });
  },
);

it('recognizes the retry of a fee that release 0.4.0 booked without a version record', async () => {
  const loan = await (await newBank()).lend(100_00n);
  const fee = { id: id(), amount: 5_00n };
  await book(feeOf(loan, fee));
  await chargeFee(loan, fee);
  expect(await standingOf(loan)).toMatchObject({ owed: 105_00n });
});
