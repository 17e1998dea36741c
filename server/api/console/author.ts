import type { AuthorLine } from '../../console/wire/metrics.ts';
import { invalid } from '../../core/codec/reader.ts';
import type { Caller } from '../access/caller.ts';
import type { AccessLog } from '../access-log/access-log.ts';
import { parseLine, recordSchema } from '../access-log/format.ts';
import { type LogSource, linesOf } from '../access-log/source.ts';
import { isAbout } from '../access-log/subjects.ts';

/** How far from a transfer's timestamp its lines are sought: a call may wait, and clocks may differ. */
const WINDOW_MS = 300_000;
const LINES_MAX = 20;

/**
 * Returns the lines of this server's access log that say who sent a transfer. The request is its id and
 * its time in ms since 1970, in decimal and with a space between them.
 */
export async function authorLines(
  log: AccessLog,
  caller: Caller,
  request: Buffer,
): Promise<AuthorLine[]> {
  const [, id, time] = /^(\d{1,39}) (\d{1,15})$/.exec(request.toString('latin1')) ?? [];
  if (id === undefined) throw invalid("the request must be a transfer's id and its time in ms");
  await caller.writeLine(`the author of transfer ${id}`, 'begun');
  const source: LogSource = { server: 0, page: (...args) => log.page(...args, caller.name) };
  const found: AuthorLine[] = [];
  for await (const bytes of linesOf(source, 'calls', Math.max(0, Number(time) - WINDOW_MS))) {
    // Parsing every line would hold up the server's main thread.
    const lineTime = /"time":"([^"]+)"/.exec(bytes.toString('latin1', 0, 80))?.[1] ?? '';
    if (Date.parse(lineTime) > Number(time) + WINDOW_MS || found.length === LINES_MAX) break;
    const line = bytes.includes(id) ? parseLine(recordSchema, bytes) : null;
    if (line !== null && isAbout(line, { transfer: BigInt(id) }))
      found.push({ who: line.who, call: line.call, outcome: line.outcome });
  }
  return found;
}
