import { describe, expect, it, vi } from 'vitest';
import { openingEntry, SET_UP_PAGE, timeZoneEntries } from '../bank/control-records/entries.ts';
import {
  closeDay,
  correct,
  draw,
  formatDay,
  Institution,
  Loan,
  openInstitution,
  openLoan,
  parseCharter,
  repay,
  standingOf,
  TransferCode,
} from '../bank/index.ts';
import { chargeThrough } from '../bank/loans/charge.ts';
import { unchargedOf } from '../bank/loans/uncharged.ts';
import { id } from '../client/index.ts';
import { chargesOf, FIRST, MIGRATION, refusal, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();

const open = (file: object, changes: object) =>
  openInstitution(client, parseCharter({ ...file, ...changes }));
const withRate = (rate: string) => ({ terms: [{ ...TERMS, rate }] });
const beginningOn = (day: number) => {
  const from = formatDay(FIRST + day);
  return { firstDay: from, terms: [{ ...TERMS, from }] };
};

/** Lets `other` happen between the reads of `slow` and its first chain. */
async function overtaken<Result>(slow: () => Promise<Result>, other: () => Promise<unknown>) {
  const holding = vi.spyOn(client, 'createTransfers').mockImplementationOnce(async (chain) => {
    await other();
    return client.createTransfers(chain);
  });
  return slow().finally(() => holding.mockRestore());
}

describe('an abbreviated time zone', () => {
  it.each(['CST', 'bst'])('such as %s opens no institution', async (timeZone) => {
    const file = { name: 'lender', ledger: 9_999, scale: 2, firstDay: '2024-01-01' };
    expect(await refusal(open(file, { timeZone }))).toBe('bad_input');
    expect((await client.ledgers()).map(({ number }) => number)).not.toContain(9_999);
  });

  it('keeps working where the books have it, and can be replaced once', async () => {
    const { institution, file, close } = await newBank();
    const entries = [openingEntry(FIRST, false), ...timeZoneEntries('CST')];
    await institution.controlRecords.enter(0, 'the opening after 1', entries);
    await close(0);
    const terms = [TERMS, { ...TERMS, from: '2024-02-01' }];
    expect(await open(file, { timeZone: 'CST', terms })).toMatchObject({ addedTerms: 1 });
    const meant = { timeZone: 'Asia/Shanghai' };
    expect(await refusal(open(file, { ...meant, ...withRate('1%') }))).toBe('terms_differ');
    const opened = await open(file, meant);
    expect([opened.corrected, opened.institution.timeZone]).toEqual([['timeZone'], meant.timeZone]);
    expect(await refusal(open(file, { timeZone: 'UTC' }))).toBe('institution_differs');
  });
});

describe('the terms of the open day', () => {
  it('can be replaced until it is closed, by two files at once too', async () => {
    const { file, close, lend } = await newBank(withRate('360%').terms);
    const loan = await lend(1_000_00n);
    const terms = (rate: string) => ({
      terms: [
        { ...TERMS, rate },
        { ...TERMS, rate, product: 2 },
      ],
    });
    const opened = await overtaken(
      () => open(file, terms('36%')),
      () => open(file, terms('72%')),
    );
    expect(opened).toMatchObject({ addedTerms: 2, lateTerms: [] });
    await close(0);
    expect((await standingOf(loan)).uncharged).toBe(1_00n);
    expect(await refusal(open(file, terms('72%')))).toBe('terms_differ');
  });

  it('stay if the close comes first, and the caller is told', async () => {
    const { file, close, lend } = await newBank(withRate('360%').terms);
    const loan = await lend(1_000_00n);
    const opened = await overtaken(
      () => open(file, { terms: [TERMS, { ...TERMS, from: '2024-02-01' }] }),
      () => close(0),
    );
    expect(opened.lateTerms).toMatchObject([{ from: FIRST, rate: 360_000 }]);
    await close(1);
    expect((await standingOf(loan)).uncharged).toBe(11_00n);
  });
});

describe('a field that new terms leave out', () => {
  const LATE = { penaltyRate: '5%', lateFee: '15.00', lateFeeDays: 3, nonAccrualDays: 90 };
  const RULES = { graceDays: 10, early: 'last', rounding: 'nearest' };
  const LOANS = { ...TERMS, ...LATE, ...RULES, repayment: ['principal', 'interest', 'fees'] };
  const TIERS = { tiers: [{ above: '1,000.00', rate: '40%' }], bands: true };
  const TAXED = { ...SAVINGS, ...TIERS, tax: '25%', surcharges: ['5.5%'], payOut: true };
  const EARLY = { graceDays: 7, penalty: { days: 90, fee: '25.00' } };
  const from = '2024-02-01';
  const termsOf = async ({ institution }: { institution: Institution }, product: number) =>
    (await institution.present()).terms.filter((one) => one.product === product);
  const told = ({ changes }: Awaited<ReturnType<typeof open>>) =>
    changes.map((one) => `${one.code ?? one.from} ${one.field} ${one.was} ${one.now}`);

  it.each([
    ['a loan', LOANS, TERMS],
    ['a deposit', { ...TAXED, ...EARLY }, SAVINGS],
  ])('keeps its value for %s, with the earlier terms in the file or not', async (_, full, bare) => {
    for (const earlier of [[], [full]]) {
      const bank = await newBank([full]);
      await bank.close(0);
      const terms = [{ ...bare, from, rate: '3.5%' }, ...earlier];
      expect(told(await open(bank.file, { terms }))).toEqual([`${from} rate 36% 3.5%`]);
      const [first, second] = await termsOf(bank, full.product);
      expect(second).toEqual({ ...first, from: FIRST + 31, rate: 35_000 });
      expect(await open(bank.file, { terms })).toMatchObject({ addedTerms: 0, changes: [] });
    }
  });

  it('is ended by a value or by null, and each change is reported', async () => {
    const bank = await newBank([LOANS, TAXED], { chart: [MIGRATION] });
    const terms = [
      { ...TERMS, from, graceDays: null, lateFee: '0', nonAccrualDays: 0 },
      { ...SAVINGS, from, tiers: [], tax: null },
    ];
    const chart = [{ ...MIGRATION, class: 'asset' }];
    expect(told(await open(bank.file, { terms, chart }))).toEqual([
      `${from} graceDays 10 null`,
      `${from} lateFee 15.00 0.00`,
      `${from} nonAccrualDays 90 0`,
      `${from} tiers [{"above":"1000.00","rate":"40%"}] []`,
      `${from} tax 25% 0%`,
      '2990 class liability asset',
    ]);
  });

  it('changes nothing in a file whose entered terms took it for the default', async () => {
    const later = { ...SAVINGS, from: '2024-01-02', payOut: true };
    const ended = { ...later, tax: '0%', surcharges: [], tiers: [], bands: false };
    const bank = await newBank([TAXED, ended]);
    for (const day of [0, 1, 2]) {
      const again = await open(bank.file, { terms: [TAXED, later] });
      expect(again).toMatchObject({ addedTerms: 0, changes: [] });
      await bank.close(day);
    }
  });

  it('follows terms that are inserted before it, and unlisted terms that do not are reported', async () => {
    const last = { ...SAVINGS, from: '2024-03-01' };
    const between = { ...SAVINGS, from, tax: '30%' };
    const [listed, unlisted] = [await newBank([TAXED, last]), await newBank([TAXED, last])];
    await open(listed.file, { terms: [between, last] });
    const taxes = (await termsOf(listed, 7)).map(({ deposit }) => deposit!.tax);
    expect(taxes.at(-1)).toBe(300_000);
    expect(told(await open(unlisted.file, { terms: [between] }))).toEqual([
      `${from} tax 25% 30%`,
      '2024-03-01 tax 30% 25%',
    ]);
  });
});

describe('a mistyped first day', () => {
  it.each([-40, 3, 13_000])('that is %i days off is corrected, with its loans', async (off) => {
    const { institution, file, close, work, lend, wrong } = await newBank();
    await open(file, { ...beginningOn(off), timeZone: 'UTC' });
    const loan = await lend(1_000_00n);
    await correct(loan, { id: id(), kind: 'draw', amount: 1_100_00n, day: FIRST + off });
    await repay(loan, { id: id(), amount: 100_00n });
    const opened = await open(file, {});
    expect(opened).toMatchObject({ corrected: ['firstDay', 'timeZone'], unlistedTerms: [] });
    const again = { ...loan.contract, party: loan.party, limit: 5_000_00n };
    expect((await openLoan(institution, again)).isNew).toBe(false);
    await close(2);
    const later = await Loan.load(institution, (await lend(1n)).party);
    await close(4);
    await work();
    expect([loan.contract.firstDay, later.contract.firstDay]).toEqual([FIRST, FIRST + 3]);
    expect(await chargesOf(loan)).toEqual([10_00n]);
    await correct(loan, { id: id(), kind: 'repayment', amount: 2_000_00n, day: FIRST });
    expect((await standingOf(loan)).owed).toBe(0n);
    await close(5);
    expect(await wrong()).toEqual([]);
    expect(await refusal(open(file, beginningOn(off)))).toBe('institution_differs');
  });

  it('stays if a close comes between the reads and the correction', async () => {
    const { institution, file, close } = await newBank();
    const correction = overtaken(
      () => open(file, beginningOn(-9)),
      () => close(0),
    );
    expect(await refusal(correction)).toBe('institution_differs');
    expect((await Institution.load(client, institution.ledger)).firstDay).toBe(FIRST);
  });

  it('is not closed if the correction comes between the reads and the close', async () => {
    const { institution, file, close } = await newBank();
    const fix = institution.fixOpening.bind(institution);
    vi.spyOn(institution, 'fixOpening').mockImplementationOnce(async (day) => {
      const other = (await open(file, beginningOn(-9))).institution;
      await closeDay([other], { day: FIRST - 9, withMissed: false, nowMs: Date.UTC(2100, 0) });
      return fix(day);
    });
    expect(await refusal(close(0))).toBe('day_not_next');
    expect(await institution.today()).toBe(FIRST - 8);
  });

  it('ends as the later of two corrections at once has it', async () => {
    const { institution, file } = await newBank();
    await overtaken(
      () => open(file, beginningOn(-9)),
      () => open(file, { ...beginningOn(9), timeZone: 'UTC' }),
    );
    expect([await institution.today(), institution.timeZone]).toEqual([FIRST - 9, file.timeZone]);
  });

  it('lets no order that has read it charge days that are not closed', async () => {
    const { institution, file, lend } = await newBank();
    const loan = await lend(1_000_00n);
    const stale = await institution.present();
    await open(file, beginningOn(-9));
    const [uncharged] = await unchargedOf([loan], await institution.today());
    expect(await refusal(chargeThrough(uncharged!, stale.today - 1, stale))).toBe('day_not_closed');
  });
});

it('a loan shows the credit of a backdated repayment at once', async () => {
  const { close, lend } = await newBank();
  const loan = await lend(1_000_00n, 1, 20);
  await close(18);
  await correct(loan, {
    id: id(),
    kind: 'repayment',
    amount: 1_001_00n,
    day: FIRST + 1,
    paysIn: true,
  });
  const standing = { principal: 0n, interest: 18_00n, uncharged: -18_00n, owed: 0n };
  expect(await standingOf(loan)).toMatchObject(standing);
  await close(19);
  expect(await standingOf(loan)).toMatchObject(standing);
});

it('negative interest pays what is due, then the borrower, on the last day of a short month', async () => {
  const terms = [TERMS, { ...TERMS, from: '2024-01-31', rate: '-18%' }];
  const { institution, close, work, wrong } = await newBank(terms);
  const asked = { party: 7n, product: 1, margin: -180_000, dueDate: 31, limit: 5_000_00n };
  await draw((await openLoan(institution, asked)).loan, { id: id(), amount: 1_000_01n });
  const loan = await Loan.load(institution, 7n);
  expect(loan.contract).toEqual({ product: 1, margin: -180_000, dueDate: 31, firstDay: FIRST });
  // 30 days at 18 % cost 15.00015, and the 29 days up to 29 February at -36 % bring 29.00029.
  await close(58);
  const totals = (await work()).flatMap((day) => day.totals);
  expect(totals.reduce((sum, { amount }) => sum + amount, 0n)).toBe(-14_01n);
  expect(await chargesOf(loan)).toEqual([15_00n, 0n]);
  expect(await standingOf(loan)).toMatchObject({ interest: 0n, uncharged: 0n, current: 1_014_02n });
  await close(59);
  expect(await wrong()).toEqual([]);

  // Earlier releases read the product from here, and find terms for it that they can't use.
  const [account] = await client.lookupAccounts([loan.account('principal')]);
  const page = await institution.controlRecords.page(SET_UP_PAGE);
  const guard = page.findLast(({ code }) => code === TransferCode.terms)!;
  expect([account!.userData32, guard.userData128]).toEqual([0, 0xff_ffff_ffffn << 64n]);
});
