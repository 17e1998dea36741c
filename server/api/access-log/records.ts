import {
  parseLine,
  RECORD_CHAINS,
  type RecordChain,
  type RecordLine,
  recordSchema,
} from './format.ts';
import { type LogSource, linesOf, NoAccessLog } from './source.ts';
import { isAbout, type Subject } from './subjects.ts';
import { LEFT_OUT } from './tally.ts';

export interface RecordFilter {
  /** The transfer, account or customer that records must be about. Absent selects all. */
  readonly subject?: Subject | undefined;
  /** Start of the time range, in ms since 1970. Both `fromMs` and `toMs` are inclusive. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The caller names to select. Empty selects all callers. */
  readonly names: readonly string[];
}

export interface ServerRecord extends RecordLine {
  readonly server: number;
  readonly chain: RecordChain;
}

/** Receives the reason why some of a server's records could not be read. */
type OnUnread = (server: number, error: Error) => void;

/**
 * Merges the access-log records of several servers in time order, with one page of each chain in
 * memory. A record that is both on its server and in an archive comes once.
 */
export async function* readRecords(
  sources: readonly LogSource[],
  filter: RecordFilter,
  onUnread: OnUnread,
): AsyncGenerator<ServerRecord> {
  // A refused call has neither booked nor shown anything.
  const chains = filter.subject === undefined ? RECORD_CHAINS : (['calls'] as const);
  const readers = sources.flatMap((source) =>
    chains.map((chain) => recordsOf(source, chain, filter, onUnread)),
  );
  const heads = await Promise.all(readers.map(async (reader) => (await reader.next()).value));
  let seen = { time: '', lines: new Set<string>() };
  for (;;) {
    let oldest: ServerRecord | undefined;
    for (const head of heads)
      if (head !== undefined && (oldest === undefined || head.time < oldest.time)) oldest = head;
    if (oldest === undefined) return;
    if (oldest.time !== seen.time) seen = { time: oldest.time, lines: new Set() };
    const line = `${oldest.server} ${oldest.chain} ${oldest.previous}`;
    if (!seen.lines.has(line)) yield oldest;
    seen.lines.add(line);
    const i = heads.indexOf(oldest);
    heads[i] = (await readers[i]!.next()).value;
  }
}

async function* recordsOf(
  source: LogSource,
  chain: RecordChain,
  filter: RecordFilter,
  onUnread: OnUnread,
): AsyncGenerator<ServerRecord, undefined> {
  const { server } = source;
  let corrupt = 0;
  try {
    for await (const bytes of linesOf(source, chain, filter.fromMs)) {
      const line = parseLine(recordSchema, bytes);
      if (line === null) corrupt += 1;
      else if (passes(line, filter)) yield { server, chain, ...line };
    }
  } catch (error) {
    if (!(error instanceof NoAccessLog)) onUnread(server, error as Error);
  }
  if (corrupt > 0) onUnread(server, new Error(`damaged lines among its ${chain}: ${corrupt}`));
}

function passes(line: RecordLine, { fromMs, toMs, names, subject }: RecordFilter): boolean {
  const { time, who, outcome } = line;
  // Lines that were left out may have been about anything.
  if (subject !== undefined && outcome !== LEFT_OUT && !isAbout(line, subject)) return false;
  const ms = Date.parse(time);
  return ms >= fromMs && ms <= toMs && (names.length === 0 || names.includes(who));
}
