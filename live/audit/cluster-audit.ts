import { unwatchFile, watchFile } from 'node:fs';
import type { AuditCalls } from '../../server/audit/calls.ts';
import type { LogLine } from '../../server/core/log-line.ts';
import { writePolicy } from '../../tools/audit/policy-file.ts';
import { sealEverywhere } from './seal-everywhere.ts';

/**
 * Timeout for fetching a server's audit signing keys. It is long because the audit log runs at low
 * CPU priority, so a server that has just started answers late.
 */
const KEYS_MS_MAX = 30_000;
/** Interval at which the audit secret file is polled for changes. */
const SECRET_POLL_MS = 1_000;

/**
 * Maintains a local cluster's audit policy (the file of public keys that auditors verify against),
 * and forces signed checkpoints of its audit log on request.
 */
export class ClusterAudit {
  readonly #calls: AuditCalls;
  readonly #policyFile: string;
  readonly #secretFile: string;
  readonly #log: LogLine;
  /** Returns the addresses of the servers that are currently ready and not paused. */
  readonly #addresses: () => string[];
  #isStopping = false;

  constructor(
    calls: AuditCalls,
    policyFile: string,
    secretFile: string,
    log: LogLine,
    addresses: () => string[],
  ) {
    this.#calls = calls;
    this.#policyFile = policyFile;
    this.#secretFile = secretFile;
    this.#log = log;
    this.#addresses = addresses;
  }

  /**
   * Writes the audit policy (the servers' public keys) now, and again whenever the secret file
   * changes, because auditors must know a key before it signs.
   */
  async start(): Promise<void> {
    await this.writePolicy(this.#addresses());
    if (this.#isStopping) return;
    const polling = { persistent: false, interval: SECRET_POLL_MS };
    watchFile(this.#secretFile, polling, this.#secretChanged);
  }

  /**
   * Adds the public keys of the servers at `addresses` to the audit policy file. The keys of
   * servers that do not answer are kept.
   */
  async writePolicy(addresses: readonly string[]): Promise<void> {
    const requests = addresses.map((address) =>
      this.#calls.keys(address, KEYS_MS_MAX).catch((error: unknown) => {
        const text = `${this.#policyFile} may lack the keys of ${address}: use 'evenkeel audit policy'`;
        if (!this.#isStopping) this.#log('warn', text, { error: String(error) });
        return [];
      }),
    );
    const answers = (await Promise.all(requests)).flat();
    if (answers.length > 0) writePolicy(this.#policyFile, answers);
  }

  /**
   * Resolves once every responsive server has signed audit checkpoints that cover all acknowledged
   * writes. Throws after `withinMs`.
   */
  async seal(withinMs: number): Promise<void> {
    await sealEverywhere(this.#calls, this.#addresses(), withinMs);
  }

  /** Stops watching the audit secret file for new keys. `seal` keeps working. */
  unwatch(): void {
    this.#isStopping = true;
    unwatchFile(this.#secretFile, this.#secretChanged);
  }

  close(): void {
    this.#calls.close();
  }

  readonly #secretChanged = () => void this.writePolicy(this.#addresses());
}
