import { createPrivateKey, createPublicKey, hash, type KeyObject } from 'node:crypto';
import { fromBase64, toBase64 } from './base64.ts';
import { AuditError } from './error.ts';

/** The signature types of C2SP signed-note that are supported. */
export const KEY_TYPE = {
  /** A log's key, which signs the text of a checkpoint. */
  ed25519: 1,
  /** A cosigner's key, which signs the text together with a timestamp. */
  cosignature: 4,
} as const;
export type KeyType = (typeof KEY_TYPE)[keyof typeof KEY_TYPE];

/** A named public key for verifying the signatures of a C2SP signed note. */
export interface VerifierKey {
  readonly name: string;
  readonly type: KeyType;
  /** The first 4 bytes, big-endian, of SHA-256(name, LF, type, public key). */
  readonly id: number;
  /** The raw Ed25519 key, 32 bytes. */
  readonly publicKey: Uint8Array;
}

export interface SignerKey extends VerifierKey {
  readonly privateKey: KeyObject;
}

export const SEED_BYTES = 32;
const PUBLIC_KEY_BYTES = 32;
/** The DER header, in hex, that precedes the 32 bytes of an Ed25519 public key (RFC 8410). */
const PUBLIC_PREFIX = '302a300506032b6570032100';
const PRIVATE_PREFIX = '302e020100300506032b657004220420';

/** Derives an Ed25519 key pair deterministically from a secret 32-byte seed. */
export function signerKey(name: string, type: KeyType, seed: Uint8Array): SignerKey {
  if (seed.length !== SEED_BYTES) throw new AuditError('bad_key', 'a seed must have 32 bytes');
  const der = Buffer.concat([Buffer.from(PRIVATE_PREFIX, 'hex'), seed]);
  const privateKey = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  const spki = createPublicKey(privateKey).export({ format: 'der', type: 'spki' });
  const publicKey = new Uint8Array(spki.subarray(-PUBLIC_KEY_BYTES));
  return { ...verifierKey(name, type, publicKey), privateKey };
}

export function verifierKey(name: string, type: KeyType, publicKey: Uint8Array): VerifierKey {
  if (!isKeyName(name)) throw new AuditError('bad_key', `'${name}' is not a valid key name`);
  if (publicKey.length !== PUBLIC_KEY_BYTES) {
    throw new AuditError('bad_key', 'an Ed25519 key must have 32 bytes');
  }
  const typed = Buffer.concat([Buffer.from(`${name}\n`), Buffer.from([type]), publicKey]);
  const hashed = hash('sha256', typed, 'buffer');
  return { name, type, id: hashed.readUInt32BE(0), publicKey };
}

/** Formats a key as a C2SP vkey: `name+id+base64`. */
export function formatVerifierKey({ name, type, id, publicKey }: VerifierKey): string {
  return `${name}+${hexId(id)}+${toBase64(Buffer.concat([Buffer.from([type]), publicKey]))}`;
}

/**
 * Parses a C2SP vkey. Throws `bad_key` unless the text is exactly what `formatVerifierKey` returns.
 */
export function parseVerifierKey(text: string): VerifierKey {
  const [name = '', id = '', ...rest] = text.split('+');
  // Base64 may itself contain pluses.
  const bytes = fromBase64(rest.join('+'));
  const type = bytes?.[0];
  if (bytes === null || (type !== KEY_TYPE.ed25519 && type !== KEY_TYPE.cosignature)) {
    throw new AuditError('bad_key', `'${text}' is not a verifier key of a known type`);
  }
  const key = verifierKey(name, type, new Uint8Array(bytes.subarray(1)));
  if (hexId(key.id) !== id) throw new AuditError('bad_key', `'${text}': the id does not match`);
  return key;
}

export function publicKeyObject({ publicKey }: VerifierKey): KeyObject {
  const der = Buffer.concat([Buffer.from(PUBLIC_PREFIX, 'hex'), publicKey]);
  return createPublicKey({ key: der, format: 'der', type: 'spki' });
}

/**
 * Whether `name` is a valid key name: not empty, and without white space or `+`, which delimit it
 * in signature lines and in vkeys.
 */
export function isKeyName(name: string): boolean {
  // The class \s lacks U+0085, which is a space in Unicode.
  return name !== '' && !/[\s\u0085+]/u.test(name) && name.isWellFormed();
}

function hexId(id: number): string {
  return id.toString(16).padStart(8, '0');
}

/** One signature line of a signed text in the C2SP signed-note format. */
export interface NoteSignature {
  readonly name: string;
  readonly keyId: number;
  /** The signature bytes, without the key id that precedes them in the text form. */
  readonly signature: Uint8Array;
}
