import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseVerifierKey } from '../../ledger/audit/key.ts';
import type { LogLine } from '../core/log-line.ts';
import type { ServerRow } from '../system/config/servers.ts';
import { writeAtomicText } from '../system/files/atomic-file.ts';
import type { AuditCalls } from './calls.ts';
import { cosignerName } from './signing/keys.ts';

type Other = Pick<ServerRow, 'id' | 'zone' | 'address'>;

export interface OtherKeysOptions {
  readonly clusterId: string;
  /** The folder of the audit logs. */
  readonly folder: string;
  /** Returns all members of the cluster except this server. */
  readonly others: () => readonly Other[];
  readonly calls: Pick<AuditCalls, 'keys'>;
  readonly log: LogLine;
}

const FILE = 'other-cosigners.txt';
/** Retry interval for fetching a server's cosigning key. */
const ASK_EACH_MS = 2_000;
/**
 * Interval at which each server's cosigning key is fetched again, because a server that loses its
 * key makes a new one.
 */
const REFRESH_MS = 60_000;

/**
 * Caches the other servers' public cosigning keys on disk, so that an auditor's policy file can
 * name a server that is down. Nothing that this server signs or accepts depends on them.
 */
export class OtherKeys {
  readonly #options: OtherKeysOptions;
  readonly #timer = setInterval(() => this.#askDue(), ASK_EACH_MS);
  /** By server id: the monotonic time at which its key is next fetched. */
  readonly #dueMs = new Map<number, number>();
  #keys: readonly string[];
  #isClosed = false;

  constructor(options: OtherKeysOptions) {
    this.#options = options;
    this.#keys = keysIn(join(options.folder, FILE));
  }

  get keys(): readonly string[] {
    return this.#keys;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #askDue(): void {
    const nowMs = performance.now();
    for (const other of this.#options.others()) {
      if (nowMs < (this.#dueMs.get(other.id) ?? 0)) continue;
      this.#dueMs.set(other.id, nowMs + REFRESH_MS);
      this.#ask(other).catch((error: unknown) => {
        this.#dueMs.delete(other.id);
        this.#options.log('debug', "can't fetch a key", { server: other.id, error: String(error) });
      });
    }
  }

  async #ask({ id, zone, address }: Other): Promise<void> {
    const { clusterId, folder, calls } = this.#options;
    const { cosignerKey } = await calls.keys(address);
    if (this.#isClosed || this.#keys.includes(cosignerKey)) return;
    const name = cosignerName(clusterId, zone, id);
    if (parseVerifierKey(cosignerKey).name !== name) throw new Error(`the key is not of ${name}`);
    const keys = [...this.#keys.filter((key) => !key.startsWith(`${name}+`)), cosignerKey];
    writeAtomicText(folder, FILE, `${keys.join('\n')}\n`);
    this.#keys = keys;
  }
}

/**
 * Reads the cached keys. Returns none if the file is missing or corrupt, and it is then rebuilt
 * from the servers' responses.
 */
function keysIn(file: string): string[] {
  try {
    const keys = readFileSync(file, 'utf8').match(/\S+/g) ?? [];
    // Parsing verifies each key's checksum.
    for (const key of keys) parseVerifierKey(key);
    return keys;
  } catch {
    return [];
  }
}
