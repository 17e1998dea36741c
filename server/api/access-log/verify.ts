import { ChainCheck, type CheckedChain, type WitnessedHead } from './chain-check.ts';
import {
  type ChainName,
  parseLine,
  RECORD_CHAINS,
  type RecordChain,
  recordSchema,
  witnessSchema,
} from './format.ts';
import { RETENTION } from './limits.ts';
import { type LogSource, linesOf, NoAccessLog } from './source.ts';

export interface ChainVerdict extends CheckedChain {
  readonly server: number;
  readonly chain: ChainName;
}

export interface AccessLogVerdict {
  /** Whether all logs were read and no corruption or tampering was found. */
  readonly sound: boolean;
  readonly chains: readonly ChainVerdict[];
  readonly unread: readonly { readonly server: number; readonly error: Error }[];
  /**
   * Servers whose release has no access log, and of which none of the logs that were read records a
   * head.
   */
  readonly withoutLog: readonly number[];
  /** Servers whose logs peers have witnessed, but which were not among the sources to verify. */
  readonly notAsked: readonly number[];
}

type HeadsByServer = Map<number, WitnessedHead[]>;

/**
 * Verifies each server's access log: its hash chains, and the heads that the other servers recorded
 * of them.
 */
export async function verifyAccessLogs(sources: readonly LogSource[]): Promise<AccessLogVerdict> {
  const chains: ChainVerdict[] = [];
  const errors = new Map<number, Error>();
  const witnessed = new Set<number>();
  const checkEach = async (chain: ChainName, read: (source: LogSource) => Promise<ChainCheck>) => {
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
    const heads: HeadsByServer = new Map();
    await checkEach(`noted-${chain}`, (source) => readWitnessed(source, chain, heads));
    await checkEach(chain, (source) => checkRecords(source, chain, heads.get(source.server) ?? []));
    for (const server of heads.keys()) witnessed.add(server);
  }
  const withoutLog = [...errors.keys()].filter(
    (server) => errors.get(server) instanceof NoAccessLog && !witnessed.has(server),
  );
  for (const server of withoutLog) errors.delete(server);
  for (const { server } of sources) witnessed.delete(server);
  return {
    sound: errors.size === 0 && chains.every(({ findings }) => findings.length === 0),
    chains: chains.sort((a, b) => a.server - b.server),
    unread: [...errors].map(([server, error]) => ({ server, error })),
    withoutLog,
    notAsked: [...witnessed].sort((a, b) => a - b),
  };
}

async function readWitnessed(
  source: LogSource,
  chain: RecordChain,
  into: HeadsByServer,
): Promise<ChainCheck> {
  const check = new ChainCheck([]);
  for await (const bytes of linesOf(source, `noted-${chain}`)) {
    const line = parseLine(witnessSchema, bytes);
    check.add(bytes, line);
    // A server can't witness its own log.
    if (line === null || line.server === source.server) continue;
    const heads = into.get(line.server) ?? [];
    heads.push({ ...line.head, by: source.server, time: line.time });
    into.set(line.server, heads);
  }
  return check;
}

async function checkRecords(
  source: LogSource,
  chain: RecordChain,
  heads: readonly WitnessedHead[],
): Promise<ChainCheck> {
  const check = new ChainCheck(heads);
  for await (const bytes of linesOf(source, chain))
    check.add(bytes, parseLine(recordSchema, bytes));
  return check;
}
