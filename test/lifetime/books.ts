// The steps by which operators keep the books, as bank.md, notes.md, backup.md and archive.md give them.
import { deepStrictEqual, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync } from 'node:fs';
import { formatDay } from '../../bank/index.ts';
import { id } from '../../client/index.ts';
import { filesWith } from '../live/support/erased.ts';
import { wakeOn } from './clock.ts';
import type { Acknowledged } from './customers.ts';
import type { Life } from './life.ts';
import { STORE } from './office.ts';
import { LEDGER } from './orders.ts';
import { BUCKET } from './servers.ts';
import { coverInterest, makeOverdraftGoBad, writeOffs } from './spenders.ts';

export const DAYS_MAX = 100;
/** A horizon must be this far back. */
const HORIZON_DAYS = 36;
/** The amount that a block freezes: more than any customer has. */
const FROZEN = 900_000_000_00n;

export async function closeDays(life: Life): Promise<string> {
  const { office, customers, model, random, onFailure } = life;
  const days = random.pick([9, 40, 70, DAYS_MAX, DAYS_MAX]);
  await customers.finish();
  await makeOverdraftGoBad(customers);
  customers.paysOnly = true;
  customers.start(onFailure);
  // A late runner corrects interest on the day on which it runs. Reports have that day once it is closed too.
  for (const jump of [days - 1, 1]) {
    for (let i = 0; i < jump; i += 1) model.closeDay();
    await wakeOn(model.day);
    await office.type('day close', { as: 'core' });
    await customers.finish(coverInterest(customers));
    customers.start(onFailure);
  }
  await customers.finish();
  await customers.finish(writeOffs(customers));
  customers.paysOnly = false;
  customers.start(onFailure);
  await office.type('day check', { as: 'core' });
  return `${days}, until ${formatDay(model.day)}`;
}

/** Blocks a customer, or lifts the block that stands. */
export async function block(life: Life): Promise<string> {
  const { office, customers, model, random, blocks } = life;
  const party = blocks.size > 1 ? random.pick([...blocks.keys()]) : random.pick(customers.payers);
  const [standing, account] = [blocks.get(party), customers.accounts.get(party)!];
  if (standing !== undefined) {
    await office.type(`block lift ${standing.id} --id ${id()}`, { as: 'ann' });
    await customers.finish();
    model.credit(party, 0n, -standing.frozen);
    blocks.delete(party);
    customers.blocked.delete(party);
    return `lifted for customer ${party}`;
  }
  const added = { id: id(), frozen: random.chance(0.5) ? FROZEN : 0n };
  const kind = added.frozen > 0n ? `--amount ${added.frozen / 100n}` : '--debits';
  blocks.set(party, added);
  model.credit(party, 0n, added.frozen);
  customers.blocked.add(party);
  await office.type(`block add ${account} ${kind} --reason Order --id ${added.id}`, {
    as: 'ann',
  });
  await office.untilHealthy();
  const way = { debitAccountId: account, creditAccountId: customers.institution.own('cash') };
  const { status } = await customers.client.transfer({
    id: id(),
    ...way,
    amount: 1n,
    ledger: LEDGER,
    code: 1,
  });
  deepStrictEqual(status, kind === '--debits' ? 'debit_account_blocked' : 'exceeds_credits');
  return `${kind} for customer ${party}`;
}

/** The servers must still have these. */
export function unarchived({ customers, horizon }: Life): Acknowledged[] {
  return customers.acknowledged.filter(({ id, day }) => id && day > (horizon?.day ?? 0));
}

export function erasable(life: Life): { id?: bigint; text?: string | undefined }[] {
  return unarchived(life).filter(({ text }) => text && !life.erased.has(text));
}

export async function erase(life: Life): Promise<string> {
  const { office, random, erased } = life;
  const all = erasable(life);
  const orders = [...new Set([random.pick(all), all.at(-1)!])];
  const { data } = office.machines.find(({ isFar }) => isFar)!;
  ok(filesWith(orders[0]!.text!, { folder: data }).length > 0, 'no search would find this text');
  await office.type(`note erase ${orders.map(({ id }) => id).join(' ')}`, { as: 'ann' });
  for (const { text } of orders) erased.add(text!);
  return `${orders.length} notes`;
}

/** Returns the backup location of a cluster. Each cluster has its own. */
export function locationOf({ setting, clusters }: Life, cluster = clusters): string {
  return `${setting.hasBucket ? `s3://${BUCKET}` : STORE}/backup-${cluster}`;
}

/** Gives the options with which a backup is written, and read. */
export function keysOf({ office, setting }: Life): { recipient: string; identity: string } {
  if (!setting.isEncrypted) return { recipient: '', identity: '' };
  const file = office.path('identity.txt');
  if (!existsSync(file)) execFileSync('age-keygen', ['-o', file], { stdio: 'ignore' });
  const key = execFileSync('age-keygen', ['-y', file], { encoding: 'utf8' }).trim();
  return { recipient: `--recipient ${key}`, identity: '--identity identity.txt' };
}

export async function backUp(life: Life): Promise<string> {
  const { office, model, cuts } = life;
  const [backup, { recipient, identity }] = [
    `backup ${locationOf(life)} --policy policy.txt`,
    keysOf(life),
  ];
  await office.type(`${backup} ${recipient} --access-log`, { as: 'backup' });
  cuts.push(model.day);
  await office.type(`${backup} --verify ${identity}`);
  // A later policy may lack the servers that have signed this cut.
  copyFileSync(life.office.path('policy.txt'), life.office.path('backup-policy.txt'));
  return locationOf(life);
}

/** Gives the day of the cut up to which the cluster could archive now. */
export function nextHorizon({ cuts, model, horizon }: Life): number | undefined {
  return cuts.findLast((day) => day <= model.day - HORIZON_DAYS && day > (horizon?.day ?? 0));
}

export async function archive(life: Life): Promise<string> {
  const { office } = life;
  const day = nextHorizon(life);
  ok(day !== undefined, `archiving needs a backup that is ${HORIZON_DAYS} days old`);
  await backUp(life);
  const { recipient, identity } = keysOf(life);
  const shared = `--before ${formatDay(day + 1)} --policy policy.txt ${identity}`;
  await office.type(`backup ${locationOf(life)} --base ${shared} ${recipient}`);
  const line = `archive --backup ${locationOf(life)} ${shared}`;
  const plan = await office.json<{ confirmation: string; epoch: number }>(`${line} --dry-run`, {
    as: 'ann',
  });
  // The salaries precede every backup. Other payments of the horizon's day may come after its cut.
  const gone = unarchived(life).findLast(
    (order) => order.what.startsWith('a salary') || (order.text && order.day < day),
  );
  if (gone !== undefined) life.archived = { id: gone.id!, place: locationOf(life) };
  life.horizon = { day, epoch: plan.epoch };
  await office.type(`${line} --confirm ${plan.confirmation}`, { as: 'ann' });
  return `up to ${formatDay(day)}`;
}
