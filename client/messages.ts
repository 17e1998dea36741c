import {
  create,
  type DescEnum,
  type DescField,
  type DescMessage,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf';
import { bigintOf, refuse, text, u32Of } from './encode.ts';
import { ClientError } from './error.ts';
import { checkedObject } from './options.ts';

/** The client has shorter names for these fields of the .proto files. */
const NAMES: Readonly<Record<string, string>> = {
  afterTimestamp: 'after',
  fromTimestamp: 'from',
  serverIds: 'ids',
  timestamp: 'at',
  toTimestamp: 'to',
  unitId: 'unit',
};
/** These fields give a server its own bytes back. In all others bytes are a number. */
const OPAQUE = ['cursor', 'pageToken'];

/**
 * Writes a request of the values that have the names of its fields. It refuses values that a field
 * can't hold. `undefined` is left out, and refused where the value is `needed`.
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
        ? checked(field, value, name)
        : fieldsOf(field.message, checkedObject(name, value as object), needed);
    const value = field.fieldKind === 'list' ? (given as unknown[]).map(one) : one(given);
    if (field.oneof === undefined) fields[field.localName] = value;
    else fields[field.oneof.localName] = { case: field.localName, value };
  }
  return fields;
}

export function checked(field: DescField, value: unknown, name: string): unknown {
  if (field.enum !== undefined) return numberOf(field.enum, value, name);
  switch (field.scalar) {
    case ScalarType.BOOL:
      return value === true;
    case ScalarType.STRING:
      return text(value, name);
    case ScalarType.FIXED64:
      return bigintOf(value, 64, name);
    case ScalarType.BYTES:
      if (!OPAQUE.includes(name)) return bytesOf(bigintOf(value, 128, name));
      return value instanceof Uint8Array ? value : refuse(name, undefined, value, 'a Uint8Array');
    default:
      return u32Of(value, name);
  }
}

/** Refuses unknown names: without its condition a query would give what it was to leave out. */
function numberOf({ values }: DescEnum, name: unknown, field: string): number {
  // The first value of an enum means that nothing is asked for.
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

/** Programs get counts as numbers, sums as bigint, and no properties that the codec adds. */
export type Plain<T> = T extends number
  ? T
  : T extends bigint
    ? number
    : T extends Uint8Array
      ? bigint
      : T extends readonly (infer Item)[]
        ? readonly Plain<Item>[]
        : T extends object
          ? { readonly [Name in Exclude<keyof T, '$typeName' | '$unknown'>]: Plain<T[Name]> }
          : T;

export function plain<T>(value: T): Plain<T>;
export function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (value instanceof Uint8Array)
    return value.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  if (Array.isArray(value)) return value.map((item) => plain(item));
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([name]) => !name.startsWith('$'));
  return Object.fromEntries(fields.map(([name, field]) => [name, plain(field)]));
}
