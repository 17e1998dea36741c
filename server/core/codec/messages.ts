import {
  create,
  type DescField,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf';
import { ProtoReader } from './reader.ts';

/**
 * Default limit on the field values in a request, because a value may take 2 bytes to send but
 * microseconds to decode. It is enough to list all ledgers or feeds.
 */
const VALUES_MAX = 8_190;

/**
 * A protobuf message's field names and wire types, indexed by field number. `ProtoReader` uses them to
 * validate tags and to name fields in its errors.
 */
export interface MessageFields {
  readonly names: readonly string[];
  /** Wire type by field number: 0 for a varint, 1 for fixed64, 2 for bytes, and -1 for no field. */
  readonly wireTypes: readonly number[];
}

export function fieldsOf({ fields }: DescMessage): MessageFields {
  const names = [''];
  const wireTypes = [-1];
  for (const field of fields) {
    names[field.number] = field.name;
    wireTypes[field.number] = field.fieldKind === 'list' ? 2 : wireTypeOf(field);
  }
  return { names, wireTypes };
}

/**
 * Decodes a request by its generated schema. Unlike standard protobuf it refuses unknown fields,
 * because a newer client may rely on their effect. Throws only EvenkeelError 'invalid_request',
 * whatever the bytes.
 */
export function decodeRequest<Schema extends DescMessage>(
  schema: Schema,
  bytes: Uint8Array,
  textBytesMax?: number,
  valuesMax: number = VALUES_MAX,
): MessageShape<Schema> {
  const outer = fieldsOf(schema);
  const reader = new ProtoReader(bytes, outer.names);
  let events = 0;
  let values = 0;
  const count = (): void => {
    values += 1;
    if (values > valuesMax) reader.fail(`the request has more than ${valuesMax} values; split it`);
  };
  checkFields(reader, schema, outer, count, (field) => {
    if (field.message === undefined) {
      checkValue(reader, field, textBytesMax);
      return;
    }
    const inner = fieldsOf(field.message);
    reader.enterElement(field.name, field.fieldKind === 'list' ? events : 0, inner.names);
    checkFields(reader, field.message, inner, count, (one) =>
      checkValue(reader, one, textBytesMax),
    );
    reader.leaveElement(outer.names);
    events += 1;
  });
  // A decoded bytes field is a view of the request. If that were a Buffer, the field's slice()
  // would not copy.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return fromBinary(schema, plain, { readUnknownFields: false });
}

export function encodeMessage<Schema extends DescMessage>(
  schema: Schema,
  fields?: MessageInitShape<Schema>,
): Buffer {
  const { buffer, byteOffset, byteLength } = toBinary(schema, create(schema, fields));
  return Buffer.from(buffer, byteOffset, byteLength);
}

function checkFields(
  reader: ProtoReader,
  { fields }: DescMessage,
  { wireTypes }: MessageFields,
  count: () => void,
  check: (field: DescField) => void,
): void {
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    count();
    const field = fields.find(({ number }) => number === tag >>> 3);
    const wireType = tag & 7;
    if (field !== undefined && wireType === wireTypeOf(field)) check(field);
    else if (field?.fieldKind === 'list' && wireType === 2) {
      // Protobuf writers may pack the numbers of a list into one field.
      const end = reader.length();
      for (; reader.pos < end; count()) check(field);
      if (reader.pos > end) reader.fail('a number passes the end');
    } else reader.skipUnknown(wireTypes);
  }
}

/**
 * Returns the field's protobuf wire type. For a repeated field, that is the wire type of one
 * element.
 */
function wireTypeOf({ scalar, message }: DescField): number {
  if (scalar === ScalarType.FIXED64) return 1;
  const isLong = scalar === ScalarType.STRING || scalar === ScalarType.BYTES;
  return isLong || message !== undefined ? 2 : 0;
}

function checkValue(reader: ProtoReader, field: DescField, textBytesMax?: number): void {
  if (field.fieldKind === 'map') {
    checkMapEntry(reader, textBytesMax);
    return;
  }
  switch (field.scalar) {
    case ScalarType.STRING:
      reader.string(textBytesMax);
      break;
    case ScalarType.BYTES:
      reader.pos = reader.length();
      break;
    case ScalarType.FIXED64:
      reader.fixed64(new Uint32Array(2), 0);
      break;
    case ScalarType.UINT64:
      // Timestamps in ns need all 64 bits. Other uint64 fields must fit into a JavaScript number.
      if (field.name.startsWith('timestamp')) reader.skipVarint();
      else reader.uint53();
      break;
    default: {
      const value = reader.varint();
      const last = field.enum?.values.at(-1)?.number ?? value;
      if (value > last) reader.fail(`${value} is not known, at most ${last}`);
    }
  }
}

/**
 * Validates one entry of a protobuf map. All maps of the API have strings as keys (field 1) and
 * values (field 2).
 */
function checkMapEntry(reader: ProtoReader, textBytesMax?: number): void {
  const end = reader.length();
  while (reader.pos < end) {
    const tag = reader.varint();
    if (tag !== 0x0a && tag !== 0x12) reader.fail('an entry has more than a key and a value');
    reader.string(textBytesMax);
  }
  if (reader.pos > end) reader.fail('a text passes the end of its entry');
}
