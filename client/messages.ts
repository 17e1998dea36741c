// Schema-driven encoding and decoding, for the messages whose speed doesn't matter.

import {
  create,
  type DescEnum,
  type DescField,
  type DescMessage,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf';
import { bigintOf, checkedText, failArg, u32Of } from './encode.ts';
import { ClientError } from './error.ts';
import { checkedObject } from './options.ts';

/** Maps field names of the .proto files to the shorter names in the client's API. */
const NAMES: Readonly<Record<string, string>> = {
  afterTimestamp: 'after',
  fromTimestamp: 'from',
  serverIds: 'ids',
  timestamp: 'at',
  toTimestamp: 'to',
  unitId: 'unit',
};
/**
 * The `bytes` fields of requests that hold a server's opaque token. Any other `bytes` field is
 * encoded here as a 128-bit number.
 */
const OPAQUE = ['cursor', 'pageToken'];

/**
 * Encodes the request `schema` from the matching properties of `values`. Throws `invalid_argument`
 * for a value that its field can't hold. `undefined` is omitted, or refused if the field is in
 * `needed`.
 */
export function encodeRequest(
  schema: DescMessage,
  values: object,
  needed: readonly string[] = [],
): Buffer {
  const request = create(schema, fieldsOf(schema, values, needed));
  const { buffer, byteOffset, byteLength } = toBinary(schema, request);
  return Buffer.from(buffer, byteOffset, byteLength);
}

function fieldsOf(
  schema: DescMessage,
  values: object,
  needed: readonly string[],
): Record<string, unknown> {
  const fields: Record<string, unknown> = {};
  for (const field of schema.fields) {
    const name = NAMES[field.localName] ?? field.localName;
    const given = (values as Readonly<Record<string, unknown>>)[name];
    if (given === undefined && !needed.includes(name)) continue;
    const one = (value: unknown) =>
      field.message === undefined
        ? checkedField(field, value, name)
        : fieldsOf(field.message, checkedObject(name, value as object), needed);
    const value = field.fieldKind === 'list' ? (given as unknown[]).map(one) : one(given);
    if (field.oneof === undefined) fields[field.localName] = value;
    else fields[field.oneof.localName] = { case: field.localName, value };
  }
  return fields;
}

/** Validates a scalar or enum value, and converts it to the form that the codec takes. */
export function checkedField(field: DescField, value: unknown, name: string): unknown {
  if (field.enum !== undefined) return numberOf(field.enum, value, name);
  switch (field.scalar) {
    case ScalarType.BOOL:
      return value === true;
    case ScalarType.STRING:
      return checkedText(value, name);
    case ScalarType.FIXED64:
      return bigintOf(value, 64, name);
    case ScalarType.BYTES:
      if (!OPAQUE.includes(name)) return bytesOf(bigintOf(value, 128, name));
      return value instanceof Uint8Array ? value : failArg(name, undefined, value, 'a Uint8Array');
    default:
      return u32Of(value, name);
  }
}

/**
 * Returns the number of an enum value from its lower-case name. Unknown names are refused, because
 * a query that dropped the filter would return too much.
 */
function numberOf({ values }: DescEnum, name: unknown, field: string): number {
  // The first value of an enum is "unspecified", which callers can't name.
  const known = values.slice(1).map(({ localName }) => localName.toLowerCase());
  const at = known.indexOf(name as string);
  if (at >= 0) return values[at + 1]!.number;
  const text = `${field}: ${JSON.stringify(name)} is not one of ${known.join(', ')}`;
  throw new ClientError('invalid_argument', text);
}

function bytesOf(value: bigint): Uint8Array {
  const hex = value === 0n ? '' : value.toString(16);
  return Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
}

/**
 * The result type of `toApi`: 64-bit integers become numbers, big-endian `bytes` become bigints,
 * and the codec's `$` properties are removed.
 */
export type ApiValue<T> = T extends number
  ? T
  : T extends bigint
    ? number
    : T extends Uint8Array
      ? bigint
      : T extends readonly (infer Item)[]
        ? readonly ApiValue<Item>[]
        : T extends object
          ? { readonly [Name in Exclude<keyof T, '$typeName' | '$unknown'>]: ApiValue<T[Name]> }
          : T;

export function toApi<T>(value: T): ApiValue<T>;
export function toApi(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (value instanceof Uint8Array)
    return value.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  if (Array.isArray(value)) return value.map((item) => toApi(item));
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([name]) => !name.startsWith('$'));
  return Object.fromEntries(fields.map(([name, field]) => [name, toApi(field)]));
}
