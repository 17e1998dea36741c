import { AsyncLocalStorage } from 'node:async_hooks';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterClock, SAMPLE_AGE_MS_MAX } from '../bank/basics/clock.ts';
import { DAY_MS, dateIn } from '../bank/basics/dates.ts';
import {
  bookDraw,
  bookRepayment,
  closeDay,
  closeEndedDays,
  formatDay,
  Institution,
  openAccount,
  openDeposit,
  openInstalmentLoan,
  readStatement,
} from '../bank/index.ts';
import { EvenkeelClient, id } from '../client/index.ts';
import { MajorityClock } from '../server/core/peers/majority-clock.ts';
import { newBank, refusal, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

// The server runs in this process. Only what a test runs within `callers` has a wrong clock.
const callers = new AsyncLocalStorage<number>();
const realNow = Date.now;
let passedMs = 0;
const clock = vi
  .spyOn(Date, 'now')
  .mockImplementation(() => realNow() + passedMs + (callers.getStore() ?? 0) * DAY_MS);
const { addresses } = await startBanks();
afterAll(() => clock.mockRestore());

const clusterMs = () => realNow() + passedMs;
let ledgers = 20_000;

/** Goes to the next noon, and opens an institution with a client of its own. */
async function bankAtNoon() {
  const today = dateIn('UTC', clusterMs()) + 1;
  passedMs = (today + 0.5) * DAY_MS - realNow();
  const client = new EvenkeelClient({ addresses });
  onTestFinished(() => client.close());
  const from = formatDay(today);
  const terms = [TERMS, SAVINGS].map((one) => ({ ...one, from }));
  const bank = await newBank(client, ++ledgers, { firstDay: from, timeZone: 'UTC', terms });
  return { ...bank, client, today };
}

describe.each([10, -10])("with the caller's clock off by %i days", (days) => {
  it("loans, deposits and statements have the cluster's date", () =>
    callers.run(days, async () => {
      const { institution, client, today } = await bankAtNoon();
      const party = 7n;
      const { accountId } = await openAccount(institution, { party });
      const asked = {
        party,
        number: 1,
        product: 1,
        principal: 1_000_00n,
        count: 12,
        every: 1,
        step: 'months',
      } as const;
      const { loan } = await openInstalmentLoan(institution, asked);
      const drawn = await bookDraw(loan, { id: id(), amount: 1_000_00n });
      const repaid = await bookRepayment(loan, { id: id(), amount: 10_00n });
      const saved = { party, number: 1, product: SAVINGS.product, amount: 1_00n };
      const { deposit } = await openDeposit(institution, saved);
      const { to } = await readStatement(institution, { accountId, limit: 10 });
      expect([
        loan.contract.instalments!.start,
        drawn.day,
        repaid.day,
        deposit.contract.firstDay,
        to,
      ]).toEqual(Array(5).fill(today));
      // An id whose time lies behind the horizon would be refused.
      for (const account of [loan.account('principal'), deposit.account('principal')]) {
        const last = (await client.accountTransfers(account)).transfers.at(-1)!;
        expect(dateIn('UTC', Number(last.id >> 80n))).toBe(today);
      }
    }));

  it('a day is stale, and is closed, when it has ended in the cluster', () =>
    callers.run(days, async () => {
      const { institution, today, lend } = await bankAtNoon();
      const loan = await lend(1_000_00n);
      const close = (day: number) =>
        refusal(closeDay([institution], { day, withMissed: true, nowMs: Date.now() }));
      expect(await close(today + 1)).toBe('day_in_future');
      expect((await closeEndedDays([institution], Date.now())).closed).toEqual([]);
      passedMs += 2 * DAY_MS;
      expect(await refusal(bookRepayment(loan, { id: id(), amount: 1_00n }))).toBe('day_stale');
      await closeEndedDays([institution]);
      expect(await institution.today()).toBe(today + 2);
    }));
});

it('closes no date that the units have not reached, if the servers report no time', async () => {
  const { institution: opened, today } = await bankAtNoon();
  const client = new EvenkeelClient({ addresses });
  onTestFinished(() => client.close());
  const topology = await client.topology();
  vi.spyOn(client, 'topology').mockResolvedValue({ ...topology, timeMs: 0 });
  await callers.run(10, async () => {
    const institution = await Institution.load(client, opened.ledger);
    const closing = closeDay([institution], { day: today + 9, withMissed: true });
    expect(await refusal(closing)).toBe('day_in_future');
    expect((await closeEndedDays([institution])).closed).toEqual([]);
    expect(await institution.today()).toBe(today);
  });
});

it('takes no time from a server that does not know it', async () => {
  const client = new EvenkeelClient({ addresses });
  onTestFinished(() => client.close());
  const stale = { ...(await client.topology()), timeMs: 1, timeUnknown: true };
  const asked = vi.spyOn(client, 'topology').mockResolvedValue(stale);
  const clock = ClusterClock.of(client);
  await expect(clock.read()).rejects.toMatchObject({ code: 'unavailable' });
  asked.mockReset().mockResolvedValueOnce(stale);
  expect(await clock.read()).toBeGreaterThan(clusterMs() - DAY_MS);
});

it('fetches the time once for all callers, and again after a minute', async () => {
  const { institution, client } = await bankAtNoon();
  const asked = vi.spyOn(client, 'topology');
  const steadyNow = performance.now.bind(performance);
  const steady = vi.spyOn(performance, 'now');
  onTestFinished(() => steady.mockRestore());
  for (const minutes of [1, 2]) {
    steady.mockImplementation(() => steadyNow() + minutes * SAMPLE_AGE_MS_MAX);
    passedMs += SAMPLE_AGE_MS_MAX;
    await Promise.all([1, 2, 3].map(() => institution.clock.read()));
    expect(asked).toHaveBeenCalledTimes(minutes);
  }
});

it("gets the other servers' time from a server whose clock is off, but never a time before the bookings", async () => {
  const { client, lend, today } = await bankAtNoon();
  for (const unit of [1, 2]) await lend(1_00n, unit);
  const majority = vi.spyOn(MajorityClock.prototype, 'reachedNs');
  onTestFinished(() => majority.mockRestore());
  const dateIfOffBy = async (days: number) => {
    majority.mockReturnValue(BigInt(Math.round(clusterMs()) - days * DAY_MS) * 1_000_000n);
    return dateIn('UTC', (await client.topology()).timeMs!);
  };
  expect([await dateIfOffBy(-10), await dateIfOffBy(10)]).toEqual([today + 10, today]);
  passedMs += 12 * DAY_MS;
  expect(await dateIfOffBy(10)).toBe(today + 2);
});
