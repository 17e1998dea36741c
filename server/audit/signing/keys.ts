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

const SECRET_LINE = /^[0-9a-f]{64}$/i;
/** A log's salt key: a predecessor cluster's (`salt`), or this one's once its first secret is gone (`own-salt`). */
const SALT_LINE = /^(own-)?salt (unit-\d+|epochs) ([0-9a-f]{64})$/i;
/** What is left of a retired secret, for each log and for bundles: its generation, a public key and a size. */
const RETIRED_LINE = /^retired (\d{1,6}) (\S+) (\d{1,15})$/;

/** A public key whose secret is destroyed. Mirrors `RetiredKey` in audit.proto. */
export interface RetiredKey {
  /** The key as a C2SP vkey. */
  readonly key: string;
  /** The largest size of its log for which its signature counts. For the key of bundles, that is log 0. */
  readonly lastSize: bigint;
}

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
  /** Whether the cluster was restored from a backup. */
  readonly isRestored: boolean;
  /** The number of retired key generations. They are the oldest ones. */
  readonly retiredGenerations: number;
  /** The secrets of the generations that are not retired. */
  readonly #secrets: readonly Buffer[];
  readonly #retired: readonly (RetiredKey & { readonly generation: number })[];
  /** Stored salt keys, by log name such as `unit-1`. They override the derived ones. */
  readonly #saltKeys: ReadonlyMap<string, Uint8Array>;
  /** The lines of the file that are no signing secrets. */
  readonly #otherLines: readonly string[];

  /**
   * Parses a secret file: one line of 64 hex digits per key generation, oldest first, and the lines that
   * a restore or a retirement adds. `source` names the file in errors. Throws `bad_secret`.
   */
  constructor(text: string, source: string) {
    const all = text
      .split('\n')
      .map((line) => line.trimEnd())
      .filter(Boolean);
    const lines = all.filter((line) => SECRET_LINE.test(line));
    const wrong = all.findIndex(
      (line) => ![SECRET_LINE, SALT_LINE, RETIRED_LINE].some((form) => form.test(line)),
    );
    if (lines.length === 0 || wrong >= 0) {
      const which = wrong >= 0 ? `line ${wrong + 1} is not a secret` : 'it has no line';
      const message = `bad_secret: ${source}: ${which}; each must have 64 hex digits, as 'openssl rand -hex 32' writes them`;
      throw new EvenkeelError('bad_secret', message);
    }
    const matches = (form: RegExp) =>
      all.map((line) => form.exec(line)).filter((one) => one !== null);
    const salts = matches(SALT_LINE);
    this.#secrets = lines.map((line) => Buffer.from(line, 'hex'));
    this.#otherLines = all.filter((line) => !SECRET_LINE.test(line));
    this.#saltKeys = new Map(salts.map(([, , log, key]) => [log!, Buffer.from(key!, 'hex')]));
    this.isRestored = salts.some(([, own]) => own === undefined);
    this.#retired = matches(RETIRED_LINE).map(([, generation, key, size]) => {
      return { generation: Number(generation), key: key!, lastSize: BigInt(size!) };
    });
    this.retiredGenerations =
      1 + this.#retired.reduce((most, one) => Math.max(most, one.generation), -1);
  }

  /** Reads a secret file. Throws `bad_secret` if it is unreadable or malformed. */
  static read(file: string): AuditKeys {
    let text: string;
    try {
      text = readTextFile(file);
    } catch (cause) {
      const message = `bad_secret: the audit secret file can't be read: ${(cause as Error).message}`;
      throw new EvenkeelError('bad_secret', message, { cause });
    }
    return new AuditKeys(text, file);
  }

  /** The number of key generations in the secret file. They are numbered from 0. */
  get generations(): number {
    return this.retiredGenerations + this.#secrets.length;
  }

  get retiredKeys(): RetiredKey[] {
    return this.#retired.map(({ key, lastSize }) => ({ key, lastSize }));
  }

  /** A text without secrets that is the same for two files if they have the same signing secrets. */
  get fingerprint(): string {
    const publicKeys = this.#secrets.map((_, i) =>
      this.verifierKey('fingerprint', this.retiredGenerations + i),
    );
    return [this.retiredGenerations, ...publicKeys].join();
  }

  /** Whether these keys can open the logs that were made with `older`. Compares the first key and the salt of unit 1. */
  hasSameFirstKeyAndSalts(older: AuditKeys, clusterId: string): boolean {
    const origin = originOf(clusterId, 1);
    return (
      this.verifierKey(origin, 0) === older.verifierKey(origin, 0) &&
      Buffer.compare(this.saltKey(origin), older.saltKey(origin)) === 0
    );
  }

  /**
   * Returns the 32-byte key for the salts of a log's leaves. It is not rotated, because leaf hashes
   * must never change.
   */
  saltKey(origin: string): Uint8Array {
    const kept = this.#saltKeys.get(logNameOf(origin));
    return kept ?? this.#derive(0, `evenkeel salt\n${origin}`);
  }

  /**
   * Derives a log's signing key of one generation. For a retired generation, as while a log is rebuilt, it
   * is the oldest key that is left. Throws `no_secret` if the secret file has no line for it.
   */
  logKey(origin: string, generation: number): SignerKey {
    const seed = this.#derive(
      Math.max(generation, this.retiredGenerations),
      `evenkeel log key\n${origin}`,
    );
    return signerKey(origin, KEY_TYPE.ed25519, seed);
  }

  /** Returns a log's public key of one generation, even a retired one, as a C2SP vkey. */
  verifierKey(origin: string, generation: number): string {
    const matches = (one: RetiredKey & { generation: number }) =>
      one.generation === generation && one.key.startsWith(`${origin}+`);
    return this.#retired.find(matches)?.key ?? formatVerifierKey(this.logKey(origin, generation));
  }

  /**
   * Returns the public keys of all generations as C2SP vkeys: first for each audit log from log 0
   * on, then for the manifests of exports.
   */
  verifierKeys(clusterId: string, units: number): string[] {
    return keyNamesOf(clusterId, units).flatMap((origin) =>
      Array.from({ length: this.generations }, (_, generation) =>
        this.verifierKey(origin, generation),
      ),
    );
  }

  /**
   * Returns the text of the secret file without the secrets before `generation`. Their public keys stay,
   * and count for logs up to `sizes`, which has one item for each log from log 0 on. The salt keys stay
   * too, because no leaf's hash may ever change.
   */
  withRetired(clusterId: string, generation: number, sizes: readonly number[]): string {
    const names = keyNamesOf(clusterId, sizes.length - 1);
    const lines = [...this.#otherLines];
    for (const origin of names.slice(0, -1).filter((one) => !this.#saltKeys.has(logNameOf(one))))
      lines.push(
        `own-salt ${logNameOf(origin)} ${Buffer.from(this.saltKey(origin)).toString('hex')}`,
      );
    for (let old = this.retiredGenerations; old < generation; old += 1)
      lines.push(
        ...names.map(
          (name, log) =>
            `retired ${old} ${this.verifierKey(name, old)} ${sizes[log] ?? sizes[EPOCHS_LOG]}`,
        ),
      );
    const kept = this.#secrets.slice(Math.max(0, generation - this.retiredGenerations));
    return `${[...lines, ...kept.map((secret) => secret.toString('hex'))].join('\n')}\n`;
  }

  /**
   * Returns the HMAC that authenticates the notice by which this cluster's servers learn that a new
   * cluster has replaced theirs after a disaster failover.
   */
  noticeSignature(notice: string, generation: number): Uint8Array {
    return this.#derive(generation, `evenkeel notice\n${notice}`);
  }

  #derive(generation: number, text: string): Uint8Array {
    const secret = this.#secrets[generation - this.retiredGenerations];
    if (secret === undefined) {
      const message = `no_secret: the secret file ends with line ${this.generations}, and generation ${generation} needs the next one`;
      throw new EvenkeelError('no_secret', message);
    }
    const bytes = createHmac('sha256', secret).update(text).digest();
    return new Uint8Array(bytes.subarray(0, SEED_BYTES));
  }
}

/** Returns the names of a cluster's signing keys: those of its audit logs from log 0 on, then that of bundles. */
function keyNamesOf(clusterId: string, units: number): string[] {
  const origins = Array.from({ length: units + 1 }, (_, log) => originOf(clusterId, log));
  return [...origins, bundleName(clusterId)];
}

/** Returns the last part of an origin, such as `unit-1`. */
function logNameOf(origin: string): string {
  return origin.slice(origin.lastIndexOf('/') + 1);
}

/**
 * Returns the unit number in an audit log's name (origin), or 0, the number of the cluster-wide
 * log, if it has none. The rest of the name is not checked.
 */
export function logOfOrigin(origin: string): number {
  return Number(/\/unit-(\d+)$/.exec(origin)?.[1] ?? 0);
}
