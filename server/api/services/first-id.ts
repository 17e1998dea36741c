import type { DescMessage } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { formatId } from '../../../client/index.ts';

const ID_FIELD = /^(transfers|accounts|(account_|transfer_)?ids?)$/;
const ID_BYTES_MAX = 16;

/**
 * Returns the first account or transfer id in an encoded request, formatted as commands print it,
 * or undefined. It reads no further, and never throws.
 */
export function firstIdIn(schema: DescMessage, bytes: Uint8Array): string | undefined {
  const field = schema.fields.find(({ name }) => ID_FIELD.test(name));
  try {
    for (const reader = new BinaryReader(bytes); field && reader.pos < reader.len;) {
      const [number, type] = reader.tag();
      if (number !== field.number || type !== WireType.LengthDelimited) {
        reader.skip(type, number);
        continue;
      }
      const value = Buffer.from(reader.bytes());
      if (field.message !== undefined) return firstIdIn(field.message, value);
      // The service Bank encodes its ids as decimal strings.
      if (schema.file.name.endsWith('/bank')) return /^\d{1,39}$/.exec(value.toString())?.[0];
      return value.length > ID_BYTES_MAX
        ? undefined
        : formatId(BigInt(`0x0${value.toString('hex')}`));
    }
  } catch {
    // The request is malformed, which its handler reports to the caller.
  }
  return undefined;
}
