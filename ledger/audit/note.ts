import { sign, verify } from 'node:crypto';
import { fromBase64, toBase64 } from './base64.ts';
import { verifyCosignature } from './cosignature.ts';
import { AuditError } from './error.ts';
import { isKeyName, KEY_TYPE, publicKeyObject, type SignerKey, type VerifierKey } from './key.ts';

/** A note is a signed text in the form of C2SP signed-note. */
export interface Note {
  /** The text ends with a line feed. Signatures are over its UTF-8. */
  readonly text: string;
  readonly signatures: readonly NoteSignature[];
}

export interface NoteSignature {
  readonly name: string;
  readonly keyId: number;
  /** The key id is left out. */
  readonly signature: Uint8Array;
}

/** This key's signature was checked. */
export interface Signed {
  readonly key: VerifierKey;
  /** A cosignature tells when it was made, in seconds since 1970; others have null. */
  readonly timeS: number | null;
}

/** A stranger may make us read a note of this length. */
export const NOTE_CHARS_MAX = 1_000_000;
export const SIGNATURES_MAX = 100;

const SIGNATURE_LINE = /^\u2014 (\S+) (\S+)$/u;
const KEY_ID_BYTES = 4;

/** Signs with a key of the type Ed25519. */
export function signText(text: string, signer: SignerKey): NoteSignature {
  const signature = sign(null, Buffer.from(text), signer.privateKey);
  return { name: signer.name, keyId: signer.id, signature };
}

export function formatNote({ text, signatures }: Note): string {
  return `${text}\n${signatures.map(signatureLine).join('')}`;
}

export function signatureLine({ name, keyId, signature }: NoteSignature): string {
  const bytes = Buffer.alloc(KEY_ID_BYTES + signature.length);
  bytes.writeUInt32BE(keyId);
  bytes.set(signature, KEY_ID_BYTES);
  return `\u2014 ${name} ${toBase64(bytes)}\n`;
}

/**
 * Throws `bad_note` unless every byte is as the specification has it. No signature is checked here.
 */
export function parseNote(note: string): Note {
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

/** Throws `bad_note` unless this is one line as `signatureLine` writes it, here without its end. */
export function parseSignature(line: string): NoteSignature {
  const [, name = '', base64 = ''] = SIGNATURE_LINE.exec(line) ?? [];
  const bytes = fromBase64(base64);
  if (!isKeyName(name) || bytes === null || bytes.length <= KEY_ID_BYTES) {
    throw badNote(`this is not a signature: ${line.slice(0, 200)}`);
  }
  return { name, keyId: bytes.readUInt32BE(0), signature: bytes.subarray(KEY_ID_BYTES) };
}

/**
 * Tells which of these keys have signed the note, and perhaps none has. Others' signatures are
 * ignored, but a wrong one of a known key throws `bad_signature`: somebody has changed the note.
 */
export function signersOf({ text, signatures }: Note, keys: readonly VerifierKey[]): Signed[] {
  const signers = new Map<VerifierKey, Signed>();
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
