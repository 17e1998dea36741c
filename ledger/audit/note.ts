import { sign, verify } from 'node:crypto';
import { fromBase64, toBase64 } from './base64.ts';
import { verifyCosignature } from './cosignature.ts';
import { AuditError } from './error.ts';
import {
  isKeyName,
  KEY_TYPE,
  type NoteSignature,
  publicKeyObject,
  type SignerKey,
  type VerifierKey,
} from './key.ts';

/** A text with its signatures, as in C2SP signed-note. */
export interface SignedNote {
  /** The signed text, which ends with a line feed. Signatures cover its UTF-8 encoding. */
  readonly text: string;
  readonly signatures: readonly NoteSignature[];
}

/** A key whose signature on a text in the C2SP signed-note format has been verified. */
export interface NoteSigner {
  readonly key: VerifierKey;
  /** When a cosignature was made, in seconds since 1970. Null for other signatures. */
  readonly timeS: number | null;
}

/**
 * Maximum length of a C2SP signed note (a text with signatures) that is parsed, which bounds the
 * work for untrusted input.
 */
export const NOTE_CHARS_MAX = 1_000_000;
export const SIGNATURES_MAX = 100;

const SIGNATURE_LINE = /^\u2014 (\S+) (\S+)$/u;
const KEY_ID_BYTES = 4;

/** Signs the text of a C2SP signed note with an Ed25519 key. */
export function signText(text: string, signer: SignerKey): NoteSignature {
  const signature = sign(null, Buffer.from(text), signer.privateKey);
  return { name: signer.name, keyId: signer.id, signature };
}

export function formatNote({ text, signatures }: SignedNote): string {
  return `${text}\n${signatures.map(signatureLine).join('')}`;
}

export function signatureLine({ name, keyId, signature }: NoteSignature): string {
  const bytes = Buffer.alloc(KEY_ID_BYTES + signature.length);
  bytes.writeUInt32BE(keyId);
  bytes.set(signature, KEY_ID_BYTES);
  return `\u2014 ${name} ${toBase64(bytes)}\n`;
}

/** Parses a C2SP signed note strictly, or throws `bad_note`. Does not verify the signatures. */
export function parseNote(note: string): SignedNote {
  if (note.length > NOTE_CHARS_MAX) throw badNote('it is too long');
  if (!isText(note)) throw badNote('it holds control characters, or is not valid Unicode');
  const split = note.lastIndexOf('\n\n');
  if (split < 0) throw badNote('it has no empty line before its signatures');
  const lines = note.slice(split + 2).split('\n');
  if (lines.pop() !== '') throw badNote('its last line does not end');
  if (lines.length === 0) throw badNote('it has no signature');
  if (lines.length > SIGNATURES_MAX) throw badNote(`it has more than ${SIGNATURES_MAX} signatures`);
  return { text: note.slice(0, split + 1), signatures: lines.map(parseSignature) };
}

/**
 * Parses one signature line, without its line feed. Throws `bad_note` unless it is as
 * `signatureLine` writes it.
 */
export function parseSignature(line: string): NoteSignature {
  const [, name = '', base64 = ''] = SIGNATURE_LINE.exec(line) ?? [];
  const bytes = fromBase64(base64);
  if (!isKeyName(name) || bytes === null || bytes.length <= KEY_ID_BYTES) {
    throw badNote(`this is not a signature: ${line.slice(0, 200)}`);
  }
  return { name, keyId: bytes.readUInt32BE(0), signature: bytes.subarray(KEY_ID_BYTES) };
}

/**
 * Returns those of `keys` that have signed the note, possibly none. Signatures of unknown keys are
 * ignored, but an invalid signature of a known key throws `bad_signature`.
 */
export function signersOf(
  { text, signatures }: SignedNote,
  keys: readonly VerifierKey[],
): NoteSigner[] {
  const signers = new Map<VerifierKey, NoteSigner>();
  for (const { name, keyId, signature } of signatures) {
    const key = keys.find((one) => one.name === name && one.id === keyId);
    if (key === undefined || signers.has(key)) continue;
    const timeS =
      key.type === KEY_TYPE.cosignature ? verifyCosignature(text, key, signature) : null;
    const isRight =
      key.type === KEY_TYPE.cosignature
        ? timeS !== null
        : verify(null, Buffer.from(text), publicKeyObject(key), signature);
    if (!isRight) throw new AuditError('bad_signature', `the signature of ${name} is wrong`);
    signers.set(key, { key, timeS });
  }
  return [...signers.values()];
}

function isText(note: string): boolean {
  return /^[\n -\u{10ffff}]*$/u.test(note) && note.isWellFormed();
}

function badNote(why: string): AuditError {
  return new AuditError('bad_note', `this is not a signed note: ${why}`);
}
