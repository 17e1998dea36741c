import { afterAll, expect } from 'vitest';
import {
  checkDay,
  closeDay,
  draw,
  type Loan,
  openAccount,
  openInstitution,
  openLoan,
  parseCharter,
  parseDay,
  TransferCode,
  workDays,
} from '../bank/index.ts';
import { EvenkeelClient, id } from '../client/index.ts';
import { until } from '../live/until.ts';
import { GuardedCluster } from '../server/api/access/testing/cluster.ts';

export const FIRST = parseDay('day', '2024-01-01');
/** At this rate 1,000.00 cost 1.00 a day. */
export const TERMS = { product: 1, from: '2024-01-01', rate: '36%', dayCount: 'ACT/360' };
export const CODES = { deposit: 2020, accrued: 2030, expense: 5010, tax: 2040 };
/** At this rate 1,000.00 earn 1.00 a day. */
export const SAVINGS = { ...TERMS, kind: 'deposit', product: 7, codes: CODES, post: 'monthly' };

export const MIGRATION = { code: 2990, name: 'Migration', class: 'liability' };

/** Starts a server with two units in this process, for the tests of one file. */
export async function startBanks(settings: object = {}) {
  const cluster = await GuardedCluster.start(1, { administrators: [], ...settings });
  const client = new EvenkeelClient({ addresses: cluster.addresses });
  afterAll(async () => {
    client.close();
    await cluster.remove();
  });
  await until('the newest rules', 60_000, async () => {
    const { units, ruleVersion } = await client.topology();
    return units.every((unit) => unit.ruleVersion === ruleVersion);
  });
  let ledgers = 10_000;
  return {
    client,
    addresses: cluster.addresses,
    newBank: (terms: object[] = [TERMS], fields = {}) =>
      newBank(client, ++ledgers, { terms, ...fields }),
  };
}

export async function newBank(client: EvenkeelClient, ledger: number, fields: object = {}) {
  const file = {
    name: `bank-${ledger}`,
    ledger,
    scale: 2,
    timeZone: 'America/Argentina/Buenos_Aires',
    firstDay: '2024-01-01',
    terms: [TERMS],
    ...fields,
  };
  const { institution } = await openInstitution(client, parseCharter(file));
  const close = (day: number, withMissed = true) =>
    closeDay([institution], { day: FIRST + day, withMissed });
  const work = (by = institution) => Array.fromAsync(workDays(by));
  const lend = async (amount: bigint, unit = 1, dueDate = 6, limit = 5_000_00n) => {
    const party = await client.partyIn(unit);
    const { loan } = await openLoan(institution, { party, product: 1, margin: 0, dueDate, limit });
    await draw(loan, { id: id(), amount });
    return loan;
  };
  const wrong = async () => (await checkDay(institution, (await institution.today()) - 1)).wrong;
  /** Closes and works each day up to this one, on time. */
  const liveThrough = async (last: number) => {
    for (let day = (await institution.today()) - FIRST; day <= last; day += 1) {
      await close(day);
      expect((await work()).map(({ refusals }) => refusals.first)).toEqual(['']);
    }
    expect(await wrong()).toEqual([]);
  };
  /** Gives the status of an ordinary transfer. */
  const pay = async (from: bigint, to: bigint, amount: bigint, more: object = {}) => {
    const accounts = { debitAccountId: from, creditAccountId: to };
    return (await client.transfer({ id: id(), ...accounts, amount, ledger, code: 99, ...more }))
      .status;
  };
  const customer = async (amount: bigint, unit = 1, name?: string) => {
    const party = await client.partyIn(unit);
    const { accountId } = await openAccount(institution, { party, name });
    await pay(institution.own('cash'), accountId, amount);
    return { party, accountId };
  };
  const balance = async (accountId: bigint) => {
    const [account] = await client.lookupAccounts([accountId]);
    return account!.creditsPosted - account!.debitsPosted;
  };
  return { file, institution, close, work, lend, wrong, liveThrough, pay, customer, balance };
}

export async function chargesOf(loan: Loan): Promise<bigint[]> {
  const { client } = loan.institution;
  const rows = client.statement(loan.account('interestDue'), { code: TransferCode.charge });
  return (await Array.fromAsync(rows)).map(({ amount }) => amount);
}

export const refusal = (asked: Promise<unknown>) =>
  asked.then(
    () => 'done',
    (error: { code: string }) => error.code,
  );
