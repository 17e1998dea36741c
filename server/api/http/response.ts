import type { DescField, DescMessage } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import {
  enumName,
  formFields,
  formOf,
  type JsonForm,
  numberFormOf,
  perMessage,
  SUCCESSES,
  statusOf,
} from './forms.ts';

type Value = string | number | boolean | object;

const DEFAULTS: Readonly<Record<JsonForm, Value>> = {
  id: '0',
  u128: '0',
  uint64: '0',
  int64: '0',
  fixed64: '0',
  token: '',
  text: '',
  bool: false,
  uint32: 0,
  int32: 0,
};

const layoutOf = perMessage((message) => ({
  byNumber: new Map(formFields(message).map((field) => [field.number, field])),
  status: statusOf(message),
}));

/** Translates a response from protobuf to JSON. */
export function protoToJson(schema: DescMessage, bytes: Uint8Array): string {
  return JSON.stringify(messageOf(schema, bytes));
}

/**
 * Whether a JSON response includes the field even at its default value. True except for optional
 * fields and rarely used ones: those of a transfer's remittance information (`Note`), and
 * `chain_exists`, which marks a retry of linked transfers or accounts.
 */
export function isAlwaysSent(field: DescField): boolean {
  const isRare = field.parent.name === 'Note' || field.name === 'chain_exists';
  return field.presence === FeatureSet_FieldPresence.IMPLICIT && !isRare;
}

function messageOf(schema: DescMessage, bytes: Uint8Array): object {
  const { byNumber, status } = layoutOf(schema);
  const json: Record<string, Value | undefined> = {};
  for (const field of byNumber.values()) {
    json[field.jsonName] = isAlwaysSent(field) ? defaultOf(field) : undefined;
  }
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    const field = byNumber.get(number);
    if (field === undefined) reader.skip(wireType, number);
    else json[field.jsonName] = withValue(json[field.jsonName], field, reader, wireType);
  }
  if (status !== undefined)
    json.ok = SUCCESSES.includes(json[status.jsonName] as string) || json.chainExists === true;
  return json;
}

/**
 * Reads a field's next value and returns it. For a list or map, adds it to `previous` and returns
 * the collection.
 */
function withValue(
  previous: Value | undefined,
  field: DescField,
  reader: BinaryReader,
  wireType: WireType,
): Value {
  if (field.fieldKind !== 'list' && field.fieldKind !== 'map') return valueFrom(field, reader);
  const all = previous ?? defaultOf(field);
  if (Array.isArray(all)) all.push(...valuesOf(field, reader, wireType));
  else {
    const [key, value] = entryOf(field, new BinaryReader(reader.bytes()));
    (all as Record<string, Value>)[key] = value;
  }
  return all;
}

/** Reads one occurrence of a repeated field, which contains several numbers if it is packed. */
function valuesOf(field: DescField, reader: BinaryReader, wireType: WireType): Value[] {
  const isLong =
    field.message !== undefined ||
    (field.enum === undefined && ['id', 'u128', 'token', 'text'].includes(formOf(field)));
  if (isLong || wireType !== WireType.LengthDelimited) return [valueFrom(field, reader)];
  const packed = new BinaryReader(reader.bytes());
  const values: Value[] = [];
  while (packed.pos < packed.len) values.push(valueFrom(field, packed));
  return values;
}

function entryOf(field: DescField, reader: BinaryReader): [string, Value] {
  const entry: [string, Value] = ['', field.message ? {} : scalarDefaultOf(field)];
  while (reader.pos < reader.len) {
    if (reader.tag()[0] === 1) entry[0] = bufferFrom(reader).toString();
    else entry[1] = valueFrom(field, reader);
  }
  return entry;
}

function valueFrom(field: DescField, reader: BinaryReader): Value {
  if (field.message !== undefined) return messageOf(field.message, reader.bytes());
  if (field.enum !== undefined) {
    const number = reader.int32();
    const value = field.enum.value[number];
    // A server of a newer release may have decided the result.
    return value === undefined ? `status_${number >>> 0}` : enumName(value);
  }
  const form = formOf(field);
  if (form === 'text') return bufferFrom(reader).toString();
  if (form === 'token') return bufferFrom(reader).toString('base64');
  if (form === 'bool' || form === 'uint32' || form === 'int32') return reader[form]();
  if (form !== 'id' && form !== 'u128') return `${reader[form]()}`;
  return `${BigInt(`0x0${bufferFrom(reader).toString('hex')}`)}`;
}

function defaultOf(field: DescField): Value {
  if (field.fieldKind === 'list') return [];
  // A key is the user's text, and may be `__proto__`.
  return field.fieldKind === 'map' ? (Object.create(null) as object) : scalarDefaultOf(field);
}

function scalarDefaultOf(field: DescField): Value {
  return field.enum === undefined
    ? DEFAULTS[numberFormOf(field) ?? formOf(field)]
    : enumName(field.enum.value[0]!);
}

function bufferFrom(reader: BinaryReader): Buffer {
  const { buffer, byteOffset, byteLength } = reader.bytes();
  return Buffer.from(buffer, byteOffset, byteLength);
}
