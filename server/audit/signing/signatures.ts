import { type Checkpoint, formatCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { cosign } from '../../../ledger/audit/cosignature.ts';
import {
  formatVerifierKey,
  KEY_TYPE,
  type SignerKey,
  signerKey,
} from '../../../ledger/audit/key.ts';
import { keyChange } from '../../../ledger/audit/key-change.ts';
import { formatNote, parseSignature, signatureLine, signText } from '../../../ledger/audit/note.ts';
import { AuditKeys, cosignerName, originOf } from './keys.ts';
import { ownSeed } from './own-seed.ts';

/** Identifies the server that signs, and its secret file. */
export interface Signer {
  readonly clusterId: string;
  readonly server: number;
  readonly zone: string;
  readonly units: number;
  readonly secretFile: string;
}

/** The fields are those of GetAuditKeysResponse. */
export interface ServerKeys {
  readonly clusterId: string;
  readonly serverId: number;
  readonly zone: string;
  readonly cosignerKey: string;
  readonly logKeys: readonly string[];
  readonly generations: number;
  readonly otherCosignerKeys?: readonly string[];
}

/** The keys by which one server signs: those of the logs, which all servers have, and its own. */
export class Signatures {
  readonly #signer: Signer;
  readonly #cosigner: SignerKey;
  #keys: AuditKeys;
  readonly #logKeys = new Map<string, SignerKey>();

  /** `folder` is that of the audit log. The server's own key is made there at its first start. */
  constructor(signer: Signer, folder: string, onRepair: (file: string) => void = () => {}) {
    const { clusterId, zone, server } = signer;
    this.#signer = signer;
    this.#keys = AuditKeys.read(signer.secretFile);
    const name = cosignerName(clusterId, zone, server);
    this.#cosigner = signerKey(name, KEY_TYPE.cosignature, ownSeed(folder, onRepair));
  }

  saltKey(log: number): Uint8Array {
    return this.#keys.saltKey(originOf(this.#signer.clusterId, log));
  }

  firstKey(log: number): string {
    return formatVerifierKey(this.logKey(log, 0));
  }

  /**
   * Throws `no_secret` if the secret file has no line for this generation, after reading it again.
   */
  logKey(log: number, generation: number): SignerKey {
    const id = `${log}/${generation}`;
    const known = this.#logKeys.get(id);
    if (known !== undefined) return known;
    if (generation >= this.#keys.generations) this.#keys = AuditKeys.read(this.#signer.secretFile);
    const key = this.#keys.logKey(originOf(this.#signer.clusterId, log), generation);
    this.#logKeys.set(id, key);
    return key;
  }

  /** Gives the entry of KEYS_WORDS that tells a log of its next key. Throws `no_secret`. */
  keyChange(log: number, generation: number): Uint32Array {
    return keyChange(generation, this.logKey(log, generation), this.logKey(log, generation - 1));
  }

  /** Gives the verifier key of this server, in the form of C2SP's vkey. */
  get cosignerKey(): string {
    return formatVerifierKey(this.#cosigner);
  }

  /** Gives the keys of all generations. */
  logKeys(log: number): SignerKey[] {
    return Array.from({ length: this.#keys.generations }, (_, i) => this.logKey(log, i));
  }

  /** Gives this server's signature of a checkpoint, as a line of a note. */
  cosign(checkpoint: Checkpoint, timeS: number): string {
    return signatureLine(cosign(formatCheckpoint(checkpoint), this.#cosigner, timeS)).trimEnd();
  }

  /**
   * Gives the whole note, signed by the log's key and this server, with the given lines of others.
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

  /** Gives the keys for people who write a policy. */
  view(): ServerKeys {
    this.#keys = AuditKeys.read(this.#signer.secretFile);
    const { clusterId, server: serverId, zone, units } = this.#signer;
    const logKeys = this.#keys.verifierKeys(clusterId, units);
    const { generations } = this.#keys;
    return { clusterId, serverId, zone, cosignerKey: this.cosignerKey, logKeys, generations };
  }
}
