import { sign, verify } from 'node:crypto';
import { type NoteSignature, publicKeyObject, type SignerKey, type VerifierKey } from './key.ts';

const TIME_BYTES = 8;
const SIGNATURE_BYTES = 64;

/**
 * Makes an Ed25519 C2SP tlog-cosignature of a checkpoint's text. It states: "at `timeS`, this was
 * the largest tree of this log that I had seen".
 */
export function cosign(text: string, signer: SignerKey, timeS: number): NoteSignature {
  const time = Buffer.alloc(TIME_BYTES);
  time.writeBigUInt64BE(BigInt(timeS));
  const signature = sign(null, signedBytes(text, BigInt(timeS)), signer.privateKey);
  return { name: signer.name, keyId: signer.id, signature: Buffer.concat([time, signature]) };
}

/**
 * Returns when the text was cosigned, in seconds since 1970, or null if the signature is not valid
 * for `key`.
 */
export function verifyCosignature(
  text: string,
  key: VerifierKey,
  signature: Uint8Array,
): number | null {
  if (signature.length !== TIME_BYTES + SIGNATURE_BYTES) return null;
  const bytes = Buffer.from(signature);
  const timeS = bytes.readBigUInt64BE(0);
  if (timeS > BigInt(Number.MAX_SAFE_INTEGER)) return null;
  const message = signedBytes(text, timeS);
  const isRight = verify(null, message, publicKeyObject(key), bytes.subarray(TIME_BYTES));
  return isRight ? Number(timeS) : null;
}

function signedBytes(text: string, timeS: bigint): Buffer {
  return Buffer.from(`cosignature/v1\ntime ${timeS}\n${text}`);
}
