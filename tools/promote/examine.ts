import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { AuditKeys } from '../../server/audit/signing/keys.ts';
import { BooksCorruption } from '../../server/books/file/checksums/corruption-error.ts';
import { isCorruption } from '../../server/books/file/corruption.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { findCut } from '../../server/core/promotion/cut.ts';
import { loadSurvivor, type Survivor } from '../../server/core/promotion/survivor.ts';
import { zoneOfServer } from '../../server/core/topology.ts';
import { inspectServer } from '../../server/node/process/inspect-server.ts';
import { type NamedServer, namedServers, openTls } from '../../server/node/process/members.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { isSilent, linkOf } from '../../server/system/net/emulation.ts';
import type { ServerTls } from '../../server/system/tls/server-tls.ts';
import { type ArbiterOverride, askArbiter } from './arbiter.ts';
import { assertSecret, checkpointUpTo } from './audit-stores.ts';
import { cutOffLines } from './cut-off.ts';
import type { PromotionFindings } from './report.ts';
import type { StoppedFolder } from './stopped-folder.ts';

const LOG_ERROR_CODES = ['log_rotten', 'log_lost', 'books_ahead', 'books_behind'];
const INSTEAD = "promote another server that holds all units, or run 'evenkeel restore'";

/** The result of examining a stopped server before a forced failover to it (promotion). */
export interface SurvivorCheck {
  readonly findings: PromotionFindings;
  /**
   * The stopped server's state, with each unit's state machine replayed to the last entry that the
   * promotion keeps.
   */
  readonly survivor: Survivor;
  /** The predecessor cluster's audit keys, or null if it has no audit secret. */
  readonly keys: AuditKeys | null;
}

/**
 * Works out what a forced failover (promotion) to this stopped server would keep and lose, and
 * throws if it must be refused. Writes nothing.
 */
export async function examineServer(
  config: ServerConfig,
  folder: StoppedFolder,
  onStep: (step: string) => void,
  override?: ArbiterOverride,
): Promise<SurvivorCheck> {
  const { clusterId, server } = config;
  const keys = keysOf(config);
  onStep('reading the books');
  const survivor = loadSurvivor(server, folder.log, (unit) => folder.booksOf(unit));
  const { topology, units } = survivor;
  if (keys !== null) assertSecret(folder.path, keys, clusterId, units.length);
  const others = namedServers(config, topology).filter(({ id }) => id !== server);
  const url = topology.layout?.arbiter?.url;
  if (url !== undefined) onStep('reading the arbiter');
  const verdict = await askArbiter(clusterId, survivor, override);
  const says = verdict === null ? 'ignored' : verdict.isLossless ? 'both' : 'alone';
  onStep('checking that the other servers are down');
  // Once the tie-breaker bucket (arbiter) has recorded the failover, the old cluster is fenced, and
  // the only way on is to finish.
  if (verdict?.isClaimed !== true) await assertSilent(config, others);
  onStep('finding the cut');
  const cut = findCut(survivor);
  const cityOf = (id: number): string => zoneOfServer(topology, id)!.city;
  const epoch = Math.min(...units.map(({ machine }) => machine.epoch));
  const findings: PromotionFindings = {
    formerClusterId: clusterId,
    server,
    zone: config.zone,
    city: cityOf(server),
    survives: topology.layout?.survives ?? 'zone',
    ...(url !== undefined && { arbiter: { url, says } }),
    isLossless: verdict?.isLossless ?? cut.isLossless,
    resendFrom: `${cut.resendFrom}`,
    units: cut.units.map((kept) => {
      const { unit, index, timestamp, entriesCutOff, openCrossings } = kept;
      const { machine, log } = units[unit - 1]!;
      return {
        unit,
        index,
        timestamp: `${timestamp}`,
        entriesCutOff,
        openCrossings,
        committedThrough: `${kept.committedThrough}`,
        digest: machine.digest,
        lastRowTimestamp: `${machine.lastRowTimestamp}`,
        accounts: machine.accountCount,
        logIndex: log.lastIndex(),
        logTerm: log.term(log.lastIndex()),
      };
    }),
    missingLedgers: [...cut.missingLedgers],
    partialAccounts: cut.partialAccounts.map(String),
    cutOff: summaryOf(cutOffLines(folder.log, cut.units)),
    formerServers: others.map(({ id, zone, address, peerAddress }) => {
      return { id, zone, city: cityOf(id), address, peerAddress };
    }),
    hasSecret: keys !== null,
    formerCheckpoint: keys === null ? null : checkpointUpTo(folder.path, epoch),
  };
  return { findings, survivor, keys };
}

/**
 * Rewords a corruption error of the Raft log or a unit's database as a refusal to fail over to this
 * server, because its usual advice, to fetch the data from peers, no longer applies. Other errors
 * are returned unchanged.
 */
export function asRefusal(error: unknown): unknown {
  const { code, message } = error as { code?: unknown; message: string };
  const isOfBooks = error instanceof BooksCorruption || isCorruption(error as Error);
  if (!isOfBooks && !LOG_ERROR_CODES.includes(String(code))) return error;
  const refusal = isOfBooks ? 'books_rotten' : 'log_damaged';
  const why = message.replace(`${String(code)}: `, '').split('; ')[0];
  return new EvenkeelError(refusal, `${refusal}: ${why}; ${INSTEAD}`, { cause: error });
}

/**
 * Reads the audit keys, or returns null if there is no secret. With the audit log off, the
 * configured secret file may not exist.
 */
function keysOf({ audit: { enabled, secretFile } }: ServerConfig): AuditKeys | null {
  if (secretFile === undefined || (!enabled && !existsSync(secretFile))) return null;
  return AuditKeys.read(secretFile);
}

async function assertSilent(config: ServerConfig, others: readonly NamedServer[]): Promise<void> {
  const tls = await openTls(config, () => {});
  const found = await Promise.all(
    others.map(async (other) => {
      // A partition in a drill's emulated network applies to this command too.
      if (isSilent(linkOf(config.links, { id: config.server, zone: config.zone }, other)))
        return [];
      const address = await reachableAddress(other, config.clusterId, config.server, tls);
      return address === null ? [] : [`server ${other.id} at ${address}`];
    }),
  );
  const answering = found.flat();
  if (answering.length === 0) return;
  const text = `former_server_answers: the cluster is not gone, because ${answering.join(' and ')} can still be reached. If the cluster can reach a quorum, start this server again. Otherwise stop all its other servers before you promote`;
  throw new EvenkeelError('former_server_answers', text);
}

function summaryOf(entries: Iterable<readonly string[]>): PromotionFindings['cutOff'] {
  const hash = createHash('sha256');
  let requests = 0;
  for (const lines of entries) {
    requests += lines.length;
    hash.update(lines.join(''));
  }
  return { requests, sha256: hash.digest('hex') };
}

/**
 * Returns the address at which a server of this cluster can still be reached, or null. An open port
 * counts, because the process may only be slow, unless a different cluster answers there. `self`
 * and `tls` identify the stopped server that asks.
 */
async function reachableAddress(
  server: NamedServer,
  clusterId: string,
  self: number,
  tls: ServerTls | null,
): Promise<string | null> {
  const { users, peers } = await inspectServer(server, self, tls);
  if ('topology' in users) return users.topology.clusterId === clusterId ? server.address : null;
  if (users.kind === 'refused') return server.address;
  return peers === null ? server.peerAddress : null;
}
