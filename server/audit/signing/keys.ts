import { createHmac } from 'node:crypto';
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

/** Gives the name of a log, which is also that of its key: docs/reference/audit-format.md, "Signatures". */
export function originOf(clusterId: string, log: number): string {
  return `evenkeel/${clusterId}/${log === EPOCHS_LOG ? 'epochs' : `unit-${log}`}`;
}

/** Gives the name of the key that signs bundles for auditors. */
export function bundleName(clusterId: string): string {
  return `evenkeel/${clusterId}/bundle`;
}

export function cosignerName(clusterId: string, zone: string, server: number): string {
  return `evenkeel/${clusterId}/${zone}/server-${server}`;
}

const SALT_LINE = /^salt (unit-\d+) ([0-9a-f]{64})\s*$/i;

/** Writes the line of a secret file by which a unit's log keeps the salts of a former cluster. */
export function saltLine(unit: number, key: Uint8Array): string {
  return `salt unit-${unit} ${Buffer.from(key).toString('hex')}\n`;
}

/** All servers of a cluster derive these keys from the secret that they share. */
export class AuditKeys {
  readonly #secrets: readonly Buffer[];
  /** The keys of salts by the last part of their log's origin, where they are not derived. */
  readonly #saltKeys = new Map<string, Uint8Array>();

  /**
   * `text` has a line of 64 hex digits for each generation, the first one first, and in a
   * restored cluster a `saltLine` for each unit. Throws `bad_secret`.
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

  /** Throws `bad_secret` if the file can't be read, or its text is none. */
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

  /** Generations are numbered from 0. */
  get generations(): number {
    return this.#secrets.length;
  }

  /** True if the cluster was founded from a backup. */
  get isRestored(): boolean {
    return this.#saltKeys.size > 0;
  }

  /** Gives 32 bytes that never change: the salt of a leaf may not change with the keys. */
  saltKey(origin: string): Uint8Array {
    const kept = this.#saltKeys.get(origin.slice(origin.lastIndexOf('/') + 1));
    return kept ?? this.#derive(0, `evenkeel salt\n${origin}`);
  }

  /** Throws `no_secret` if the file has no line for this generation. */
  logKey(origin: string, generation: number): SignerKey {
    const seed = this.#derive(generation, `evenkeel log key\n${origin}`);
    return signerKey(origin, KEY_TYPE.ed25519, seed);
  }

  /**
   * Gives the verifier keys of all generations in the form of C2SP's vkey: those of the logs from
   * log 0 on, and then those of bundles.
   */
  verifierKeys(clusterId: string, units: number): string[] {
    const origins = Array.from({ length: units + 1 }, (_, log) => originOf(clusterId, log));
    return [...origins, bundleName(clusterId)].flatMap((origin) =>
      this.#secrets.map((_, generation) => formatVerifierKey(this.logKey(origin, generation))),
    );
  }

  /** Signs the notice by which the servers of this cluster learn that they are superseded. */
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

/** Gives the number of the log that an origin names, without checking the rest of it. */
export function logOfOrigin(origin: string): number {
  return Number(/\/unit-(\d+)$/.exec(origin)?.[1] ?? 0);
}
