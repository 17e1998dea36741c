import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { measureBusiest } from './busiest-thread.ts';

// Measures the CPU time per transfer of the busiest logic thread among nine servers, when clients
// stick to the first server of their zone, and when they spread over all three:
//   node bench/servers/measure-groups.ts

/**
 * The trials' address forms, in ABBA order, so that a steady drift in the machine's speed favours
 * neither.
 */
const FORMS = ['list', 'group', 'group', 'list'] as const;

const dataDir = mkdtempSync(join(tmpdir(), 'evenkeel-measure-'));
const times = await measureBusiest(
  { dataDir, progress: console.error, signal: new AbortController().signal },
  [{ units: 18, servers: 9 }],
  FORMS.map((addresses) => ({ crossings: null, hasFullReplica: false, addresses })),
).finally(() => rmSync(dataDir, { recursive: true }));
for (const form of new Set(FORMS)) {
  const own = times.filter((_, trial) => FORMS[trial] === form);
  console.log(`${form}: ${own.map(([nine]) => nine!.logicUs.toFixed(2)).join(', ')} µs`);
}
