import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../live/until.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { clusterOf } from '../../sim/plan/cluster.ts';
import { parsePlanText } from '../../sim/plan/parse.ts';
import type { JsonReport } from '../../sim/report/json.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

/** A busy machine takes minutes to start the servers and warm them up. */
const BUDGET_MS = 360_000;
/** How fast they are depends on the machine; all else must hold on any. */
const TIMED = ['availability', 'answered within 2 s', 'recovery time'];

test(
  'the plan of a running cluster has its placement, timeouts and distances, and runs both ways',
  async () => {
    const folder = tempFolder(onTestFinished);
    const more = { units: 2, serversPerZone: [2, 2, 1] };
    const cluster = await startCluster(onTestFinished, join(folder, 'ours'), {}, more);
    const { address } = cluster.server(1);
    const client = connect(onTestFinished, [address]);
    const placed = async () => (await client.topology()).units.map(({ placement }) => placement);
    await until('the units to be placed', BUDGET_MS, async () => (await placed()).every(Boolean));
    const file = join(folder, 'plan.json');
    const flags = ['--servers', address, '--duration', '6s', '--rate', '50', '--plan', file];
    const written = await run(onTestFinished, ['drill', 'run', 'server-crash', ...flags]);
    expect(written.code, written.stderr).toBe(0);
    const { layout, consensus, roundTrips } = clusterOf(parsePlanText(readFileSync(file, 'utf8')));
    expect(layout!.placements).toMatchObject(
      (await placed()).map((one) => ({ servers: one!.servers })),
    );
    expect(consensus).toMatchObject(TOLERANT);
    // An emulated link is never faster than its delay.
    expect(roundTrips!.find(({ zones }) => zones.includes('sh1'))!.ms).toBeGreaterThan(15);
    await cluster.stop();
    for (const command of ['run', 'live']) {
      const { stdout, stderr } = await run(onTestFinished, ['drill', command, file, '--json']);
      expect(stdout, stderr).not.toBe('');
      const { topology, checks } = JSON.parse(stdout) as JsonReport;
      expect(topology).toBe('2-2-1');
      expect(checks.filter(({ check, pass }) => !pass && !TIMED.includes(check))).toEqual([]);
    }
  },
  BUDGET_MS,
);
