import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import {
  AccountFlag,
  type EvenkeelClient,
  id,
  pending,
  post,
  spreadAccountId,
} from '../../client/index.ts';
import {
  BRIDGE,
  DualRun,
  idOf,
  type OldAccount,
  type OldCore,
  type Posting,
} from '../../docs/recipes/dual-run.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';
import { seededRandom } from './support/seed.ts';

const LEDGER = 756;
const CASH = 1n;
const PAGE = readFileSync(new URL('../../docs/operate/migrate.md', import.meta.url), 'utf8');
const [ADD_LEDGER, HISTORY, CLOSE, TRIAL_BALANCE, FROZEN, CLOSE_OF_REST, ...OTHERS] =
  PAGE.match(/(?<=^ +evenkeel ).*/gm)!;

const defer = forFile();
const folder = tempFolder(defer);
const { random } = seededRandom('the dual run');
let client: EvenkeelClient;
let servers: string;

/** A core in Zurich, an hour ahead of UTC, whose days are those of January 2026. */
class Core implements OldCore {
  readonly accounts: OldAccount[] = [];
  readonly journal: Posting[] = [];
  readonly #posted = new Set<string>();
  day = 1;

  open(number: bigint): void {
    const openedAt = number === CASH ? new Date('1965-04-01') : this.#at(0);
    this.accounts.push({ number, code: 1, openedAt });
  }

  book(from: bigint, to: bigint, amount: bigint, minute = 600): void {
    this.#add(from, -amount, minute);
    this.#add(to, amount, minute);
  }

  /** Books at random, and also in the first and in the last minute of the day. */
  bookDay(count: number): void {
    for (let i = 0; i < count; i += 1) {
      const { number } = random.pick(this.accounts.slice(1));
      const minute = Math.round((i * 1_439) / (count - 1));
      // The first hour has only deposits, so that no single booking makes up for all of them.
      const sign = minute < 60 ? 1 : random.pick([1, -1]);
      this.book(CASH, number, BigInt(sign * random.integer(100_000, 500_000)), minute);
    }
  }

  async post(reference: bigint, account: bigint, amount: bigint) {
    if (!this.accounts.some(({ number }) => number === account)) return 'refused' as const;
    if (!this.#posted.has(`${reference} ${account}`)) this.#add(account, amount, 600);
    this.#posted.add(`${reference} ${account}`);
    return 'booked' as const;
  }

  /** Writes the balances of the days since `firstDay` as a Swiss spreadsheet would. */
  export(name: string, firstDay = this.day): void {
    const balances = new Map(this.accounts.map(({ number }) => [number, 0n]));
    const rows = ['\ufeffAccount;Day;Balance'];
    for (let day = 1; day <= this.day; day += 1) {
      for (const { account, amount } of this.journal.filter((one) => one.day % 100 === day))
        balances.set(account, balances.get(account)! + amount);
      if (day < firstDay) continue;
      for (const [account, minor] of balances) {
        const francs = (Number(minor) / 100).toFixed(2).replace(/\B(?=(\d{3})+\.)/g, "'");
        rows.push(`${account};${day}.1.2026;${francs}`);
      }
    }
    writeFileSync(join(folder, name), rows.join('\r\n'));
  }

  #add(account: bigint, amount: bigint, minute: number): void {
    const [number, day] = [BigInt(this.journal.length + 1), 2026_01_00 + this.day];
    this.journal.push({ number, account, amount, day, bookedAt: this.#at(minute) });
  }

  #at(minute: number): Date {
    return new Date(Date.UTC(2026, 0, this.day, -1, minute));
  }
}

const core = new Core();

beforeAll(async () => {
  const cluster = await startCluster(defer, tempFolder(defer));
  client = connect(defer, cluster.addresses);
  servers = cluster.addresses.join();
}, 120_000);

async function evenkeel(line: string) {
  const command = new Command(defer, line.split(' '), { EVENKEEL_SERVERS: servers }, folder);
  const { code } = await command.ended;
  return { code, stdout: command.stdout, stderr: command.stderr };
}

async function findings(line: string, code: number): Promise<Record<string, unknown>[]> {
  const end = await evenkeel(`${line} --json`);
  expect(end.code, end.stderr + end.stdout).toBe(code);
  return end.stdout
    .trimEnd()
    .split('\n')
    .map((json) => JSON.parse(json));
}

async function dualRun(...moved: [bigint, bigint][]): Promise<DualRun> {
  return new DualRun(client, { ledger: LEDGER, units: (await client.topology()).units, moved });
}

async function bridgesHold(): Promise<bigint> {
  const { ledgers } = await client.trialBalance(undefined, { ledger: LEDGER });
  const bridges = ledgers[0]!.codes.find(({ code }) => code === BRIDGE)!;
  return bridges.creditsPosted - bridges.debitsPosted;
}

// Each test goes on from the one before it, as the steps of the page do.
test('the past is imported, also by a second run, and agrees on every day', async () => {
  expect(OTHERS).toEqual([]);
  expect(await evenkeel(ADD_LEDGER!)).toMatchObject({ code: 0 });
  for (const number of [CASH, 1007n, 1008n, 2042n, 2043n]) core.open(number);
  for (let number = 1900n; number < 2040n; number += 1n) core.open(number);
  for (; core.day <= 10; core.day += 1) {
    for (let i = 0; i < 15; i += 1) core.open(BigInt(3_000 + core.day * 20 + i));
    core.bookDay(500);
  }
  core.day = 10;
  const run = await dualRun();
  await run.importAccounts(core.accounts);
  await run.importPostings(core.journal.slice(0, 333));
  await run.importAccounts(core.accounts);
  await run.importPostings(core.journal);
  core.export('history.csv', 1);

  const [right, inUtc] = await Promise.all([
    evenkeel(HISTORY!),
    findings(`${HISTORY} --time-zone UTC --accounts 1-9999`, 1),
  ]);
  expect(right).toMatchObject({
    code: 0,
    stdout:
      'compared 2950 balances of 2026-01-01 to 2026-01-10, up to 2026-01-10T23:00:00Z\nok: 295 accounts agree\n',
  });
  // The first hour of each day in Zurich then counts for the day before.
  expect(inUtc[0]).toMatchObject({ account: '1', suspect: { reason: 'from_here_on' } });
}, 120_000);

test('an import names the account whose date is invalid or out of order', async () => {
  const run = await dualRun();
  const importing = (...dates: string[]) =>
    run.importAccounts(
      dates.map((date, i) => ({ number: 7_000n + BigInt(i), code: 1, openedAt: new Date(date) })),
    );
  await expect(importing('0000-00-00')).rejects.toThrow('account 7000: its date is invalid');
  await expect(importing('1965-04-01', '1964-04-01')).rejects.toThrow('account 7001: 1964-04-01');
});

test('a mirror that errs is found out, with the day and the transfer', async () => {
  const run = await dualRun();
  const known = core.journal.length;
  core.day = 11;
  core.bookDay(50);
  core.day = 12;
  for (const amount of [3_00n, 77_70n, 5_00n]) core.book(CASH, 1007n, amount);
  core.book(CASH, 1008n, 9_99n);
  core.open(5_000n);
  core.export('close.csv', 11);
  const news = core.journal.slice(known);
  const [twice, lost] = [news.at(-5)!, news.at(-1)!];
  const stray = { ...lost, number: 2_000_000n, account: 6_000n };
  const mirrored = [...news.slice(0, -1), { ...twice, number: 1_000_000n }, stray];
  await run.mirror([{ number: 6_000n, code: 1, openedAt: new Date() }], mirrored);

  const [found, text] = await Promise.all([findings(CLOSE!, 1), evenkeel(CLOSE!)]);
  const transfer = (number: bigint) => `0x${((BigInt(LEDGER) << 64n) | number).toString(16)}`;
  const days = { day: '2026-01-12', agreedOn: '2026-01-11', agreesAgainOn: null };
  expect(
    found.toSorted((a, b) => Number(a.account ?? Infinity) - Number(b.account ?? Infinity)),
  ).toMatchObject([
    {
      ...{ kind: 'differs', account: '1007', ...days, difference: '7770', transfers: 4 },
      firstTransfer: { id: transfer(news.at(-7)!.number), change: '300' },
      suspect: { reason: 'same_amount', transfer: { id: transfer(1_000_000n) }, alike: 2 },
    },
    { kind: 'differs', account: '1008', ...days, difference: '-999', firstTransfer: null },
    { kind: 'not_in_ledger', account: '5000', oldBalance: '0', file: 'close.csv' },
    { kind: 'not_in_file', account: '6000', ledgerBalance: '999' },
    { kind: 'summary', ok: false, agree: 293, differ: 2, notInLedger: 1, notInFile: 1 },
  ]);
  // The page shows this exact report, except for amounts and times.
  const shape = (report: string) => report.replace(/-?\d[\d,.]* CHF|\S+Z/g, '').trim();
  expect(shape(text.stdout)).toBe(shape(/```text\n(account [^`]*)```/.exec(PAGE)![1]!));

  await run.mirror(core.accounts.slice(-1), [
    ...news,
    { ...twice, number: 1_000_001n, amount: -twice.amount },
    { ...stray, number: 2_000_001n, amount: -stray.amount },
  ]);
  const [mended, trial] = await Promise.all([evenkeel(CLOSE!), evenkeel(TRIAL_BALANCE!)]);
  expect([mended.code, trial.code, await bridgesHold()]).toEqual([0, 0, 0n]);
}, 120_000);

test('a range moves, and payments find each account in the system that owns it', async () => {
  core.day = 13;
  core.export('frozen.csv');
  expect(await findings(FROZEN!, 0)).toMatchObject([{ ok: true, agree: 102 }]);

  const run = await dualRun([1000n, 1999n]);
  const known = core.journal.length;
  const balances = async () =>
    (await client.lookupAccounts([1007n, 1008n, 2042n, 2043n].map(idOf))).map(
      ({ creditsPosted, debitsPosted }) => creditsPosted - debitsPosted,
    );
  const before = await balances();
  const payments = [
    { from: 1007n, to: 1008n, amount: 1n },
    { from: 1007n, to: 2042n, amount: 20n },
    { from: 2043n, to: 1008n, amount: 300n },
    { from: 2042n, to: 2043n, amount: 4_000n },
  ].map((payment) => ({ ...payment, id: id(), code: 1, day: 2026_01_13 }));
  for (const payment of [...payments, ...payments]) expect(await run.pay(payment, core)).toBe(true);
  expect(await run.pay({ ...payments[2]!, id: id(), from: 9_999n }, core)).toBe(false);
  await run.mirror([], core.journal.slice(known));
  const changes = (await balances()).map((balance, i) => balance - before[i]!);
  expect([changes, await bridgesHold()]).toEqual([[-21n, 301n, -3_980n, 3_700n], 0n]);

  core.export('close.csv');
  expect(await findings(CLOSE_OF_REST!, 0)).toMatchObject([{ ok: true, agree: 194 }]);
  core.book(CASH, 1007n, 1n);
  await expect(run.mirror([], core.journal.slice(-2))).rejects.toThrow(/1007, which has moved/);
}, 120_000);

test('only what is posted counts, between units and on spread accounts too', async () => {
  const [own, payer, payee] = [spreadAccountId(1n), 11n, await client.partyIn(1)];
  const other = await client.partyIn(2);
  const euro = { ledger: 978, code: 1 };
  await client.createAccounts([
    { id: own, ...euro, flags: AccountFlag.spread },
    ...[payer, payee, other].map((one) => ({ id: one, ...euro, userData32: 5 })),
  ]);
  const transfer = (debitAccountId: bigint, creditAccountId: bigint, amount: bigint) => ({
    ...{ id: id(), debitAccountId, creditAccountId, amount, ...euro, userData32: 2026_01_05 },
  });
  const hold = pending(transfer(payee, other, 500n));
  await client.createTransfers([transfer(own, payer, 100n), transfer(own, payee, 7n), hold]);
  await client.transfer(pending(transfer(payer, other, 9_000n)));
  await client.transfer(post(hold, { id: id(), amount: 420n }));
  await expect.poll(async () => (await client.accountBalance(other)).creditsPosted).toBe(420n);
  const rows = [`${own},107`, `${payer},-100`, `${payee},413`, `${other},-420`];
  writeFileSync(join(folder, 'debits.csv'), rows.join('\n'));
  writeFileSync(join(folder, 'five.csv'), '5,0');
  const form = '--ledger EUR --account-column 1 --balance-column 2 --day 2026-01-05 --minor-units';
  const line = `compare debits.csv ${form} --day-by user-data-32`;
  const [right, mirrored, namesakes] = await Promise.all([
    findings(`${line} --positive debit`, 0),
    evenkeel(line),
    findings(`compare five.csv ${form} --number-in user-data-32`, 1),
  ]);
  expect(right).toMatchObject([{ agree: 4 }]);
  expect(mirrored.stdout).toContain('4 accounts differ by their sign: is it --positive debit?');
  expect(namesakes).toMatchObject([{ kind: 'ambiguous', ids: { length: 3 } }, { ok: false }]);
}, 120_000);

test('a report with a column for each side is read, and what is left out is reported', async () => {
  const report = [
    'Saldenliste',
    'Konto|Name|Soll|Haben',
    '999999|\xcd\xf5\xab||5.00|',
    '5555||0|0',
    'Summe||5.00|',
  ];
  writeFileSync(join(folder, 'report.txt'), `${report.join('\n')}\n`, 'latin1');
  const columns = '--account-column Konto --debit-column Soll --credit-column Haben';
  const line = `compare report.txt --ledger CHF --day 2026-01-05 --listed-only ${columns}`;
  const { code, stdout, stderr } = await evenkeel(`${line} --encoding gbk`);
  expect(code, stderr).toBe(1);
  expect(stdout).toMatch(/account 999999 is not in the ledger.* has -5.00 CHF/);
  expect(stderr).toContain('report.txt:5: left out as a total: "Summe||5.00|"');
});

test('a scheduler can tell a bad file and a lost cluster from a difference', async () => {
  const refusal = async (name: string, rows: string) => {
    writeFileSync(join(folder, name), `account,day,balance\n${rows}`);
    const { code, stdout, stderr } = await evenkeel(`compare ${name} --ledger CHF`);
    return `${code} ${stdout}${/^evenkeel: .*/m.exec(stderr)?.[0]}`;
  };
  const [empty, twice, early, lost] = await Promise.all([
    refusal('empty.csv', ''),
    refusal('twice.csv', '1,20260101,1\n1,20260101,2\n'),
    refusal('early.csv', '1,22000101,1\n'),
    evenkeel(`${CLOSE} --servers 127.0.0.1:${await freePortRange(1)}`),
  ]);
  expect(empty).toBe('2 evenkeel: wrong_usage: empty.csv: has no balance in CHF');
  expect(twice).toMatch(
    /^2 evenkeel: wrong_usage: twice.csv:3: account 1 has another balance .* twice.csv:2/,
  );
  expect(early).toMatch(/^2 evenkeel: wrong_usage: early.csv:2: the day 2200-01-01 lasts until/);
  expect(lost).toMatchObject({ code: 3, stdout: '' });
}, 120_000);
