import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import {
  balanceSheet,
  bookRepayment,
  chartOf,
  checkDay,
  claimName,
  closeAccount,
  closeDeposit,
  closeEndedDays,
  correct,
  creditAsOf,
  depositStandingOf,
  draw,
  footprintOf,
  Institution,
  journal,
  listPositions,
  namesOf,
  openAccount,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  overdraftOf,
  parseCharter,
  profitAndLoss,
  readSchedule,
  repay,
  reverseRepayment,
  setLimit,
  setOverdraft,
  standingOf,
  writeOff,
  writeOffOverdraft,
} from '../bank/index.ts';
import { ArchivedError, formatId, id, pending, TransferFlag, voidOf } from '../client/index.ts';
import { isRemoteNotesRule } from '../ledger/horizon.ts';
import { freePorts } from '../live/cluster/free-ports.ts';
import { until } from '../live/until.ts';
import { misfitsOf } from '../server/api/http/testing/document.ts';
import type { ClusterHorizon } from '../server/core/registry/horizon.ts';
import { salvageErasures } from '../tools/salvage/erasures.ts';
import { lookUpUnarchived } from '../tools/salvage/successor.ts';
import { FIRST, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const httpListen = `127.0.0.1:${(await freePorts(1))[0]}`;
const { client, newBank, addresses } = await startBanks({
  archive: { minimumDays: 0 },
  httpListen,
});
const ORDINARY = 99;
const ASKED = {
  number: 1,
  product: 1,
  principal: 900_00n,
  count: 3,
  every: 2,
  step: 'days',
} as const;
const place = mkdtempSync(join(tmpdir(), 'evenkeel-archived-'));
afterAll(() => rmSync(place, { recursive: true }));

/** Lives eight days, of which the last two are not worked yet. */
async function oldBank() {
  const bank = await newBank([TERMS, { ...SAVINGS, compound: 'daily', tax: '25%' }], {
    chart: [{ code: 3000, name: 'Capital', class: 'equity' }],
  });
  const { institution } = bank;
  const [line, lost] = [await bank.lend(1_000_00n), await bank.lend(500_00n, 2)];
  const { loan } = await openInstalmentLoan(institution, { ...ASKED, party: line.party });
  await draw(loan, { id: id(), amount: 900_00n });
  await claimName(client, { accountId: line.account('current'), name: 'ACCOUNT1' });
  const pay = async (amount: bigint) => {
    const transfer = line.transfer(
      ORDINARY,
      institution.own('cash'),
      line.account('current'),
      amount,
    );
    expect((await client.transfer(transfer)).status).toBe('created');
    return transfer;
  };
  const repayment = { id: oldId(), amount: 100_00n, paysIn: true };
  const recovered = await bank.lend(70_00n);
  const recovery = { id: oldId(), amount: 30_00n, paysIn: true };
  await writeOff(recovered, { id: id() });
  await repay(recovered, recovery);
  const payment = await pay(-1_500_00n);
  const saver = await bank.customer(3_000_00n, 2);
  const saved = { party: saver.party, product: SAVINGS.product, amount: 1_000_00n };
  const { deposit: savings } = await openDeposit(institution, { ...saved, number: 1 });
  const term = { ...saved, number: 2, maturity: FIRST + 8 };
  const { deposit: maturing } = await openDeposit(institution, term);
  for (let day = 0; day < 8; day += 1) {
    if (day === 2) await repay(line, repayment);
    if (day === 3) await bank.pay(saver.accountId, savings.account('principal'), 500_00n);
    if (day === 7) await repay(lost, { ...repayment, id: id() });
    if (day < 7) await pay(1_00n);
    await bank.close(day);
    if (day < 6) await bank.work();
  }
  const later = async () => {
    // This comes after the due day 6, whose work is missing. Only before the horizon can that not be told.
    await pay(1_00n);
    const fresh = await Institution.load(client, institution.ledger);
    const worked = (await bank.work(fresh)).map(({ totals, charges }) => ({ totals, charges }));
    const reports = [await balanceSheet(fresh, FIRST + 3), await profitAndLoss(fresh)];
    await pay(2_000_00n);
    await repay(loan, { id: id(), amount: (await standingOf(loan)).due });
    await reverseRepayment(recovered, { id: id(), repaymentId: recovery.id });
    expect(await standingOf(recovered)).toMatchObject({ claim: 70_00n, current: 70_00n });
    await correct(line, { id: id(), kind: 'draw', day: FIRST + 1, amount: 50_00n });
    await reverseRepayment(line, { id: id(), repaymentId: repayment.id });
    const [collection] = (await readSchedule(loan)).payments;
    await reverseRepayment(loan, { id: id(), repaymentId: collection!.id });
    await setLimit(line, { id: id(), limit: 2_000_00n });
    const { amount: claim } = await writeOff(lost, { id: id() });
    await bank.close(8);
    await bank.work(fresh);
    await openInstitution(client, parseCharter(bank.file));
    const standings = await Promise.all([line, loan, lost].map(standingOf));
    expect((await openDeposit(fresh, term)).isNew).toBe(false);
    expect(await closeDeposit(savings)).toMatchObject({ paidOut: 1_509_03n });
    return {
      deposits: await Promise.all([savings, maturing].map(depositStandingOf)),
      journal: await journal(fresh),
      ...{ worked, reports, claim, chart: await chartOf(fresh), wrong: await bank.wrong() },
      owed: standings.map(({ owed, principal, daysPastDue }) => [owed, principal, daysPastDue]),
      names: (await namesOf(client, line.account('current'))).map(({ name }) => name),
    };
  };
  return { institution, line, repayment, payment, pay, later };
}

/** Gives the exit code, and then all that the command has printed. */
function run(...args: string[]): Promise<string> {
  const all = ['cmd/main.ts', ...args, '--servers', addresses[0]!];
  return new Promise((resolve) => {
    execFile(process.execPath, all, (error, out, err) =>
      resolve(`${error?.code ?? 0} ${err}${out}`),
    );
  });
}

async function newBase(): Promise<ClusterHorizon> {
  expect(await run('backup', place)).toMatch(/^0 /);
  const made = await run('backup', place, '--base', '--json');
  return JSON.parse(/^0 .*?(\{.*)/s.exec(made)![1]!).horizon;
}

/** Gives the server's answers to horizons that differ from the base's in one field. */
async function answersToChanged(base: ClusterHorizon): Promise<Record<string, string>> {
  const { rules, units } = base;
  const time = BigInt(base.time);
  const lastRow = (by: bigint) =>
    units.with(1, { ...units[1]!, row: `${BigInt(units[1]!.row) + by}` });
  const changes: Record<string, Partial<ClusterHorizon>> = {
    nothing: {},
    'no rules': { rules: [] },
    'a rule less': { rules: rules.slice(1) },
    'no rule for notes': { rules: rules.filter((rule) => !isRemoteNotesRule(rule)) },
    'a narrower rule': { rules: rules.with(0, { ...rules[0]!, codeTo: 7 }) },
    'a rule that begins late': { rules: rules.with(0, { ...rules[0]!, since: '1' }) },
    'a rule of the future': { rules: [...rules, { ...rules[0]!, since: `${time + 1n}` }] },
    'an earlier time': { time: `${time - 1n}` },
    'a later time': { time: `${time + 1_000_000n}` },
    'a time long ago': {
      ...{ time: '1000000', idsFromMs: 0, idsToMs: 0 },
      units: units.map(({ root }) => ({ root, row: '1' })),
    },
    'an earlier row': { units: lastRow(-1n) },
    'a later row': { units: lastRow(1n) },
    'later ids': { idsToMs: base.idsToMs + 1 },
    'earlier ids': { idsFromMs: 1 },
  };
  const answers: Record<string, string> = {};
  for (const [name, change] of Object.entries(changes)) {
    const asked = client.archive({ ...base, ...change }, { dryRun: true });
    answers[name] = await asked.then(() => 'accepted', String);
  }
  return answers;
}

/** Archives all there is, and waits until the server has deleted it. */
async function archive(horizon: ClusterHorizon): Promise<bigint> {
  await client.archive(horizon);
  await until('the end of deleting', 30_000, async () => {
    const { archive } = await client.topology();
    return archive?.adoptedUnitIds.length === 2 && archive.deletingUnitIds.length === 0;
  });
  return BigInt(horizon.time);
}

/** A horizon retires the ids that are a day older than itself. */
function oldId(): bigint {
  return id() - (86_400_000n << 80n);
}

/** Has used 1,000.00 of a limit since 28 January, and lacks the work of the 30th. */
async function oldOverdraft() {
  const firstDay = '2024-01-28';
  const bank = await newBank([{ ...TERMS, from: firstDay }], { firstDay });
  const { party, accountId } = await bank.customer(0n);
  await setOverdraft(bank.institution, { party, limit: 2_000_00n });
  await bank.pay(accountId, bank.institution.own('cash'), 1_000_00n);
  await bank.liveThrough(28);
  await bank.close(29);
  await bank.pay(accountId, bank.institution.own('cash'), 0n);
  return { ...bank, party, report: await journal(bank.institution, { to: FIRST + 28 }) };
}

/** Has two customers who have been beyond their limits since 28 January, and closed days up to 2 February. */
async function oldArrears() {
  const firstDay = '2024-01-28';
  const bank = await newBank([{ ...TERMS, from: firstDay, nonAccrualDays: 3 }], { firstDay });
  const { institution } = bank;
  const [wronged, insolvent] = [await bank.customer(0n), await bank.customer(0n, 2)];
  for (const { party, accountId } of [wronged, insolvent]) {
    await setOverdraft(institution, { party, limit: 2_000_00n });
    await bank.pay(accountId, institution.own('cash'), 1_000_00n);
    await setOverdraft(institution, { party, limit: 500_00n });
  }
  await bank.liveThrough(32);
  const later = async () => {
    const standings = () =>
      Promise.all(
        [wronged, insolvent].map(async ({ party }) => {
          const { balance, interest, daysPastDue, claim } = await overdraftOf(institution, party);
          return { balance, interest, daysPastDue, claim };
        }),
      );
    const before = await standings();
    const { accountId } = wronged;
    await creditAsOf(institution, { id: id(), accountId, amount: 1_000_00n, valueDay: FIRST + 27 });
    await writeOffOverdraft(institution, { party: insolvent.party, id: id() });
    await bank.liveThrough(34);
    const { totals } = await listPositions(institution, { day: FIRST + 34 });
    return { before, after: await standings(), totals };
  };
  return { institution, later };
}

const overdrawn = await oldOverdraft();
const [arrearsTwin, arrears] = [await oldArrears(), await oldArrears()];
const expectedOfArrears = await arrearsTwin.later();
const leavers = await newBank();
const [gone, held] = [await leavers.customer(5_00n), await leavers.customer(5_00n)];
await closeAccount(leavers.institution, gone);
await leavers.pay(held.accountId, leavers.institution.own('cash'), 2_00n, {
  flags: TransferFlag.pending,
});
const [twin, old] = [await oldBank(), await oldBank()];
const unused = oldId();
const expected = await twin.later();
const hold = pending({ ...twin.payment, id: id(), amount: 0n, note: { text: 'For Erika' } });
await client.transfer(hold);
const base = await newBase();
const answers = await answersToChanged(base);
const horizon = await archive(base);

it("refuses a horizon that is not that of the seal, or does not keep the bank's history", () => {
  const differs = (why: string) => expect.stringMatching(`base_differs: .*${why}`);
  expect(answers).toEqual({
    nothing: 'accepted',
    'no rules': differs("history of the bank's loans"),
    'a rule less': differs("history of the bank's loans"),
    'no rule for notes': differs('the notes of all transfers'),
    'a narrower rule': differs("history of the bank's loans"),
    'a rule that begins late': differs("history of the bank's loans"),
    'a rule of the future': differs('begins after its time'),
    'an earlier time': differs('has another time'),
    'a later time': differs('has another time'),
    'a time long ago': differs('in unit 1'),
    'an earlier row': differs('in unit 2'),
    'a later row': differs('in unit 2'),
    'later ids': differs('ids of the last day'),
    'earlier ids': differs('before the cluster'),
  });
});

it('closes the first days of an institution that is opened later, although they are behind it', async () => {
  const firstDay = new Date(Date.now() - 3 * 86_400_000).toISOString().slice(0, 10);
  const bank = await newBank([{ ...TERMS, from: firstDay }], { firstDay, timeZone: 'UTC' });
  await bank.lend(1_000_00n);
  const { closed, refusals } = await closeEndedDays([bank.institution], Date.now());
  expect([closed.length, [...refusals.values()], await bank.wrong()]).toEqual([1, [], []]);
});

it('works, corrects, reverses and reports behind a horizon as a bank does without one', async () => {
  expect(await old.later()).toEqual({ ...expected, names: ['ACCOUNT1'], wrong: [] });
});

it('checks the loans of an archived day, and names the codes that it leaves out', async () => {
  expect(await checkDay(old.institution, FIRST + 3)).toMatchObject({
    loans: 4,
    wrong: [],
    archivedCodes: expect.arrayContaining([1010, 2010]),
  });
});

it('refuses, repeats and takes back a closing behind a horizon', async () => {
  const { institution, pay } = leavers;
  await expect(closeAccount(institution, held)).rejects.toThrow(/older holds reserve 2\.00/);
  await expect(closeAccount(institution, gone)).rejects.toMatchObject({ code: 'archived' });
  expect(await openAccount(institution, { ...gone, reopen: true })).toMatchObject({ isNew: true });
  await pay(institution.own('cash'), gone.accountId, 7_00n);
  expect(await closeAccount(institution, gone)).toMatchObject({ paidOut: 7_00n, isNew: true });
});

it('charges and reports an overdraft whose payments are archived', async () => {
  const { institution, party, report } = overdrawn;
  expect(await journal(institution, { to: FIRST + 28 })).toEqual(report);
  expect((await overdrawn.work())[0]!.refusals.first).toMatch(/2024-01-30 was archived/);
  await overdrawn.liveThrough(30);
  expect(await setOverdraft(institution, { party, limit: 1_500_00n })).toMatchObject({
    limit: 1_500_00n,
    balance: -1_004_00n,
  });
});

it('backdates a credit and writes off an overdraft behind a horizon as a bank does without one', async () => {
  expect(await arrears.later()).toEqual(expectedOfArrears);
  expect(expectedOfArrears).toMatchObject({
    before: [{ daysPastDue: 6 }, { daysPastDue: 6 }],
    after: [
      { balance: 0n, interest: 0n, daysPastDue: 0 },
      { balance: 0n, claim: 1_006_00n },
    ],
  });
  await expect(listPositions(arrears.institution, { day: FIRST + 30 })).rejects.toThrow(
    ArchivedError,
  );
});

it('counts the transfers of an old loan, and says that some are archived', async () => {
  const { loan } = await openInstalmentLoan(old.institution, { ...ASKED, party: 77n });
  expect(await footprintOf(loan)).not.toHaveProperty('horizon');
  const principal = await Array.fromAsync(client.statement(old.line.account('principal')));
  const footprint = await footprintOf(old.line);
  expect(footprint.horizon).toBe(horizon);
  expect(footprint.transfers).toBeGreaterThan(principal.length);
});

it('distinguishes an order that was booked before the horizon from one that was not', async () => {
  await expect(bookRepayment(old.line, old.repayment)).rejects.toMatchObject({ code: 'archived' });
  const never = bookRepayment(old.line, { ...old.repayment, id: unused });
  await expect(never).rejects.toMatchObject({ code: 'id_too_old' });
  expect((await client.transfer(old.payment)).status).toBe('exists_archived');
});

it('salvages the erasure of a note that is kept although its transfer counts as archived', async () => {
  expect((await client.transfer(voidOf(hold, { id: id() }))).status).toBe('created');
  const salvaged = () =>
    Array.fromAsync(
      salvageErasures([hold.id, old.payment.id], client, { book: true, mayErase: true }),
    );
  expect(await salvaged()).toMatchObject([
    { state: 'missing', outcome: 'booked' },
    { state: 'present' },
  ]);
  expect(await salvaged()).toMatchObject([{ state: 'present' }, { state: 'present' }]);
});

it('gives the horizon to the client and over HTTP', async () => {
  const ids = [old.payment.id, old.repayment.id];
  const error = await client.lookupTransfers(ids).catch((cause: unknown) => cause);
  expect(error).toBeInstanceOf(ArchivedError);
  expect(error).toMatchObject({ code: 'archived', horizon });
  expect(await lookUpUnarchived(client, ids)).toMatchObject([{ id: ids[1] }]);
  await expect(client.watch({ unit: 1 }).next()).rejects.toMatchObject({ horizon });
  const post = async (path: string, body: object) => {
    const headers = { 'content-type': 'application/json' };
    const request = { method: 'POST', headers, body: JSON.stringify(body) };
    const response = await fetch(`http://${httpListen}/v1/${path}`, request);
    const answer = await response.json();
    expect(misfitsOf(`/v1/${path}`, response.status, answer)).toEqual([]);
    return answer;
  };
  expect(await post('Ledger/QueryTransfers', {})).toMatchObject({
    code: 'archived',
    horizon: `${horizon}`,
  });
  // The server has not read this institution before.
  const { number: ledger } = old.institution.ledger;
  expect(await post('Bank/GetInstitution', { ledger })).toMatchObject({ ok: true });
});

it('shows by commands what is there, and says what is archived', async () => {
  const { id: newest } = await twin.pay(7_77n);
  const account = formatId(twin.line.account('current'));
  const [latest, all, shown, query] = await Promise.all([
    run('statement', account),
    run('statement', account, '--all'),
    run('transfer', 'show', formatId(twin.payment.id)),
    run('query', 'transfers', '--code', `${ORDINARY}`),
  ]);
  const { creditsPosted, debitsPosted } = await client.accountBalance(
    twin.line.account('current'),
    horizon,
  );
  const opening = (Number(creditsPosted - debitsPosted) / 100).toFixed(2);
  expect(latest).toMatch(/^0 note: transfers up to \S+ are archived.* 7\.77 /s);
  expect(latest.replaceAll(',', '')).toContain(`Opening balance  ${opening}`);
  expect(all).toMatch(/^1 .*are archived; ask for later ones/s);
  expect(shown).toMatch(/^1 .*is from before the horizon.*audit prove transfer/s);
  expect(query).toMatch(new RegExp(`^0 note: .*${formatId(newest)}`, 's'));
});
