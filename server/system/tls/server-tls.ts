import { DAY_MS } from '../../../proto/time.ts';
import type { LogLine } from '../../core/log-line.ts';
import {
  badCertificate,
  type CertPair,
  expiryOf,
  lostHostsProblem,
  timeProblem,
  timeText,
  validityOf,
} from './certificate.ts';
import {
  credentialsOf,
  readTrust,
  type TlsCredentials,
  type TlsSettings,
  type TlsTrust,
} from './credentials.ts';
import { type ExpiringClient, ExpiringClients } from './expiring-clients.ts';
import { endingSoon } from './expiry.ts';
import type { Validity } from './issue.ts';
import { RELOAD_MS } from './limits.ts';
import { readPair } from './pem.ts';

export interface ServerTlsOptions extends TlsSettings {
  /** The subject alternative name that this server's certificate must have. */
  readonly certName: string;
  readonly log: LogLine;
}

/** The certificate in use, as `status` and the metrics report it. */
export interface TlsState {
  readonly plaintext: TlsSettings['plaintext'];
  readonly serialNumber: string;
  /** The earliest expiry among the certificate and its CAs. */
  readonly expiresAtMs: number;
  /** The validity periods of the certificate, and then of each CA on its path. */
  readonly chain: readonly Validity[];
  readonly expiringClients: ExpiringClient[];
  /** Why the current certificate files can't be used, or '' if they can. */
  readonly filesProblem: string;
}

/** Holds a server's TLS credentials, and hot-reloads them when its files contain valid new ones. */
export class ServerTls {
  readonly clients = new ExpiringClients();
  readonly #options: ServerTlsOptions;
  readonly #listeners = new Set<() => void>();
  #credentials: TlsCredentials;
  #filesProblem = '';
  #noticed = { atMs: 0, endMs: 0 };
  #timer: NodeJS.Timeout | undefined;

  /**
   * Loads the credentials, or throws `bad_certificate`. A certificate that is only expired or not
   * yet valid lets the server start: it logs why its peers refuse it, and joins them once the files
   * are replaced.
   */
  static async open(options: ServerTlsOptions): Promise<ServerTls> {
    const trust = await readTrust(options);
    const pair = await readPair(options.certFile, options.keyFile);
    const tls = new ServerTls(options, credentialsOf(pair, trust, options));
    await tls.reload();
    return tls;
  }

  private constructor(options: ServerTlsOptions, credentials: TlsCredentials) {
    this.#options = options;
    this.#credentials = credentials;
  }

  /**
   * The current credentials. The object changes only when they do, so it can be compared by
   * identity.
   */
  get credentials(): TlsCredentials {
    return this.#credentials;
  }

  get plaintext(): TlsSettings['plaintext'] {
    return this.#options.plaintext;
  }

  get state(): TlsState {
    const { path } = this.#credentials;
    return {
      plaintext: this.plaintext,
      serialNumber: path[0].serialNumber,
      expiresAtMs: expiryOf(path),
      chain: path.map(validityOf),
      expiringClients: this.clients.expiring(Date.now()),
      filesProblem: this.#filesProblem,
    };
  }

  /**
   * Calls `listener` after each change of the credentials. Returns a function that unsubscribes it.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Reloads the files periodically until `close`. Reads from a hanging disk don't pile up. */
  watch(): void {
    const poll = () => void this.reload().then(() => this.#timer?.refresh());
    this.#timer = setTimeout(poll, RELOAD_MS).unref();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /**
   * Rereads the files, and adopts what is valid in them. It logs each problem once, and doesn't
   * reject for bad files.
   */
  async reload(): Promise<void> {
    let problem = '';
    try {
      await this.#takeFiles();
    } catch (error) {
      problem = (error as Error).message;
    }
    if (problem !== '' && problem !== this.#filesProblem) {
      this.#options.log('error', 'certificate files refused', { problem });
    }
    this.#filesProblem = problem;
    this.#noticeExpiry();
  }

  async #takeFiles(): Promise<void> {
    const { certFile, keyFile } = this.#options;
    const trust = await readTrust(this.#options);
    try {
      const next = this.#with(await readPair(certFile, keyFile), trust);
      const problem = timeProblem(next.path, Date.now()) ?? this.#lockOutProblem(next);
      if (problem !== null) throw badCertificate(`${certFile}: the certificate ${problem}`);
      this.#use(next);
    } catch (error) {
      // A bad certificate or key must not keep a CA trusted that was removed from its file.
      const { pair } = this.#credentials;
      if (trust.servers.pathOf(pair.chain, Date.now()) !== null) this.#use(this.#with(pair, trust));
      throw error;
    }
  }

  /** Returns why `next` would lock out clients that can connect now, or null. */
  #lockOutProblem({ pair, trust }: TlsCredentials): string | null {
    const current = this.#credentials;
    const path = trust.servers.pathOf(current.pair.chain, Date.now());
    // Once the certificate in use has expired, any valid one is better.
    if (timeProblem(path ?? current.path, Date.now()) !== null) return null;
    // The current CA may be removed only if its successor was added in an earlier step.
    if (path === null && current.trust.servers.pathOf(pair.chain, Date.now()) === null)
      return 'is from a CA that replaces the current one in a single step, so clients and servers that trust only the current CA would be locked out: put the previous certificate and key back until all CA files list both CAs, or restart the server to switch at once';
    return lostHostsProblem(pair.chain[0], current.pair.chain[0]);
  }

  #with(pair: CertPair, trust: TlsTrust): TlsCredentials {
    const old = this.#credentials;
    const isSame = textOf(pair, trust) === textOf(old.pair, old.trust);
    // Unchanged files may contain a renewed CA that has become valid since.
    if (isSame && timeProblem(old.path, Date.now()) === null) return old;
    const next = credentialsOf(pair, trust, this.#options);
    return isSame && expiryOf(next.path) === expiryOf(old.path) ? old : next;
  }

  #use(credentials: TlsCredentials): void {
    if (credentials === this.#credentials) return;
    this.#credentials = credentials;
    const { serialNumber, expiresAtMs } = this.state;
    const fields = { serialNumber, expires: timeText(expiresAtMs) };
    this.#options.log('info', 'certificate files loaded', fields);
    for (const listener of this.#listeners) listener();
  }

  #noticeExpiry(): void {
    const { state } = this;
    const nowMs = Date.now();
    const endMs = endingSoon(state, nowMs);
    if (endMs === null || nowMs > state.expiresAtMs) return;
    if (endMs === this.#noticed.endMs && nowMs - this.#noticed.atMs < DAY_MS) return;
    this.#noticed = { atMs: nowMs, endMs };
    const fields = { file: this.#options.certFile, expires: timeText(endMs) };
    this.#options.log('warn', 'certificate expires soon', fields);
  }
}

/**
 * Whether servers accept plaintext from each other: only without TLS, or while a cluster migrates
 * to it.
 */
export function peersMaySpeakPlaintext(tls: ServerTls | null): boolean {
  return tls === null || tls.plaintext === 'all';
}

function textOf({ chain }: CertPair, { servers, clients }: TlsTrust): string {
  return JSON.stringify([chain, servers.pems, clients.pems]);
}
