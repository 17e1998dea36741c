import * as fc from 'fast-check';
import type protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { FIRST_HINT } from './reader.ts';
import * as requests from './requests.ts';
import { DECODERS } from './testing/decoders.ts';
import {
  FUZZ_TIMES,
  fieldOf,
  fieldsIn,
  mutated,
  outcome,
  runs,
  validBytes,
  wrap,
} from './testing/fuzz.ts';
import { message } from './testing/schema.ts';

const TIMEOUT_MS = 300_000 * FUZZ_TIMES;

it('every request has a decoder here, and every decoder its requests', () => {
  const { nested } = message('Account').parent as protobuf.Namespace;
  const all = Object.keys(nested ?? {}).filter((name) => name.endsWith('Request'));
  expect(DECODERS.flatMap(({ messages }) => messages).toSorted()).toEqual(all.toSorted());
  expect(DECODERS.filter(({ messages }) => messages.length === 0)).toEqual([]);
});

it(
  'random bytes are decoded or refused',
  async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        for (const decoder of DECODERS) outcome(decoder, bytes);
      }),
      runs(2_000),
    );
  },
  TIMEOUT_MS,
);

it(
  'bytes of few different values, which get deep into the decoders, are decoded or refused',
  async () => {
    const byte = fc.constantFrom(0x0a, 0x12, 0x39, 0x50, 0x58, 0x69, 0x80, 0xff, 0x00, 0x01, 0x04);
    await fc.assert(
      fc.property(fc.array(byte, { maxLength: 60 }), (bytes) => {
        for (const decoder of DECODERS) outcome(decoder, Uint8Array.from(bytes));
      }),
      runs(5_000),
    );
  },
  TIMEOUT_MS,
);

describe.each(DECODERS)('$name', (decoder) => {
  it(
    'decodes valid requests, and decodes or refuses what becomes of them',
    async () => {
      for (const name of decoder.messages) {
        await fc.assert(
          fc.property(validBytes(name), (bytes) => {
            const valid = outcome(decoder, bytes);
            // Values that the types allow may still be out of range, or in the wrong order.
            expect(valid).toMatch(
              /^decoded$|, must be |, at most |after|above|: excludes |: must not be set|: is a spread account/,
            );
          }),
          runs(100),
        );
        await fc.assert(
          fc.property(mutated(validBytes(name)), (bytes) => {
            outcome(decoder, bytes);
          }),
          runs(1_000),
        );
      }
    },
    TIMEOUT_MS,
  );

  it(
    'refuses valid requests that are cut, but for cuts between fields',
    async () => {
      for (const name of decoder.messages.filter((one) => message(one).fieldsArray.length > 0)) {
        await fc.assert(
          fc.property(validBytes(name), fc.nat(), (bytes, at) => {
            const cut = bytes.subarray(0, at % bytes.length);
            const decoded = outcome(decoder, cut) === 'decoded';
            const lengths = fieldsIn(cut).map((field) => field.length);
            if (decoded) expect(lengths.reduce((sum, length) => sum + length, 0)).toBe(cut.length);
          }),
          runs(300),
        );
      }
    },
    TIMEOUT_MS,
  );

  it('refuses every field with another wire type, and fields that there are not, naming them', () => {
    for (const name of decoder.messages) {
      const { fieldsArray } = message(name);
      for (const { id, name: field, resolvedType } of fieldsArray) {
        // A hint of another form is ignored, as a server that does not know it would do.
        if (id >= FIRST_HINT) continue;
        for (const wireType of wrongTypes(fieldsArray, id)) {
          expect(outcome(decoder, fieldOf(id, wireType))).toContain(snake(field));
        }
        const inner = (resolvedType as protobuf.Type | null)?.fieldsArray ?? [];
        for (const one of id === 1 ? inner : []) {
          for (const wireType of wrongTypes(inner, one.id)) {
            const refusal = outcome(decoder, wrap(fieldOf(one.id, wireType)));
            expect(refusal).toContain(`${snake(field)}[0].${snake(one.name)}`);
          }
        }
      }
      const conditions = fieldsArray.map(({ id }) => id).filter((id) => id < FIRST_HINT);
      const unknown = Math.max(0, ...conditions) + 1;
      for (const id of [unknown, FIRST_HINT - 1]) {
        expect(outcome(decoder, fieldOf(id, 0))).toContain(`unknown field ${id}`);
      }
    }
  });

  it('refuses deep nesting at the first level', () => {
    let bytes = new Uint8Array(0);
    for (let depth = 0; depth < 1_000; depth += 1) bytes = wrap(bytes);
    const groups = new Uint8Array(1 << 20).fill(0x0b);
    // These requests begin with packed numbers, ids or an encoded message, which may be any bytes.
    const isPacked = [
      'RemoveServersRequest',
      'SetKeepersRequest',
      'EraseNotesRequest',
      'GetSealHeadsRequest',
      'RelayEventsRequest',
    ].some((name) => decoder.messages.includes(name));
    if (!isPacked) expect(outcome(decoder, bytes)).not.toBe('decoded');
    expect(outcome(decoder, groups)).not.toBe('decoded');
  });
});

it('a megabyte of empty events is refused without a record made', () => {
  const bytes = new Uint8Array(1 << 20);
  for (let i = 0; i < bytes.length; i += 2) bytes[i] = 0x0a;
  const { decodeCreateTransfers, decodeCreateAccounts } = requests;
  expect(() => decodeCreateTransfers(bytes)).toThrow('transfers: 524288, at most 8190');
  expect(() => decodeCreateAccounts(bytes)).toThrow('accounts: 524288, at most 8190');
});

function wrongTypes(fields: readonly protobuf.Field[], id: number): number[] {
  const field = fields.find((one) => one.id === id)!;
  const isMessage = field.resolvedType !== null && 'fieldsArray' in field.resolvedType;
  const right = isMessage ? 2 : (WIRE_TYPES[field.type] ?? 0);
  // A list may also have packed numbers.
  return [0, 1, 2, 3, 4, 5, 6, 7].filter(
    (wireType) => wireType !== right && !(field.repeated && wireType === 2),
  );
}

const WIRE_TYPES: Readonly<Record<string, number>> = { fixed64: 1, bytes: 2, string: 2 };

/** protobufjs turns user_data_128 into userData_128. */
function snake(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
