// What must hold after every step. The customers are silent meanwhile.

import { deepStrictEqual, ok, rejects } from 'node:assert/strict';
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { DuckDBInstance } from '@duckdb/node-api';
import {
  balanceSheet,
  type Day,
  Deposit,
  depositStandingOf,
  Loan,
  overdraftOf,
  profitAndLoss,
  standingOf,
} from '../../bank/index.ts';
import { AccountFlag, EvenkeelClient, TransferFlag } from '../../client/index.ts';
import { DAY_NS } from '../../proto/time.ts';
import { ERASED_MS_MAX, filesWith } from '../live/support/erased.ts';
import { keysOf, unarchived } from './books.ts';
import type { Customers } from './customers.ts';
import type { Life } from './life.ts';
import { isPastDue } from './model.ts';
import { LEDGER } from './orders.ts';
import { checkPapers, PAPERS } from './papers.ts';
import { isUpgraded } from './servers.ts';
import { closeFormers, cosign } from './witness.ts';

const RETRIES = 12;
const NOT_POSTED = TransferFlag.pending | TransferFlag.voidPendingTransfer;

export async function checkAll(life: Life): Promise<void> {
  await checkTransfers(life);
  await checkRetries(life);
  await checkProtection(life);
  await Promise.all([
    checkBalances(life),
    checkDebts(life),
    checkSpenders(life),
    checkReport(life),
  ]);
  await Promise.all([checkFeed(life), checkAudit(life)]);
  await Promise.all([checkArchived(life), checkErased(life)]);
}

/** Checks that rights, four eyes and the ledger's reservation survive promotions and restores. */
async function checkProtection(life: Life): Promise<void> {
  const { office, customers, setting } = life;
  const { ledgers } = await customers.client.topology();
  const { isReserved = false } = ledgers.find(({ number }) => number === LEDGER)!;
  const ann = new EvenkeelClient({ addresses: office.addresses, tls: office.tlsOf('ann') });
  const { inForce, fourEyes } = await ann.grants().finally(() => ann.close());
  const rights = fourEyes ? 'four eyes' : inForce ? 'on' : 'off';
  deepStrictEqual({ rights, isReserved }, { rights: setting.rights, isReserved: true });
}

async function checkTransfers(life: Life): Promise<void> {
  const orders = unarchived(life);
  for (let at = 0; at < orders.length; at += 1_000) {
    const some = orders.slice(at, at + 1_000);
    const rows = await life.customers.client.lookupTransfers(
      some.map(({ id }) => id!),
      { notes: true },
    );
    const texts = new Map(rows.map(({ id, note }) => [id, note?.text || undefined]));
    for (const { id, what, text } of some) {
      ok(texts.has(id!), `${what} was acknowledged, and is lost`);
      const kept = text !== undefined && life.erased.has(text) ? undefined : text;
      deepStrictEqual(texts.get(id!), kept, `the note of ${what}`);
    }
  }
}

/** The balances show afterwards that none was booked again. */
async function checkRetries({ customers, random, erased, horizon }: Life): Promise<void> {
  // The text of a transfer that is sent again goes into the log.
  const orders = customers.acknowledged.filter(({ text }) => !erased.has(text!));
  const some = Array.from({ length: RETRIES }, () => random.pick(orders));
  const statuses = await customers.resend(some);
  for (const [i, { what, day }] of some.entries()) {
    const mayBeArchived = day <= (horizon?.day ?? 0);
    const isRight = mayBeArchived ? statuses[i] !== 'created' : statuses[i] === 'exists';
    ok(isRight, `${what}, sent again, got ${statuses[i]}`);
  }
}

async function checkBalances({ customers: { client, accounts }, model }: Life): Promise<void> {
  const found = await client.lookupAccounts([...accounts.values()]);
  const currents = [...accounts.keys()].map((party, i) => {
    const { creditsPosted, debitsPosted, debitsPending: held } = found[i]!;
    return [party, { balance: creditsPosted - debitsPosted, held }] as const;
  });
  deepStrictEqual(new Map(currents), model.currents);
}

async function checkDebts({ customers: { institution }, model }: Life): Promise<void> {
  const lines = model.lines.map((line) => ({ ...line, number: 0 }));
  for (const { party, number, principal, interest } of [...lines, ...model.loans]) {
    const standing = await standingOf(await Loan.load(institution, party, number));
    deepStrictEqual(
      { party, number, principal: standing.principal, owed: standing.owed },
      { party, number, principal, owed: principal + interest },
    );
  }
  for (const savings of model.savings) {
    const { party } = savings;
    const standing = await depositStandingOf((await Deposit.find(institution, party, 1))!);
    const found = { principal: standing.balance, interest: standing.accrued };
    deepStrictEqual({ ...savings, ...found }, savings);
  }
}

async function checkSpenders({ customers: { client, institution }, model }: Life): Promise<void> {
  for (const spender of model.spenders) {
    const { limit, balance, interest, claim, daysPastDue } = await overdraftOf(
      institution,
      spender.party,
    );
    const [account] = await client.lookupAccounts([spender.account]);
    const isClosed = (account!.flags & AccountFlag.closed) !== 0;
    deepStrictEqual(
      { ...spender, limit, balance, interest, claim, isClosed, isPastDue: daysPastDue > 0 },
      { ...spender, isPastDue: isPastDue(spender) },
    );
  }
}

async function checkReport({ customers, model, firstDay }: Life): Promise<void> {
  if (model.day === firstDay) return;
  const report = await profitAndLoss(customers.institution, { from: firstDay, to: model.day - 1 });
  deepStrictEqual(
    { income: report.income.total, expenses: report.expenses.total },
    { income: model.income, expenses: model.expenses },
  );
  const { assets, liabilities } = await balanceSheet(customers.institution, model.day - 1);
  const [owed, owing] = [assets, liabilities].map(
    ({ lines }) => lines.find(({ kind }) => kind === 'between_units')?.amount ?? 0n,
  ) as [bigint, bigint];
  deepStrictEqual(
    { betweenUnits: owed - owing },
    { betweenUnits: await acrossMidnight(customers, model.day) },
  );
  // Money that is credited and not yet debited adds to both sides.
  deepStrictEqual(
    { assets: assets.total - owed, liabilities: liabilities.total - owed },
    model.sheet,
  );
}

/**
 * Gives what customers' payments have debited since the day began, less what they have credited.
 * Several may lie across midnight, because the servers' clocks do not reach it together.
 */
async function acrossMidnight({ client, accounts }: Customers, day: Day): Promise<bigint> {
  const ids = new Set(accounts.values());
  let sum = 0n;
  for (const id of ids) {
    for await (const row of client.statement(id, { from: BigInt(day) * DAY_NS })) {
      const isPayment = ids.has(row.debitAccountId) && ids.has(row.creditAccountId);
      if (!isPayment || (row.flags & NOT_POSTED) !== 0) continue;
      sum += row.debitAccountId === id ? row.amount : -row.amount;
    }
  }
  return sum;
}

async function checkFeed({ office, customers, model, feed }: Life): Promise<void> {
  await office.type(`feed ./${feed.folder} --until now ${feed.flags}`, { as: 'reports' });
  const orders = customers.acknowledged.slice(feed.from).filter(({ id }) => id);
  if (orders.length === 0) return;
  const duck = await DuckDBInstance.create(':memory:', { autoinstall_known_extensions: 'false' });
  const connection = await duck.connect();
  const events = `read_parquet('${office.path(feed.folder)}/evenkeel/*/*/*.parquet')`;
  const pairs = async (sql: string) =>
    new Map((await connection.runAndReadAll(sql)).getRowsJson() as [string, string][]);
  const sides = await pairs(
    `select id, string_agg(side, ',' order by side) from ${events} where kind <> 'account_created' group by id`,
  );
  const repeated = await pairs(
    `select id, kind from ${events} group by id, kind, unit having count(*) > 1`,
  );
  const balances = await pairs(
    `select id, sum(amount)::varchar from (select credit_account_id as id, credited as amount from ${events}
      union all select debit_account_id, -debited from ${events}) group by id`,
  );
  connection.closeSync();
  duck.closeSync();
  for (const { id, what } of orders) ok(sides.has(`${id}`), `the feed lacks ${what}`);
  for (const [id, all] of sides)
    ok(['both', 'credit,debit'].includes(all), `the feed has ${all} of ${id}`);
  deepStrictEqual(repeated, new Map());
  if (feed.from > 0) return;
  // These also have the interest and the instalments that the bank has booked by itself.
  for (const [party, id] of customers.accounts)
    deepStrictEqual([id, balances.get(`${id}`)], [id, `${model.currents.get(party)!.balance}`]);
}

/**
 * An archived transfer is refused by reads, and can be proved from the backup, also by a successor.
 */
async function checkArchived(life: Life): Promise<void> {
  const { office, customers, archived } = life;
  if (archived === null) return;
  await rejects(customers.client.lookupTransfers([archived.id]), { code: 'archived' });
  rmSync(office.path('proof'), { recursive: true, force: true });
  const backup = `--backup ${archived.place} ${keysOf(life).identity}`;
  await office.once(`audit prove transfer ${archived.id} proof ${backup}`, { as: 'backup' });
  await office.once('audit verify proof --policy policy.txt');
}

/** The auditor keeps the checkpoint of each visit, and has the next bundle extend it. */
async function checkAudit(life: Life): Promise<void> {
  const { office } = life;
  const since = existsSync(office.path('checkpoint')) ? '--since checkpoint' : '';
  const former = life.hasSucceeded ? '--former-policy audited-policy.txt' : '';
  await savePolicy(life);
  const before = () => rmSync(office.path('bundle'), { recursive: true, force: true });
  await office.type(`audit export bundle ${since}`, { as: 'backup', before });
  // The previous release can't close a former cluster's logs.
  if (life.hasSucceeded && isUpgraded(life)) await closeFormers(life);
  await cosign(life, '--bundle bundle -o seen.json');
  const witnessed = '--witnesses witnesses.txt --witnessed seen.json';
  const papers = isUpgraded(life) ? `--csv ${PAPERS}` : '';
  rmSync(office.path(PAPERS), { recursive: true, force: true });
  await office.once(
    `audit verify bundle --policy policy.txt ${since} ${former} ${witnessed} ${papers}`,
  );
  if (papers !== '') checkPapers(life);
  copyFileSync(office.path('bundle/epochs/checkpoint'), office.path('checkpoint'));
  copyFileSync(office.path('policy.txt'), office.path('audited-policy.txt'));
  life.hasSucceeded = false;
}

export async function savePolicy({ office }: Life): Promise<void> {
  writeFileSync(office.path('policy.txt'), await office.type('audit policy', { as: 'backup' }));
}

async function checkErased({ office, erased }: Life): Promise<void> {
  for (const { log } of office.machines)
    for (const text of erased) ok(!readFileSync(log).includes(text), `${log} has ${text}`);
  const found = () =>
    office.machines.flatMap(({ data }) =>
      [...erased].flatMap((text) =>
        filesWith(text, { folder: data }).map((file) => `${data}/${file}: ${text}`),
      ),
    );
  for (const end = performance.now() + ERASED_MS_MAX; found().length > 0; await sleep(3_000))
    ok(performance.now() < end, `erased texts are left: ${found().join(', ')}`);
}
