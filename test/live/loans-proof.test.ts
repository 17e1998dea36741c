import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { totalsOf } from '../../bank/days/totals.ts';
import {
  closeDay,
  correct,
  type Day,
  draw,
  formatDay,
  type Institution,
  Loan,
  openInstalmentLoan,
  openInstitution,
  parseCharter,
  parseDay,
  readSchedule,
  repay,
  reverseRepayment,
  standingOf,
  workDays,
  writeOff,
} from '../../bank/index.ts';
import {
  figuresOf,
  NOT_HERE,
  type PublishedLoan,
  publishedLoans,
  scheduleIn,
} from '../../bank/schedule/testing/published.ts';
import { id } from '../../client/index.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { RELEASE_0_2, RELEASE_0_3, unpackRelease, whyNoRelease } from './support/releases.ts';

const defer = forFile();
const cluster = await startCluster(defer, tempFolder(defer));
const client = connect(defer, cluster.addresses);
const dayOf = (text: string) => parseDay('day', text);

async function command(line: string, release: readonly string[] = EVENKEEL) {
  const args = [
    ...line.split(' '),
    '--servers',
    cluster.addresses.join(),
    '--wait',
    '60',
    '--json',
  ];
  const running = new Command(defer, args, {}, undefined, release);
  const { code } = await running.ended;
  const lines = running.stdout.split('\n').filter((one) => one.startsWith('{'));
  return { code, stderr: running.stderr, lines: lines.map((one): unknown => JSON.parse(one)) };
}

/** The borrower spends the money, or the runner would collect from it. */
async function payOut(loan: Loan, amount: bigint): Promise<void> {
  await draw(loan, { id: id(), amount });
  const spent = loan.transfer(99, loan.account('current'), loan.institution.own('cash'), amount);
  expect(await client.transfer(spent)).toMatchObject({ ok: true });
}

describe('the published loans', () => {
  const cases = publishedLoans();
  if (cases.length === 0) return it.skip(NOT_HERE, () => {});

  /** Cases with one start share an institution, each with a product of its own. */
  class Bank {
    readonly file;
    readonly lastDay: Day;
    /** Number of steps whose amounts were compared, by case. */
    readonly compared = new Map<string, number>();
    institution!: Institution;
    readonly #cases: readonly PublishedLoan[];
    readonly #loans: Loan[] = [];
    readonly #ids = new Map<string, bigint>();

    constructor(own: readonly PublishedLoan[], ledger: number) {
      const from = own[0]!.terms.start;
      const terms = own.map(({ terms: { rate, dayCount, order, early = 'next' } }, i) => {
        const repayment = ['fees', ...(order ?? ['interest', 'principal'])];
        return { product: i + 1, from, rate, dayCount, rounding: 'even', repayment, early };
      });
      this.file = {
        name: `from-${from}`,
        ledger,
        scale: 2,
        timeZone: 'UTC',
        firstDay: from,
        terms,
      };
      this.lastDay = Math.max(...own.map(({ steps }) => dayOf(steps.at(-1)!.on)));
      this.#cases = own;
    }

    /** The last day is closed too, so that `day check` sees its bookings. */
    async run(): Promise<void> {
      ({ institution: this.institution } = await openInstitution(client, parseCharter(this.file)));
      const { institution } = this;
      for (const [i, one] of this.#cases.entries()) {
        const principal = BigInt(one.terms.principal);
        const asked = { ...scheduleIn(one), party: BigInt(i + 1), number: 1, product: i + 1 };
        this.#loans[i] = (await openInstalmentLoan(institution, { ...asked, principal })).loan;
        await payOut(this.#loans[i], principal);
      }
      for (let day = institution.firstDay; day <= this.lastDay; day += 1) {
        for (const [i, { steps }] of this.#cases.entries())
          for (const step of steps) if (step.on === formatDay(day)) await this.#take(i, step);
        await closeDay([institution], { day, withMissed: false, nowMs: Date.now() });
        const worked = await Array.fromAsync(workDays(institution));
        expect(worked).toMatchObject([{ day, refusals: { count: 0 } }]);
      }
    }

    async #take(i: number, step: PublishedLoan['steps'][number]): Promise<void> {
      const [loan, { on, from, pay, reverse, rate }] = [this.#loans[i]!, step];
      if (pay !== undefined) {
        const order = { id: id(), amount: BigInt(pay), paysIn: true };
        this.#ids.set(`${i}/${step.id}`, order.id);
        if (from === undefined) await repay(loan, order);
        else await correct(loan, { ...order, kind: 'repayment', day: dayOf(from) });
      }
      if (reverse !== undefined)
        await reverseRepayment(loan, { id: id(), repaymentId: this.#ids.get(`${i}/${reverse}`)! });
      if (rate !== undefined) {
        this.file.terms.push({ ...this.file.terms[i]!, from: from ?? on, rate });
        await openInstitution(client, parseCharter(this.file));
      }
      if (step.expect !== undefined) await this.#compare(i, on, step.expect);
    }

    async #compare(i: number, on: string, expected: object): Promise<void> {
      const [loan, { name, terms }] = [this.#loans[i]!, this.#cases[i]!];
      const { schedule, owed, ...booked } = await standingOf(loan);
      const { instalments, payments } = schedule!;
      expect(figuresOf(instalments, payments, owed), `${name} on ${on}`).toMatchObject(expected);
      // The schedule's amounts are right, so the accounts can be checked against them.
      const sum = <Row>(rows: readonly Row[], of: (row: Row) => bigint) =>
        rows.reduce((all, row) => all + of(row), 0n);
      const fallen = instalments.filter(({ due }) => due <= dayOf(on));
      const unpaid = sum(fallen, ({ principal, interest, paid }) => principal + interest - paid);
      const interest = sum(fallen, (row) => row.interest) - sum(payments, (one) => one.interest);
      const [memo] = await client.lookupAccounts([loan.account('overdue')]);
      const overdue = memo === undefined ? 0n : memo.debitsPosted - memo.creditsPosted;
      expect({ ...booked, overdue }, `the accounts of ${name} on ${on}`).toMatchObject({
        principal: BigInt(terms.principal) - sum(payments, (one) => one.principal),
        interest: interest > 0n ? interest : 0n,
        current: sum(payments, (one) => one.amount - one.principal - one.interest),
        fees: 0n,
        overdue: unpaid,
      });
      this.compared.set(name, (this.compared.get(name) ?? 0) + 1);
    }
  }

  it(`have the same figures and balances in all ${cases.length} cases, day by day`, async () => {
    const groups = Map.groupBy(cases, ({ terms }) => terms.start).values();
    const banks = Array.from(groups, (own, i) => new Bank(own, 100 + i));
    await Promise.all(banks.map((bank) => bank.run()));
    expect(new Map(banks.flatMap(({ compared }) => [...compared]))).toEqual(
      new Map(cases.map(({ name, steps }) => [name, steps.filter((one) => one.expect).length])),
    );
    const named = banks.map(({ file }) => `--institution ${file.name}`).join(' ');
    const { code, lines, stderr } = await command(`day check ${named}`);
    expect([code, lines], stderr).toMatchObject([0, banks.map(() => ({ ok: true, wrong: [] }))]);
  });
});

const lack = whyNoRelease(RELEASE_0_2);

it('stops a runner of release 0.2.0 only for loans that it would overlook', async ({ skip }) => {
  skip(lack !== null, lack ?? '');
  const folder = tempFolder(defer);
  const released = unpackRelease(RELEASE_0_2, join(folder, 'release'));
  const old = (line: string) => command(`${line} --institution old`, released);
  const done = async (end: ReturnType<typeof command>) => {
    const { code, stderr, lines } = await end;
    expect(code, stderr).toBe(0);
    return lines.at(-1);
  };
  const firstDay = '2024-01-01';
  const terms = [{ product: 1, from: firstDay, rate: '36%', dayCount: 'ACT/360' }];
  const file = { name: 'old', ledger: 7001, scale: 2, timeZone: 'Asia/Shanghai', firstDay, terms };
  writeFileSync(join(folder, 'bank.json'), JSON.stringify(file));
  await done(command(`bank open ${join(folder, 'bank.json')}`, released));
  for (const party of [7, 8]) {
    await done(old(`loan open ${party} --product 1 --limit 5,000 --due-day 3`));
    await done(old(`loan draw ${party} 1000`));
  }
  // At this rate 1,000.00 cost 1.00 a day.
  expect(await done(old('day close 2024-01-01'))).toMatchObject({ interest: '200' });

  const { institution } = await openInstitution(client, parseCharter(file));
  const lost = await Loan.load(institution, 8n);
  expect(await writeOff(lost, { id: id() })).toMatchObject({ amount: 1_001_00n });
  await repay(lost, { id: id(), amount: 100_00n });
  expect(await done(old('day close 2024-01-02'))).toMatchObject({ interest: '100', ok: true });
  expect(await done(old('day check'))).toMatchObject({ ok: true });
  expect((await old('loan draw 8 1')).stderr).toContain('over_limit');
  expect(await standingOf(lost)).toMatchObject({ owed: 0n, claim: 901_00n });

  const asked = { party: 7n, number: 1, product: 1, principal: 2_000_00n };
  const schedule = { count: 2, every: 1, step: 'days' } as const;
  const { loan } = await openInstalmentLoan(institution, { ...asked, ...schedule });
  await payOut(loan, asked.principal);
  const third = dayOf('2024-01-03');
  const close = await old('day close 2024-01-03');
  expect(close.code).not.toBe(0);
  expect(close.stderr).toMatch(/numbered loans.*upgrade evenkeel/);
  expect(await institution.today()).toBe(third);
  await done(command('day close 2024-01-03 --cut-only --institution old'));
  const work = await old('day run');
  expect(work.code).not.toBe(0);
  expect(work.stderr).toContain('The number NaN cannot be converted to a BigInt');
  expect(await totalsOf(institution, third)).toEqual([]);
  expect(await done(command('day run --institution old'))).toMatchObject({ interest: '300' });

  const before = await standingOf(loan);
  expect(before).toMatchObject({ current: 0n, principal: 1_002_00n });
  await done(old('loan draw 7 500'));
  await done(old('loan fee 7 5'));
  expect(await done(old('loan repay 7 108'))).toMatchObject({
    paid: { fees: '500', interest: '300', principal: '10000' },
  });
  await done(old('loan correct 7 --draw 100 --day 2024-01-03'));
  // With that draw, the repayment would have paid 0.10 more of interest.
  expect(await done(old('loan show 7'))).toMatchObject({ principal: '150010' });
  expect(await standingOf(loan)).toEqual({ ...before, current: 492_00n });
  await done(command('day close 2024-01-04 --institution old'));
  expect(await done(command('day check --institution old'))).toMatchObject({ ok: true, loans: 3 });
});

describe('loans of release 0.3.0', () => {
  const lacking = whyNoRelease(RELEASE_0_3);
  if (lacking !== null) return it.skip(lacking, () => {});
  const folder = tempFolder(defer);
  const released = unpackRelease(RELEASE_0_3, join(folder, 'release'));
  const firstDay = '2024-01-01';
  const terms = [{ product: 1, from: firstDay, rate: '36%', dayCount: 'ACT/360' }];

  async function openedByRelease(ledger: number, loans: readonly string[]) {
    const file = { name: `bank-${ledger}`, ledger, scale: 2, timeZone: 'UTC', firstDay, terms };
    writeFileSync(join(folder, 'bank.json'), JSON.stringify(file));
    await command(`bank open ${join(folder, 'bank.json')}`, released);
    const old = (line: string) => command(`${line} --institution ${file.name}`, released);
    const done = async (line: string, release: readonly string[] = released) => {
      const { code, stderr, lines } = await command(`${line} --institution ${file.name}`, release);
      expect(code, stderr).toBe(0);
      return lines.at(-1) as { schedule: object };
    };
    for (const [i, flags] of loans.entries()) {
      await done(`loan open ${i + 1} --product 1 --principal 1000 ${flags}`);
      await done(`loan draw ${i + 1} 1000`);
    }
    const { institution } = await openInstitution(client, parseCharter(file));
    const load = (party: bigint) => Loan.load(institution, party, 1);
    return { file, institution, old, done, load };
  }

  it('keep what was charged and printed, and stop that release only once it would differ', async () => {
    const long = '--count 600 --every 5d --equal-principal';
    const short = '--count 4 --every 5d --equal-principal';
    const { old, done, load } = await openedByRelease(7002, [long, short]);
    const [running, early] = [await load(1n), await load(2n)];
    await done('day close 2024-01-02 --with-missed');
    await done('loan repay 2 255 --pay-in');
    await done('day close 2024-01-06 --with-missed');
    // That release has collected 2.24 of interest, although 255.00 was the printed instalment.
    const { payments } = await readSchedule(early);
    expect(payments).toMatchObject([{ amount: 255_00n }, { kind: 'collection', amount: 2_24n }]);

    await repay(running, { id: id(), amount: 1n });
    await done('day close 2024-01-07', EVENKEEL);
    await done('day close 2024-01-08');
    const printed = await done('loan show 1');
    expect((await readSchedule(running)).instalments.at(-1)).toMatchObject({ principal: 0n });

    const { principal, interest, paid } = (await readSchedule(early)).instalments[1]!;
    await repay(early, { id: id(), amount: principal + interest - paid, paysIn: true });
    for (const line of ['day close 2024-01-09', 'day run', 'loan repay 2 1'])
      expect((await old(line)).stderr).toContain('release_too_old');
    expect((await done('loan show 1', EVENKEEL)).schedule).toEqual(printed.schedule);
    await done('day close 2024-01-12 --with-missed', EVENKEEL);
    const after = await readSchedule(early);
    expect(after.payments).toMatchObject([...payments, { kind: 'paid-in repayment' }]);
    expect(after.due).toBe(0n);
    await done('day close 2024-01-21 --with-missed', EVENKEEL);
    expect(await standingOf(early)).toMatchObject({ principal: 0n, interest: 0n, owed: 0n });
    expect(
      (await readSchedule(running)).payments.filter(({ kind }) => kind === 'collection'),
    ).toHaveLength(4);
    expect(await done('day check', EVENKEEL)).toMatchObject({ ok: true, loans: 2 });
  });

  it('are sized by loan rules version 2 for a new rate', async () => {
    const { file, old, done, load } = await openedByRelease(7003, ['--count 600 --every 7d']);
    await done('day close 2024-01-08 --with-missed');
    const loan = await load(1n);
    const { payments } = await readSchedule(loan);
    const next = { ...terms[0]!, from: '2024-01-10', rate: '60%' };
    await openInstitution(client, parseCharter({ ...file, terms: [...terms, next] }));
    expect((await old('day close 2024-01-09')).stderr).toContain('release_too_old');
    const schedule = await readSchedule(loan);
    const sizes = schedule.instalments.map(({ principal, interest }) =>
      Number(principal + interest),
    );
    expect(sizes.at(-1)! / sizes[1]!).toBeCloseTo(1, 1);
    expect(schedule.payments).toEqual(payments);
  });
});
