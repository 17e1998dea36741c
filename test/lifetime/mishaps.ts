// Accidents of machines: a restored snapshot (rollbacks.md), and a wrong clock at boot (troubleshoot.md).
import { deepStrictEqual } from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../live/until.ts';
import { DAY_NS } from '../../proto/time.ts';
import { clockAhead } from './clock.ts';
import { copyOntoDisk, isBallast } from './disk.ts';
import type { Life } from './life.ts';
import { drawReplaceable, replaceDisk } from './servers.ts';

const WAIT_MS_MAX = 180_000;
/** Time in ms to wait after a snapshot, so that peers have recorded a later log position and detect its restore. */
const SNAPSHOT_AGE_MS_MIN = 2_000;
const ORDERS_TO_AWAIT = 10;

/** A server comes back from a snapshot of its volume. It must refuse to run, and is replaced. */
export async function restoreSnapshot(life: Life): Promise<string> {
  const { office } = life;
  const [machine, snapshot] = [drawReplaceable(life), office.path('snapshot')];
  await machine.stop('SIGKILL');
  const options = { recursive: true, verbatimSymlinks: true };
  cpSync(machine.data, snapshot, { ...options, filter: (path) => !isBallast(path) });
  machine.start();
  await office.untilHealthy();
  await untilBooked(life);
  await sleep(SNAPSHOT_AGE_MS_MIN);
  await machine.stop('SIGKILL');
  machine.loseDisk();
  await copyOntoDisk(snapshot, machine.data);
  rmSync(snapshot, { recursive: true });
  const logged = statSync(machine.log).size;
  machine.expectExit();
  machine.start();
  await until('the restored server to be refused', WAIT_MS_MAX, () =>
    readFileSync(machine.log).includes('disk_replaced', logged),
  );
  return replaceDisk(life, machine);
}

/**
 * All machines lose power. One boots with its clock ahead, and the far one stays off at first, so that
 * in a cluster of three no majority agrees on the time. The runner must close no day.
 */
export async function bootWithWrongClock(life: Life): Promise<string> {
  const { office, customers, model, random } = life;
  const near = office.machines.filter(({ isFar }) => !isFar);
  const [wrong, days] = [random.pick(near), random.pick([1, 40])];
  await Promise.all(office.machines.map((machine) => machine.stop('SIGKILL')));
  wrong.env = clockAhead(office.path('wrong-clock'), days);
  for (const machine of near) machine.start();
  await untilBooked(life);
  await office.type('day close', { as: 'core' });
  await wrong.stop();
  wrong.env = {};
  for (const machine of office.machines) machine.start();
  await office.untilHealthy();
  await customers.finish();
  const newest = await customers.client.lookupTransfers(
    customers.acknowledged.slice(-ORDERS_TO_AWAIT).flatMap(({ id }) => id ?? []),
  );
  const stamped = Math.max(...newest.map(({ timestamp }) => Number(timestamp / DAY_NS)));
  const open = await customers.institution.today();
  deepStrictEqual({ open, stamped }, { open: model.day, stamped: model.day });
  return `server ${wrong.serverId}, ${days} days ahead`;
}

/** Waits until the customers have booked some more orders. */
async function untilBooked({ customers: { acknowledged } }: Life): Promise<void> {
  const wanted = acknowledged.length + ORDERS_TO_AWAIT;
  await until('more orders to be booked', WAIT_MS_MAX, () => acknowledged.length >= wanted);
}
