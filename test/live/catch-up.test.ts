import { lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { loadAtRate, loadCount, openLoad } from '../../bench/runner/load.ts';
import { booksFilesOf } from '../../live/checks/books-files.ts';
import { ServerViews } from '../../live/checks/views.ts';
import { pinnedClientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { verifyBooks } from '../../server/books/verify/verify.ts';
import { startCluster, UNITS } from './support/cluster.ts';
import { tempFolder } from './support/defer.ts';

const BUDGET_MS = 180_000;
const COPY_MS_MAX = 60_000;
const LATE = 3;
/** At some 20 bytes each these are several times what the logs keep, so every unit must be copied. */
const TRANSFERS = 160_000;
/** Once the books are synced the log lets go of what they hold: every two seconds. */
const COMPACTED_MS = 5_000;

/**
 * Copied books are a link to their generation. The server's log can't tell: a kill may come between
 * the link and its line, and a unit may be copied twice.
 */
function copied(cluster: LocalCluster): number {
  const files = booksFilesOf(cluster.server(LATE), UNITS);
  return files.filter((file) => lstatSync(file).isSymbolicLink()).length;
}

function untilCopied(cluster: LocalCluster, units: number): Promise<unknown> {
  return until(`${units} copied units`, COPY_MS_MAX, () => copied(cluster) >= units).catch(
    (cause: unknown) => {
      const log = readFileSync(join(cluster.server(LATE).folder, 'server.log'), 'utf8');
      throw new Error(`${copied(cluster)} of ${UNITS} units are copied:\n${log.slice(-4_000)}`, {
        cause,
      });
    },
  );
}

test(
  'a server whose peers have compacted their logs fetches snapshots under load, through a kill -9',
  async () => {
    const dataDir = tempFolder(onTestFinished);
    const limits = { logKeepBytes: 2 ** 20 };
    const cluster = await startCluster(onTestFinished, dataDir, { limits });
    const clients = pinnedClientsOf(cluster);
    const others = clients.slice(0, 2);
    const load = await openLoad(others, { accounts: 400, batch: 4_000 });
    cluster.kill(LATE, 'SIGKILL', { hold: true });
    await loadCount(load, TRANSFERS);
    await sleep(COMPACTED_MS);

    const restarted = cluster.restart(LATE);
    const meanwhile = loadAtRate({ ...load, batch: 1 }, 200, 4);
    await untilCopied(cluster, 1);
    cluster.kill(LATE, 'SIGKILL');
    await Promise.all([restarted.catch(() => {}), meanwhile]);
    await untilCopied(cluster, UNITS);
    await new ServerViews(cluster).untilCaughtUp(BUDGET_MS);

    await cluster.stop();
    for (const file of booksFilesOf(cluster.server(LATE), UNITS)) {
      const { difference, rows } = verifyBooks(file, () => {});
      expect(difference).toBe(null);
      expect(rows).toBeGreaterThan(TRANSFERS / UNITS / 2);
    }
  },
  BUDGET_MS,
);
