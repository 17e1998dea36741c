import { unwatchFile, watchFile } from 'node:fs';
import type { AuditCalls } from '../../server/audit/calls.ts';
import type { LogLine } from '../../server/core/log-line.ts';
import { writePolicy } from '../../tools/audit/policy-file.ts';
import { sealEverywhere } from './seal-everywhere.ts';

/**
 * A server that has just begun tells its keys late, for its audit log gets what others leave of the
 * processor.
 */
const KEYS_MS_MAX = 30_000;
/** The secret file is looked at for a new line this often. */
const SECRET_LOOK_MS = 1_000;

/**
 * Writes the policy by which auditors check a local cluster, and has its audit log sealed on
 * request.
 */
export class ClusterAudit {
  readonly #calls: AuditCalls;
  readonly #policyFile: string;
  readonly #secretFile: string;
  readonly #log: LogLine;
  /** Gives the addresses of the servers that answer now. */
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
   * Writes the policy now and whenever the secret file brings new keys: auditors must know a key
   * before it signs.
   */
  async start(): Promise<void> {
    await this.writePolicy(this.#addresses());
    if (this.#isStopping) return;
    const often = { persistent: false, interval: SECRET_LOOK_MS };
    watchFile(this.#secretFile, often, this.#secretChanged);
  }

  /**
   * Adds the keys of these servers to the policy, and keeps those of servers that do not answer.
   */
  async writePolicy(addresses: readonly string[]): Promise<void> {
    const asked = addresses.map((address) =>
      this.#calls.keys(address, KEYS_MS_MAX).catch((error: unknown) => {
        const text = `${this.#policyFile} may lack the keys of ${address}: use 'evenkeel audit policy'`;
        if (!this.#isStopping) this.#log('warn', text, { error: String(error) });
        return [];
      }),
    );
    const answers = (await Promise.all(asked)).flat();
    if (answers.length > 0) writePolicy(this.#policyFile, answers);
  }

  /**
   * Comes back once every server that answers has signed checkpoints of all that was answered.
   * Throws if that takes longer.
   */
  async seal(withinMs: number): Promise<void> {
    await sealEverywhere(this.#calls, this.#addresses(), withinMs);
  }

  /** Stops looking for new keys, while `seal` still works. */
  unwatch(): void {
    this.#isStopping = true;
    unwatchFile(this.#secretFile, this.#secretChanged);
  }

  close(): void {
    this.#calls.close();
  }

  readonly #secretChanged = () => void this.writePolicy(this.#addresses());
}
