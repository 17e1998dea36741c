import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';
import { RECORD_WORDS } from '../../../../ledger/layout.ts';
import { putWords } from '../../../../ledger/testing/records.ts';

export const SERVICE_FILES = ['ledger', 'cluster', 'audit'].map((name) =>
  fileURLToPath(new URL(`../../../../proto/evenkeel/v1/${name}.proto`, import.meta.url)),
);

/** Tests read the .proto files by protobufjs, which knows nothing of the code that they test. */
export const schema = protobuf.loadSync(SERVICE_FILES);

export function message(name: string): protobuf.Type {
  return schema.lookupType(`evenkeel.v1.${name}`);
}

export function encode(name: string, value: Record<string, unknown>): Uint8Array {
  return message(name).encode(message(name).fromObject(value)).finish();
}

/** Gives enums as numbers, fixed64 as decimal strings, bytes as bigint, and absent fields as 0. */
export function decode(name: string, bytes: Uint8Array): Record<string, unknown> {
  const plain = message(name).toObject(message(name).decode(bytes), {
    longs: String,
    defaults: true,
    arrays: true,
  });
  return numeric(plain) as Record<string, unknown>;
}

function numeric(value: unknown): unknown {
  if (value instanceof Uint8Array) return toBigint(value);
  if (Array.isArray(value)) return value.map(numeric);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, numeric(item)]));
}

function toBigint(bytes: Uint8Array): bigint {
  return bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
}

export function toBytes(value: bigint, length = 16): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = length - 1; i >= 0; i -= 1) {
    bytes[i] = Number(value & 0xffn);
    value >>= 8n;
  }
  return bytes;
}

/** Gives bytes without leading zeros. */
export function toShortBytes(value: bigint): Uint8Array {
  let length = 0;
  while (value >> BigInt(8 * length) > 0n) length += 1;
  return toBytes(value, length);
}

export interface RecordFields {
  /** The six u128 are in the order of the record. */
  readonly wide: readonly bigint[];
  readonly userData64: bigint;
  readonly userData32: number;
  readonly timeout: number;
  readonly ledger: number;
  readonly code: number;
  readonly flags: number;
  readonly timestamp: bigint;
}

/**
 * Packs a transfer or account record. Both have the same layout, except for the names of ids and
 * amounts.
 */
export function packRecord(fields: RecordFields, words = new Uint32Array(RECORD_WORDS), base = 0) {
  fields.wide.forEach((value, i) => {
    putWords(words, base + 4 * i, 4, value);
  });
  putWords(words, base + 24, 2, fields.userData64);
  words[base + 26] = fields.userData32;
  words[base + 27] = fields.timeout;
  words[base + 28] = fields.ledger;
  words[base + 29] = fields.code + fields.flags * 0x1_0000;
  putWords(words, base + 30, 2, fields.timestamp);
  return words;
}
