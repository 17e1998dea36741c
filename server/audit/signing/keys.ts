import { createHmac, randomBytes } from 'node:crypto';
import {
  formatVerifierKey,
  KEY_TYPE,
  SEED_BYTES,
  type SignerKey,
  signerKey,
} from '../../../ledger/audit/key.ts';
import { EvenkeelError } from '../../core/error.ts';
import { readTextFile } from '../../system/text/text-file.ts';
import { EPOCHS_LOG } from '../log/store.ts';

/** Returns the name (C2SP origin) of an audit log, which is also the name of its signing key. */
export function originOf(clusterId: string, log: number): string {
  return `evenkeel/${clusterId}/${log === EPOCHS_LOG ? 'epochs' : `unit-${log}`}`;
}

/** Returns the name of the key that signs the manifests of audit exports (bundles). */
export function bundleName(clusterId: string): string {
  return `evenkeel/${clusterId}/bundle`;
}

export function cosignerName(clusterId: string, zone: string, server: number): string {
  return `evenkeel/${clusterId}/${zone}/server-${server}`;
}

const SALT_LINE = /^salt (unit-\d+) ([0-9a-f]{64})\s*$/i;

/**
 * Returns the secret file for a cluster that succeeds another, after a restore or a disaster
 * failover. It has new signing keys, because lost disks hold the old ones, with as many generations
 * as the units have rotated through. It keeps the predecessor's salts, so that its audit logs begin
 * with exactly the old ones. Both arrays have one item per unit: its salt key, and its current key
 * generation.
 */
export function successorSecret(saltKeys: Uint8Array[], generations: number[]): string {
  const salts = saltKeys.map(
    (key, i) => `salt unit-${i + 1} ${Buffer.from(key).toString('hex')}\n`,
  );
  const length = 1 + Math.max(...generations);
  const lines = Array.from({ length }, () => `${randomBytes(32).toString('hex')}\n`);
  return [...salts, ...lines].join('');
}

/**
 * Derives the audit logs' signing keys and salt keys from the secret file that all servers of a
 * cluster share.
 */
export class AuditKeys {
  readonly #secrets: readonly Buffer[];
  /**
   * Salt keys inherited from a predecessor cluster, by log name such as `unit-1`. They override the
   * derived ones.
   */
  readonly #saltKeys = new Map<string, Uint8Array>();

  /**
   * Parses a secret file: one line of 64 hex digits per key generation, oldest first, and in a
   * restored cluster a salt line per unit. `source` names the file in errors. Throws `bad_secret`.
   */
  constructor(text: string, source: string) {
    const all = text.split('\n').filter((line) => line.trim() !== '');
    const lines = all.filter((line) => !SALT_LINE.test(line));
    const wrong = all.findIndex(
      (line) => !/^[0-9a-f]{64}\s*$/i.test(line) && !SALT_LINE.test(line),
    );
    if (lines.length === 0 || wrong >= 0) {
      const which = wrong >= 0 ? `line ${wrong + 1} is not a secret` : 'it has no line';
      const message = `bad_secret: ${source}: ${which}; each must have 64 hex digits, as 'openssl rand -hex 32' writes them`;
      throw new EvenkeelError('bad_secret', message);
    }
    this.#secrets = lines.map((line) => Buffer.from(line.trim(), 'hex'));
    for (const [, log, key] of all.map((line) => SALT_LINE.exec(line) ?? [])) {
      if (key !== undefined) this.#saltKeys.set(log!, Buffer.from(key, 'hex'));
    }
  }

  /** Reads a secret file. Throws `bad_secret` if it is unreadable or malformed. */
  static read(file: string): AuditKeys {
    let text: string;
    try {
      text = readTextFile(file);
    } catch (cause) {
      const message = `bad_secret: audit.secretFile can't be read: ${(cause as Error).message}`;
      throw new EvenkeelError('bad_secret', message, { cause });
    }
    return new AuditKeys(text, file);
  }

  /** The number of key generations in the secret file. They are numbered from 0. */
  get generations(): number {
    return this.#secrets.length;
  }

  /** Whether the cluster was restored from a backup. */
  get isRestored(): boolean {
    return this.#saltKeys.size > 0;
  }

  /**
   * Returns the 32-byte key for the salts of a log's leaves. It is not rotated, because leaf hashes
   * must never change.
   */
  saltKey(origin: string): Uint8Array {
    const kept = this.#saltKeys.get(origin.slice(origin.lastIndexOf('/') + 1));
    return kept ?? this.#derive(0, `evenkeel salt\n${origin}`);
  }

  /**
   * Derives a log's signing key of one generation. Throws `no_secret` if the secret file has no
   * line for it.
   */
  logKey(origin: string, generation: number): SignerKey {
    const seed = this.#derive(generation, `evenkeel log key\n${origin}`);
    return signerKey(origin, KEY_TYPE.ed25519, seed);
  }

  /**
   * Returns the public keys of all generations as C2SP vkeys: first for each audit log from log 0
   * on, then for the manifests of exports.
   */
  verifierKeys(clusterId: string, units: number): string[] {
    const origins = Array.from({ length: units + 1 }, (_, log) => originOf(clusterId, log));
    return [...origins, bundleName(clusterId)].flatMap((origin) =>
      this.#secrets.map((_, generation) => formatVerifierKey(this.logKey(origin, generation))),
    );
  }

  /**
   * Returns the HMAC that authenticates the notice by which this cluster's servers learn that a new
   * cluster has replaced theirs after a disaster failover.
   */
  noticeSignature(notice: string, generation: number): Uint8Array {
    return this.#derive(generation, `evenkeel notice\n${notice}`);
  }

  #derive(generation: number, text: string): Uint8Array {
    const secret = this.#secrets[generation];
    if (secret === undefined) {
      const message = `no_secret: the secret file ends with line ${this.generations}, and generation ${generation} needs the next one`;
      throw new EvenkeelError('no_secret', message);
    }
    const bytes = createHmac('sha256', secret).update(text).digest();
    return new Uint8Array(bytes.subarray(0, SEED_BYTES));
  }
}

/**
 * Returns the unit number in an audit log's name (origin), or 0, the number of the cluster-wide
 * log, if it has none. The rest of the name is not checked.
 */
export function logOfOrigin(origin: string): number {
  return Number(/\/unit-(\d+)$/.exec(origin)?.[1] ?? 0);
}
