import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { AuditKeys } from '../../server/audit/signing/keys.ts';
import { BooksDamage } from '../../server/books/file/checksums/damage.ts';
import { isCorruption } from '../../server/books/file/corruption.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { findCut } from '../../server/core/promotion/cut.ts';
import { loadSurvivor, type Survivor } from '../../server/core/promotion/survivor.ts';
import { zoneOfServer } from '../../server/core/topology.ts';
import { membersOf, type NamedServer, openTls } from '../../server/node/process/members.ts';
import { visit } from '../../server/node/process/visit.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { isSilent, linkOf } from '../../server/system/net/emulation.ts';
import type { ServerTls } from '../../server/system/tls/server-tls.ts';
import { askArbiter, type Override } from './arbiter.ts';
import { assertSecret, checkpointUpTo } from './audit-stores.ts';
import { cutOffLines } from './cut-off.ts';
import type { Findings } from './report.ts';
import type { StoppedFolder } from './stopped-folder.ts';

const OF_LOG = ['log_rotten', 'log_lost', 'books_ahead', 'books_behind'];
const INSTEAD = "promote another server that holds all units, or run 'evenkeel restore'";

export interface Examined {
  readonly findings: Findings;
  /** Its machines are at the cut. */
  readonly survivor: Survivor;
  /** The former cluster's keys, if it has a secret. */
  readonly keys: AuditKeys | null;
}

/** Finds out what a promotion would keep and lose, or throws its refusal. Nothing is written. */
export async function examine(
  config: ServerConfig,
  folder: StoppedFolder,
  onStep: (step: string) => void,
  override?: Override,
): Promise<Examined> {
  const { clusterId, server } = config;
  const keys = keysOf(config);
  onStep('reading the books');
  const survivor = loadSurvivor(server, folder.log, (unit) => folder.booksOf(unit));
  const { topology, units } = survivor;
  if (keys !== null) assertSecret(folder.path, keys, clusterId, units.length);
  const others = membersOf(config, topology).filter(({ id }) => id !== server);
  const url = topology.layout?.arbiter?.url;
  if (url !== undefined) onStep('reading the arbiter');
  const verdict = await askArbiter(clusterId, survivor, override);
  const says = verdict === null ? 'ignored' : verdict.isLossless ? 'both' : 'alone';
  onStep('checking that the other servers are down');
  // Once the arbiter has the promotion, the former cluster is over, and only finishing helps.
  if (verdict?.isClaimed !== true) await assertSilent(config, others);
  onStep('finding the cut');
  const cut = findCut(survivor);
  const cityOf = (id: number): string => zoneOfServer(topology, id)!.city;
  const epoch = Math.min(...units.map(({ machine }) => machine.epoch));
  const findings: Findings = {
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

/** A server that can't start is told to fetch its data from its peers, but these are gone. */
export function asRefusal(error: unknown): unknown {
  const { code, message } = error as { code?: unknown; message: string };
  const isOfBooks = error instanceof BooksDamage || isCorruption(error as Error);
  if (!isOfBooks && !OF_LOG.includes(String(code))) return error;
  const refusal = isOfBooks ? 'books_rotten' : 'log_damaged';
  const why = message.replace(`${String(code)}: `, '').split('; ')[0];
  return new EvenkeelError(refusal, `${refusal}: ${why}; ${INSTEAD}`, { cause: error });
}

/** With the audit log off, the configuration may name a secret that does not exist. */
function keysOf({ audit: { enabled, secretFile } }: ServerConfig): AuditKeys | null {
  if (secretFile === undefined || (!enabled && !existsSync(secretFile))) return null;
  return AuditKeys.read(secretFile);
}

async function assertSilent(config: ServerConfig, others: readonly NamedServer[]): Promise<void> {
  const tls = await openTls(config, () => {});
  const found = await Promise.all(
    others.map(async (other) => {
      // A drill's emulated network parts the servers for this command too.
      if (isSilent(linkOf(config.links, { id: config.server, zone: config.zone }, other)))
        return [];
      const address = await whereFormerAnswers(other, config.clusterId, config.server, tls);
      return address === null ? [] : [`server ${other.id} at ${address}`];
    }),
  );
  const answering = found.flat();
  if (answering.length === 0) return;
  const text = `former_server_answers: the cluster is not gone, for ${answering.join(' and ')} can still be reached; start this server again if the cluster can reach a quorum, and otherwise stop all its other servers first`;
  throw new EvenkeelError('former_server_answers', text);
}

function summaryOf(entries: Iterable<readonly string[]>): Findings['cutOff'] {
  const hash = createHash('sha256');
  let requests = 0;
  for (const lines of entries) {
    requests += lines.length;
    hash.update(lines.join(''));
  }
  return { requests, sha256: hash.digest('hex') };
}

/**
 * Gives the address at which a server of this cluster still answers, or null. A port that takes
 * connections counts, since its process may only be slow, unless another cluster is found there.
 * `self` and `tls` are those of the stopped server that asks.
 */
async function whereFormerAnswers(
  server: NamedServer,
  clusterId: string,
  self: number,
  tls: ServerTls | null,
): Promise<string | null> {
  const { users, peers } = await visit(server, self, tls);
  if ('topology' in users) return users.topology.clusterId === clusterId ? server.address : null;
  if (users.kind === 'refused') return server.address;
  return peers === null ? server.peerAddress : null;
}
