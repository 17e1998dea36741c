import {
  parseLine,
  RECORD_CHAINS,
  type RecordChain,
  type RecordLine,
  recordSchema,
} from './format.ts';
import { linesOf, NoAccessLog, type Source } from './source.ts';

export interface RecordFilter {
  /** Both ends are included. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Without names, the records of all callers pass. */
  readonly names: readonly string[];
}

export interface ServerRecord extends RecordLine {
  readonly server: number;
  readonly chain: RecordChain;
}

/** Takes the reason why a server's records are not all given. */
type OnUnread = (server: number, error: Error) => void;

/** Merges the records of all sources by their times, holding one page of each chain. */
export async function* readRecords(
  sources: readonly Source[],
  filter: RecordFilter,
  onUnread: OnUnread,
): AsyncGenerator<ServerRecord> {
  const readers = sources.flatMap((source) =>
    RECORD_CHAINS.map((chain) => recordsOf(source, chain, filter, onUnread)),
  );
  const fronts = await Promise.all(readers.map(async (reader) => (await reader.next()).value));
  for (;;) {
    let oldest: ServerRecord | undefined;
    for (const front of fronts)
      if (front !== undefined && (oldest === undefined || front.time < oldest.time)) oldest = front;
    if (oldest === undefined) return;
    yield oldest;
    const i = fronts.indexOf(oldest);
    fronts[i] = (await readers[i]!.next()).value;
  }
}

async function* recordsOf(
  source: Source,
  chain: RecordChain,
  filter: RecordFilter,
  onUnread: OnUnread,
): AsyncGenerator<ServerRecord, undefined> {
  const { server } = source;
  let damaged = 0;
  try {
    for await (const bytes of linesOf(source, chain, filter.fromMs)) {
      const line = parseLine(recordSchema, bytes);
      if (line === null) damaged += 1;
      else if (passes(line, filter)) yield { server, chain, ...line };
    }
  } catch (error) {
    if (!(error instanceof NoAccessLog)) onUnread(server, error as Error);
  }
  if (damaged > 0) onUnread(server, new Error(`damaged lines among its ${chain}: ${damaged}`));
}

function passes({ time, who }: RecordLine, { fromMs, toMs, names }: RecordFilter): boolean {
  const ms = Date.parse(time);
  return ms >= fromMs && ms <= toMs && (names.length === 0 || names.includes(who));
}
