import { crc32 } from 'node:zlib';

/** Size of the CRC-32 that ends a page token or feed cursor, and covers everything before it. */
export const CHECK_BYTES = 4;

/** Writes the CRC-32 of the preceding bytes into the last CHECK_BYTES of `bytes`. */
export function putChecksum(bytes: Uint8Array): void {
  const at = bytes.length - CHECK_BYTES;
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(at, crc32(bytes.subarray(0, at)));
}

/** Whether `bytes` ends with the CRC-32 of the bytes before it. */
export function isChecksumRight(bytes: Uint8Array): boolean {
  const at = bytes.length - CHECK_BYTES;
  if (at < 0) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  return view.getUint32(at) === crc32(bytes.subarray(0, at));
}
