import { setTimeout as sleep } from 'node:timers/promises';
import { AuditKeys } from '../../audit/signing/keys.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { Former } from '../../core/registry/former.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { type DataFolder, markSuperseded, noticeIn } from '../../system/files/data-folder.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import type { Hello } from '../peers/handshake.ts';
import { NOT_SIGNED, NOTED, OTHER } from './herald.ts';
import { findNotice, isOwnNotice } from './notice.ts';
import { tell } from './tell.ts';

/** A superseded server tries for this long to tell its peers, before it exits. */
const PASS_ON_MS_MAX = 1_500;

export interface FenceOptions {
  readonly config: Pick<ServerConfig, 'clusterId' | 'audit'>;
  readonly folder: DataFolder;
  readonly tls: ServerTls | null;
  readonly log: LogLine;
  readonly formers: () => readonly Former[];
  readonly keyGeneration: () => number;
  readonly peerAddresses: () => readonly string[];
  /** The server must book nothing from now on, and exit with the error once that is there. */
  readonly onSuperseded: (ending: Promise<EvenkeelError>) => void;
}

/** Stops this server once its cluster has a successor, and answers the servers of former clusters. */
export class Fence {
  readonly #options: FenceOptions;
  #notice: string | null = null;
  #hasWarned = false;

  constructor(options: FenceOptions) {
    this.#options = options;
  }

  /** Gives the text with which a hello is turned away, or null if no promotion concerns it. */
  answer({ clusterId, notice }: Hello): string | null {
    const { config, formers } = this.#options;
    if (notice !== undefined) {
      if (findNotice(notice)?.formerId !== config.clusterId) return OTHER;
      return this.hear(notice) ? NOTED : NOT_SIGNED;
    }
    const known =
      clusterId === config.clusterId
        ? this.#notice
        : (formers().find((former) => former.clusterId === clusterId)?.notice ?? null);
    return known && `superseded: the caller's cluster has a successor; stop the caller (${known})`;
  }

  /** Takes what another server has said. The result is true if that supersedes this one. */
  hear(text: string): boolean {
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

  /** Ends this server for good. `notice` is a checked notice, or the cause in words. */
  supersede(notice: string): void {
    const { folder, tls, log, peerAddresses, onSuperseded } = this.#options;
    if (this.#notice !== null) return;
    this.#notice = notice;
    try {
      markSuperseded(folder, notice);
    } catch (error) {
      log('error', 'the data folder could not be marked as superseded', { error: String(error) });
    }
    onSuperseded(passOn(notice, folder.path, peerAddresses(), tls));
  }

  /** The file is read now, since lines may have been added while the server ran. */
  #isSigned(notice: string): boolean {
    const { config, keyGeneration } = this.#options;
    const { secretFile } = config.audit;
    if (secretFile === undefined) return false;
    try {
      const keys = AuditKeys.read(secretFile);
      const inUse = Number.isFinite(keyGeneration()) ? keyGeneration() : keys.generations - 1;
      return isOwnNotice(notice, config.clusterId, keys, inUse);
    } catch {
      return false;
    }
  }
}

/** Throws `superseded` if the server's folder is marked so, after telling its peers once more. */
export async function refuseIfSuperseded(
  config: ServerConfig,
  tls: ServerTls | null,
): Promise<void> {
  const notice = noticeIn(config.dataDir);
  if (notice === null) return;
  const peers = config.servers
    .filter(({ id }) => id !== config.server)
    .map((one) => one.peerAddress);
  throw await passOn(notice, config.dataDir, peers, tls);
}

/** Some peers may have no line to the successor. */
async function passOn(
  notice: string,
  folder: string,
  peerAddresses: readonly string[],
  tls: ServerTls | null,
): Promise<EvenkeelError> {
  const found = findNotice(notice);
  const told = found === null ? [] : peerAddresses.map((address) => tell(address, notice, tls));
  await Promise.race([Promise.all(told), sleep(PASS_ON_MS_MAX, null, { ref: false })]);
  const by = found && ` by cluster ${found.successorId} on ${new Date(found.atMs).toISOString()}`;
  return new EvenkeelError(
    'superseded',
    `superseded: this server's cluster was succeeded${by ?? ` (${notice})`}, so the server never starts again. Keep ${folder} until 'evenkeel salvage' has read it; then the machine can join the successor as a new server, with an empty folder`,
  );
}
