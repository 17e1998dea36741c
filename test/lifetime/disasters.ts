// The steps after which another cluster keeps the books, as city-loss.md and backup.md give them.
import { ok } from 'node:assert/strict';
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EVENKEEL } from '../live/support/command.ts';
import { backUp, keysOf, locationOf } from './books.ts';
import { savePolicy } from './checks.ts';
import type { Acknowledged } from './customers.ts';
import { copyOntoDisk } from './disk.ts';
import type { Life } from './life.ts';
import type { Machine } from './machine.ts';
import { STORE } from './office.ts';
import {
  ADDING,
  buy,
  fetchFiles,
  followServers,
  grantRoles,
  installJoiner,
  layoutOf,
  setArbiter,
  startAll,
  untilPlaced,
} from './servers.ts';

/** The customers go on for this long with what will be lost. */
const LOST_MS = 2_000;
const ALONE = 'city_went_on_alone';

interface PromotionPlan {
  readonly confirmation: string;
  readonly isLossless: boolean;
  readonly resendFrom: string;
}

export async function loseCity(life: Life, salvages: boolean): Promise<string> {
  const { office, customers, setting } = life;
  const far = office.machines.find(({ isFar }) => isFar)!;
  const near = office.machines.filter((machine) => machine !== far);
  const first = customers.acknowledged.length;
  await sleep(LOST_MS);
  if (!setting.hasArbiter) far.signal('SIGSTOP');
  await sleep(LOST_MS);
  await Promise.all([...near, far].map((machine) => machine.stop('SIGKILL')));
  await customers.halt();
  office.machines = [far];

  const promote = `promote --config ${office.path('etc/config.json')}`;
  const wasAlone = (await office.type(promote, { on: far, mayRefuse: ALONE })).includes(ALONE);
  const line = `${promote} ${wasAlone ? '--accept-loss' : ''}`;
  const { confirmation, isLossless, resendFrom } = await office.json<PromotionPlan>(line, {
    on: far,
  });
  await office.type(`${line} --confirm ${confirmation} --reason Flood`, { on: far });
  far.start();
  await office.untilHealthy();
  await customers.connect();
  const former = join(
    far.data,
    readdirSync(far.data).find((name) => name.startsWith('former-cluster-'))!,
  );
  const lost = await lostAmong(life, customers.acknowledged.slice(first));
  ok(isLossless || !setting.hasArbiter || wasAlone, 'the report admits loss under an arbiter');
  assertNamed(lost, isLossless ? Infinity : Number(BigInt(resendFrom) / 1_000_000n));
  if (salvages) await salvage(life, near, `${former}/report.json`, lost);
  else await customers.resend(customers.acknowledged.slice(first));
  await customers.finish();
  // These keep the texts of notes, whatever is erased.
  rmSync(former, { recursive: true });
  for (const machine of near) machine.loseDisk();

  await followServers(life);
  customers.start(life.onFailure);
  fetchFiles(life, far);
  for (const zone of ['hz1', 'hz2']) {
    const adding = (await installJoiner(life, zone)).find((line) => line.startsWith('member add'))!;
    await office.type(`zone add ${zone} --city hangzhou --leader-weight 1`, ADDING);
    await office.type(adding, ADDING);
    await untilPlaced(life);
  }
  await office.type('zone set sh1 --leader-weight 0', { as: 'ann' });
  await customers.finish();
  await customers.connect();
  await succeed(life);
  return `${lost.length} orders were lost, and ${salvages ? 'salvaged' : 'sent again'}`;
}

async function lostAmong({ customers }: Life, orders: Acknowledged[]): Promise<Acknowledged[]> {
  const ids = orders.flatMap(({ id }) => id ?? []);
  const rows = ids.length === 0 ? [] : await customers.client.lookupTransfers(ids);
  return orders.filter(({ id }) => id && !rows.some((row) => row.id === id));
}

/** The operator was told that only what was answered from this time on may be lost. */
function assertNamed(lost: readonly Acknowledged[], fromMs: number): void {
  for (const { what, answeredMs } of lost)
    ok(
      answeredMs >= fromMs,
      `${what} is lost, and was answered at ${answeredMs}, before ${fromMs}`,
    );
}

async function salvage(
  { office }: Life,
  machines: readonly Machine[],
  report: string,
  lost: Acknowledged[],
): Promise<void> {
  const disks = `${machines.map(({ data }) => data).join(' ')} --report ${report}`;
  // Only the newer release reads the disk of a server that was upgraded.
  const isNewer = machines.some(({ options }) => options.program === EVENKEEL);
  const typed = { as: 'rescue', program: isNewer ? EVENKEEL : office.program } as const;
  const lines = (await office.type(`salvage ${disks} --jsonl`, typed)).trim().split('\n');
  const missing = lines.map((line) => JSON.parse(line)).filter(({ state }) => state === 'missing');
  for (const { id, what } of lost)
    ok(
      missing.some((line) => BigInt(line.id) === id),
      `${what} is lost, and salvage does not name it`,
    );
  await office.type(`salvage ${disks} --book`, typed);
}

export async function restore(life: Life): Promise<string> {
  const { office, customers, setting } = life;
  const first = customers.acknowledged.length;
  await sleep(LOST_MS);
  const backedUpMs = Date.now();
  await backUp(life);
  await sleep(LOST_MS);
  const old = office.machines;
  await Promise.all(old.map((machine) => machine.stop('SIGKILL')));
  await customers.halt();
  for (const machine of old) machine.loseDisk();

  office.machines = ['hz1', 'hz2', 'sh1'].map((zone) => buy(life, zone));
  office.folder = `retail-${life.clusters + 1}`;
  const into = office.path(STORE, office.folder);
  const options = `--policy backup-policy.txt --into ${into} ${keysOf(life).identity}`;
  const before = () => rmSync(into, { recursive: true, force: true });
  await office.type(`restore ${locationOf(life)} ${options} ${layoutOf(life)}`, { before });
  cpSync(into, office.path(office.folder), { recursive: true });
  for (const [i, { options, data }] of office.machines.entries())
    await copyOntoDisk(office.path(office.folder, `${options.zone}-${i + 1}-data`), data);
  const hadRights = setting.rights !== 'off';
  if (!hadRights) setting.rights = 'on';
  await startAll(life);
  if (!hadRights) await grantRoles(life);
  await customers.connect();
  const flags = `--from ${new Date().toISOString()}`;
  const lost = await lostAmong(life, customers.acknowledged.slice(first));
  assertNamed(lost, backedUpMs);
  const start =
    life.horizon === null ? { from: 0, flags: '' } : { from: customers.acknowledged.length, flags };
  life.feed = { folder: `lake-${life.clusters + 1}`, ...start };
  await customers.resend(customers.acknowledged.slice(first));
  await customers.finish();
  await succeed(life);
  return `${lost.length} orders were lost, and sent again`;
}

/** A new cluster needs a new arbiter, a new policy and a new location for its backups. */
async function succeed(life: Life): Promise<void> {
  const { office, horizon } = life;
  const former = locationOf(life);
  Object.assign(life, { clusters: life.clusters + 1, cuts: [], hasSucceeded: true });
  await setArbiter(life);
  await savePolicy(life);
  if (horizon !== null) {
    const { recipient, identity } = keysOf(life);
    const base = `--copy-base ${former} --from ${horizon.epoch} --policy backup-policy.txt`;
    await office.type(`backup ${locationOf(life)} ${base} ${recipient} ${identity}`, {
      as: 'backup',
    });
  }
  await backUp(life);
}
