import { ChainCheck, type CheckedChain, type Note } from './chain-check.ts';
import {
  type ChainName,
  noteSchema,
  parseLine,
  RECORD_CHAINS,
  type RecordChain,
  recordSchema,
} from './format.ts';
import { RETENTION } from './limits.ts';
import { linesOf, NoAccessLog, type Source } from './source.ts';

export interface ChainVerdict extends CheckedChain {
  readonly server: number;
  readonly chain: ChainName;
}

export interface Verdict {
  /** Whether all logs were read and no corruption or tampering was found. */
  readonly sound: boolean;
  readonly chains: readonly ChainVerdict[];
  readonly unread: readonly { readonly server: number; readonly error: Error }[];
  /** Servers whose release has no access log, and of which no peer has ever recorded a head. */
  readonly withoutLog: readonly number[];
  /** Servers whose logs peers have witnessed, but which were not among the sources to verify. */
  readonly notAsked: readonly number[];
}

type NotesByServer = Map<number, Note[]>;

/**
 * Verifies each server's access log: its hash chains, and the heads that the other servers recorded
 * of them.
 */
export async function verifyAccessLogs(sources: readonly Source[]): Promise<Verdict> {
  const chains: ChainVerdict[] = [];
  const errors = new Map<number, Error>();
  const noted = new Set<number>();
  const checkEach = async (chain: ChainName, read: (source: Source) => Promise<ChainCheck>) => {
    for (const source of sources.filter(({ server }) => !errors.has(server))) {
      try {
        const checked = (await read(source)).end(RETENTION[chain].keepBytes);
        chains.push({ server: source.server, chain, ...checked });
      } catch (error) {
        errors.set(source.server, error as Error);
      }
    }
  };
  for (const chain of RECORD_CHAINS) {
    // Read the witnessed heads first. One recorded after its log was read would look like a
    // truncation.
    const notes: NotesByServer = new Map();
    await checkEach(`noted-${chain}`, (source) => readNotes(source, chain, notes));
    await checkEach(chain, (source) => checkRecords(source, chain, notes.get(source.server) ?? []));
    for (const server of notes.keys()) noted.add(server);
  }
  const withoutLog = [...errors.keys()].filter(
    (server) => errors.get(server) instanceof NoAccessLog && !noted.has(server),
  );
  for (const server of withoutLog) errors.delete(server);
  for (const { server } of sources) noted.delete(server);
  return {
    sound: errors.size === 0 && chains.every(({ findings }) => findings.length === 0),
    chains: chains.sort((a, b) => a.server - b.server),
    unread: [...errors].map(([server, error]) => ({ server, error })),
    withoutLog,
    notAsked: [...noted].sort((a, b) => a - b),
  };
}

async function readNotes(
  source: Source,
  chain: RecordChain,
  into: NotesByServer,
): Promise<ChainCheck> {
  const check = new ChainCheck([]);
  for await (const bytes of linesOf(source, `noted-${chain}`)) {
    const line = parseLine(noteSchema, bytes);
    check.add(bytes, line);
    // A server can't witness its own log.
    if (line === null || line.server === source.server) continue;
    const notes = into.get(line.server) ?? [];
    notes.push({ ...line.head, by: source.server, time: line.time });
    into.set(line.server, notes);
  }
  return check;
}

async function checkRecords(
  source: Source,
  chain: RecordChain,
  notes: readonly Note[],
): Promise<ChainCheck> {
  const check = new ChainCheck(notes);
  for await (const bytes of linesOf(source, chain))
    check.add(bytes, parseLine(recordSchema, bytes));
  return check;
}
