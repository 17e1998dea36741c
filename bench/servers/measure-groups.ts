import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { measureBusiest } from './busiest-thread.ts';

// CPU time of the busiest logic thread of nine servers for each transfer, where clients stay with the
// first server of their zone, and where they spread over all three:
//   node bench/servers/measure-groups.ts

/** In this order a steady drift of the machine favours neither form. */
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
