import { setTimeout as sleep } from 'node:timers/promises';
import { AuditKeys } from '../../audit/signing/keys.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { Predecessor } from '../../core/registry/predecessor.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { type DataFolder, markSuperseded, noticeIn } from '../../system/files/data-folder.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import type { PeerHello } from '../peers/handshake.ts';
import { deliverNotice } from './deliver-notice.ts';
import { findNotice, isValidNotice } from './notice.ts';
import { NOT_SIGNED, NOTICE_ACCEPTED, OTHER_CLUSTER } from './notice-sender.ts';

/**
 * How long a superseded server tries to forward the promotion notice to its peers before it exits.
 */
const FORWARD_MS_MAX = 1_500;

export interface FenceOptions {
  readonly config: Pick<ServerConfig, 'clusterId' | 'audit'>;
  readonly folder: DataFolder;
  readonly tls: ServerTls | null;
  readonly log: LogLine;
  readonly predecessors: () => readonly Predecessor[];
  readonly keyGeneration: () => number;
  readonly peerAddresses: () => readonly string[];
  /**
   * Called when this server's cluster is superseded. The server must stop booking at once, and exit
   * with the error that `ending` resolves to.
   */
  readonly onSuperseded: (ending: Promise<EvenkeelError>) => void;
}

/**
 * Fencing after a disaster promotion, in which a surviving server founds a successor cluster. In
 * the old cluster, it stops this server on a valid notice. In the successor, it sends that notice
 * to old servers that connect.
 */
export class PromotionFence {
  readonly #options: FenceOptions;
  #notice: string | null = null;
  #hasWarned = false;

  constructor(options: FenceOptions) {
    this.#options = options;
  }

  /**
   * Returns the text with which to end a peer's handshake, if that delivers a promotion notice or
   * comes from a superseded cluster. Returns null for any other. A valid notice about this cluster
   * also stops this server.
   */
  responseTo({ clusterId, notice }: PeerHello): string | null {
    const { config, predecessors } = this.#options;
    if (notice !== undefined) {
      if (findNotice(notice)?.formerId !== config.clusterId) return OTHER_CLUSTER;
      return this.checkNotice(notice) ? NOTICE_ACCEPTED : NOT_SIGNED;
    }
    const known =
      clusterId === config.clusterId
        ? this.#notice
        : (predecessors().find((former) => former.clusterId === clusterId)?.notice ?? null);
    return known && `superseded: the caller's cluster has a successor; stop the caller (${known})`;
  }

  /**
   * Searches text from another server for a validly signed notice that this cluster is superseded.
   * If there is one, it stops this server and returns true.
   */
  checkNotice(text: string): boolean {
    const { config, log } = this.#options;
    const notice = findNotice(text);
    if (notice?.formerId !== config.clusterId) return false;
    if (this.#notice !== null) return true;
    if (!this.#isSigned(notice.text)) {
      const warning = "ignored a notice of a promotion that lacks this cluster's signature";
      if (!this.#hasWarned) log('warn', warning, { successor: notice.successorId });
      this.#hasWarned = true;
      return false;
    }
    this.supersede(notice.text);
    return true;
  }

  /**
   * Stops this server for good: marks its data folder as superseded, and forwards the notice to its
   * peers. `notice` is a verified promotion notice, or a description of another cause.
   */
  supersede(notice: string): void {
    const { folder, tls, log, peerAddresses, onSuperseded } = this.#options;
    if (this.#notice !== null) return;
    this.#notice = notice;
    try {
      markSuperseded(folder, notice);
    } catch (error) {
      log('error', 'the data folder could not be marked as superseded', { error: String(error) });
    }
    onSuperseded(forwardNotice(notice, folder.path, peerAddresses(), tls));
  }

  /**
   * Whether a promotion notice is signed with this cluster's audit secret. It rereads the secret
   * file, because keys may have been added since the start.
   */
  #isSigned(notice: string): boolean {
    const { config, keyGeneration } = this.#options;
    const { secretFile } = config.audit;
    if (secretFile === undefined) return false;
    try {
      const keys = AuditKeys.read(secretFile);
      const inUse = Number.isFinite(keyGeneration()) ? keyGeneration() : keys.generations - 1;
      return isValidNotice(notice, config.clusterId, keys, inUse);
    } catch {
      return false;
    }
  }
}

/**
 * Throws `superseded` if the data folder is marked as belonging to a cluster that has a successor.
 * It first forwards the promotion notice to the peers again.
 */
export async function refuseIfSuperseded(
  config: ServerConfig,
  tls: ServerTls | null,
): Promise<void> {
  const notice = noticeIn(config.dataDir);
  if (notice === null) return;
  const peers = config.servers
    .filter(({ id }) => id !== config.server)
    .map((one) => one.peerAddress);
  throw await forwardNotice(notice, config.dataDir, peers, tls);
}

/**
 * Forwards a promotion notice to this server's peers, because some may not reach the successor
 * cluster. Resolves to the error to exit with.
 */
async function forwardNotice(
  notice: string,
  folder: string,
  peerAddresses: readonly string[],
  tls: ServerTls | null,
): Promise<EvenkeelError> {
  const found = findNotice(notice);
  const sent =
    found === null ? [] : peerAddresses.map((address) => deliverNotice(address, notice, tls));
  await Promise.race([Promise.all(sent), sleep(FORWARD_MS_MAX, null, { ref: false })]);
  const by = found && ` by cluster ${found.successorId} on ${new Date(found.atMs).toISOString()}`;
  return new EvenkeelError(
    'superseded',
    `superseded: this server's cluster was succeeded${by ?? ` (${notice})`}, so the server never starts again. Keep ${folder} until 'evenkeel salvage' has read it; then the machine can join the successor as a new server, with an empty folder`,
  );
}
