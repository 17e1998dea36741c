import { type Checkpoint, formatCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { cosign } from '../../../ledger/audit/cosignature.ts';
import {
  formatVerifierKey,
  KEY_TYPE,
  parseVerifierKey,
  type SignerKey,
  signerKey,
  type VerifierKey,
} from '../../../ledger/audit/key.ts';
import { keyChange } from '../../../ledger/audit/key-change.ts';
import { formatNote, parseSignature, signatureLine, signText } from '../../../ledger/audit/note.ts';
import { EvenkeelError } from '../../core/error.ts';
import { cosignerSeed } from './cosigner-seed.ts';
import { AuditKeys, cosignerName, originOf, type RetiredKey } from './keys.ts';

/** The identity of a server that signs audit logs, and the path of the cluster's secret file. */
export interface Signer {
  readonly clusterId: string;
  readonly server: number;
  readonly zone: string;
  readonly units: number;
  readonly secretFile: string;
}

/**
 * A server's public audit keys as C2SP vkeys, from which an auditor's list of trusted keys (policy)
 * is written. Mirrors `GetAuditKeysResponse`.
 */
export interface ServerKeys {
  readonly clusterId: string;
  readonly serverId: number;
  readonly zone: string;
  readonly cosignerKey: string;
  readonly logKeys: readonly string[];
  readonly generations: number;
  readonly otherCosignerKeys?: readonly string[];
  readonly retiredKeys: readonly RetiredKey[];
  /** The oldest key generation that still signs some unit's log, or 0 if that is unknown. */
  readonly signingGeneration: number;
  /** The size of each log's newest checkpoint on this server, from log 0 on. */
  readonly checkpointSizes: readonly bigint[];
}

/**
 * Signs checkpoints with a server's keys: the logs' keys, which all servers share, and its own
 * cosigning key.
 */
export class Signatures {
  readonly #signer: Signer;
  readonly #cosigner: SignerKey;
  #keys: AuditKeys;
  readonly #logKeys = new Map<string, SignerKey>();

  /**
   * `folder` is the directory of the audit logs. The server's cosigning key is created there at its
   * first start.
   */
  constructor(signer: Signer, folder: string, onRepair: (file: string) => void = () => {}) {
    const { clusterId, zone, server } = signer;
    this.#signer = signer;
    this.#keys = AuditKeys.read(signer.secretFile);
    const name = cosignerName(clusterId, zone, server);
    this.#cosigner = signerKey(name, KEY_TYPE.cosignature, cosignerSeed(folder, onRepair));
  }

  saltKey(log: number): Uint8Array {
    return this.#keys.saltKey(originOf(this.#signer.clusterId, log));
  }

  firstKey(log: number): string {
    return this.#keys.verifierKey(originOf(this.#signer.clusterId, log), 0);
  }

  /**
   * Returns a log's signing key of one generation. Rereads the secret file for an unknown
   * generation, and throws `no_secret` if it is still missing.
   */
  logKey(log: number, generation: number): SignerKey {
    const id = `${log}/${generation}`;
    const cached = this.#logKeys.get(id);
    if (cached !== undefined) return cached;
    if (generation >= this.#keys.generations) this.reread();
    const key = this.#keys.logKey(originOf(this.#signer.clusterId, log), generation);
    this.#logKeys.set(id, key);
    return key;
  }

  /**
   * Returns the body (KEYS_WORDS) of the record that rotates a log's key to `generation`. Throws
   * `no_secret` if the secret file has no line for it.
   */
  keyChange(log: number, generation: number): Uint32Array {
    return keyChange(generation, this.logKey(log, generation), this.logKey(log, generation - 1));
  }

  /** This server's public cosigning key, as a C2SP vkey. */
  get cosignerKey(): string {
    return formatVerifierKey(this.#cosigner);
  }

  /** Returns a log's public keys of all generations. */
  logKeys(log: number): VerifierKey[] {
    const origin = originOf(this.#signer.clusterId, log);
    const { generations, retiredGenerations } = this.#keys;
    return Array.from({ length: generations }, (_, i) =>
      i < retiredGenerations
        ? parseVerifierKey(this.#keys.verifierKey(origin, i))
        : this.logKey(log, i),
    );
  }

  /** Returns this server's cosignature of a checkpoint, as a line of a C2SP signed note. */
  cosign(checkpoint: Checkpoint, timeS: number): string {
    return signatureLine(cosign(formatCheckpoint(checkpoint), this.#cosigner, timeS)).trimEnd();
  }

  /**
   * Returns a checkpoint as a C2SP signed note, signed by the log's key and by this server, plus
   * the other servers' cosignature `lines`.
   */
  sign(
    log: number,
    generation: number,
    checkpoint: Checkpoint,
    lines: readonly string[],
    timeS: number,
  ): string {
    const text = formatCheckpoint(checkpoint);
    const own = signText(text, this.logKey(log, generation));
    const others = [this.cosign(checkpoint, timeS), ...lines].map(parseSignature);
    return formatNote({ text, signatures: [own, ...others] });
  }

  /**
   * Rereads the secret file, and forgets the signing keys that it has retired. Returns its
   * fingerprint. Throws `other_secret` and keeps the keys if the file was replaced by one that the
   * logs were not made with, because the server could not open them after a restart.
   */
  reread(): string {
    const { retiredGenerations } = this.#keys;
    const { clusterId, secretFile } = this.#signer;
    const keys = AuditKeys.read(secretFile);
    if (!keys.hasSameFirstKeyAndSalts(this.#keys, clusterId)) {
      const text = `${secretFile} has another first secret or other salts than when this server started; if it is now another cluster's file, put the right file back, and if you have just corrected it, restart this server`;
      throw new EvenkeelError('other_secret', `other_secret: ${text}`);
    }
    this.#keys = keys;
    if (this.#keys.retiredGenerations !== retiredGenerations) this.#logKeys.clear();
    return this.#keys.fingerprint;
  }

  /**
   * Rereads the secret file, and returns the public keys from which an auditor's list of trusted
   * keys (policy) is written.
   */
  view(): Omit<ServerKeys, 'signingGeneration' | 'checkpointSizes'> {
    this.reread();
    const { clusterId, server: serverId, zone, units } = this.#signer;
    const logKeys = this.#keys.verifierKeys(clusterId, units);
    const { generations, retiredKeys } = this.#keys;
    return {
      clusterId,
      serverId,
      zone,
      cosignerKey: this.cosignerKey,
      logKeys,
      generations,
      retiredKeys,
    };
  }
}
