import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RemoveServersRequestSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { decodeRequest } from './messages.ts';
import { FIRST_HINT } from './reader.ts';
import { DECODERS } from './testing/decoders.ts';
import { fieldOf, fieldsIn, outcome, runs, validBytes, wrap } from './testing/fuzz.ts';
import { encode, message } from './testing/schema.ts';

/** There is a hint of every wire type, also one of a group in a group. */
const HINTS: readonly Uint8Array[] = [
  // With bytes, the first hint is a transfer's trace.
  ...[0, 1, 5].map((wireType) => fieldOf(FIRST_HINT, wireType)),
  fieldOf(1_999, 2),
  join(fieldOf(0x1fff_ffff, 0).subarray(0, -1), Uint8Array.of(...Array(9).fill(0xff), 1)),
  join(fieldOf(2_000, 3), fieldOf(1, 0), fieldOf(1, 3), fieldOf(1, 4), fieldOf(2_000, 4)),
];

describe.each(DECODERS.flatMap((decoder) => decoder.messages.map((name) => ({ decoder, name }))))(
  '$name',
  ({ decoder, name }) => {
    const type = message(name);
    /** Members of a oneof, and elements of a list, must keep their order, which means something. */
    const orderOf = (field: Uint8Array) => {
      const { id, partOf } = type.fieldsArray.find((one) => one.id === numberOf(field))!;
      return partOf?.name ?? `${id}`;
    };

    it('is read the same in any order, with hints between, and after values that later ones replace', async () => {
      const keys = fc.iterator(fc.nat(), { minLength: Infinity });
      const some = fc.array(fc.constantFrom(...HINTS), { minLength: 1, maxLength: 3 });
      await fc.assert(
        fc.property(validBytes(name), keys, some, (full, random, hints) => {
          const fields = fieldsIn(full).filter(() => random.next().value! % 4 !== 0);
          const bytes = join(...fields);
          fc.pre(outcome(decoder, bytes) === 'decoded');
          const ranks = new Map<string, number>();
          const rank = (field: Uint8Array) => {
            const key = orderOf(field);
            if (!ranks.has(key)) ranks.set(key, random.next().value!);
            return ranks.get(key)!;
          };
          const singular = fields.filter((field) => {
            const { repeated, partOf } = type.fields[nameOf(field)]!;
            return !repeated && partOf === null;
          });
          const shuffled = fields.toSorted((a, b) => rank(a) - rank(b));
          const changed = join(
            ...singular,
            ...shuffled.flatMap((one) => [...hints, one]),
            ...hints,
          );
          expect(decoder.decode(changed)).toEqual(decoder.decode(bytes));
        }),
        runs(60),
      );
    });

    it('is refused with hints that are cut or never end', () => {
      const bad: [Uint8Array, string][] = [
        [fieldOf(FIRST_HINT, 1).subarray(0, -1), 'truncated'],
        [fieldOf(FIRST_HINT, 2).subarray(0, -1), 'truncated'],
        [fieldOf(FIRST_HINT, 5).subarray(0, -1), 'truncated'],
        [fieldOf(FIRST_HINT, 3), 'truncated'],
        [fieldOf(FIRST_HINT, 4), 'the end of a group 1000 that has not begun'],
        [fieldOf(FIRST_HINT, 6), 'wire type 6'],
        [join(...Array<Uint8Array>(10_000).fill(fieldOf(FIRST_HINT, 3))), 'more than 100 groups'],
        [
          join(fieldOf(FIRST_HINT, 0).subarray(0, -1), new Uint8Array(11).fill(0xff)),
          'more than 10',
        ],
      ];
      for (const [hint, reason] of bad) expect(outcome(decoder, hint)).toContain(reason);
    });

    function nameOf(field: Uint8Array): string {
      return type.fieldsArray.find((one) => one.id === numberOf(field))!.name;
    }
  },
);

it('unknown hint fields are skipped inside events too, and unknown conditions are not', () => {
  for (const decoder of DECODERS) {
    for (const name of decoder.messages) {
      const inner = message(name).fieldsArray[0]?.resolvedType;
      if (inner === undefined || inner === null || !('fieldsArray' in inner)) continue;
      expect(outcome(decoder, wrap(join(...HINTS)))).toBe('decoded');
      const refusal = outcome(decoder, wrap(join(...HINTS, fieldOf(FIRST_HINT - 1, 0))));
      expect(refusal).toMatch(/^\w+\[0\]: unknown field 999: .*older than your client/);
    }
  }
});

it('lists of numbers are read packed, one by one, and mixed', () => {
  const packed = encode('RemoveServersRequest', { serverIds: [3, 300] });
  const oneByOne = Uint8Array.of(0x08, 3, 0x08, 0xac, 2);
  const mixed = Uint8Array.of(0x08, 3, 0x0a, 2, 4, 5, 0x08, 6);
  const idsOf = (bytes: Uint8Array) => decodeRequest(RemoveServersRequestSchema, bytes).serverIds;
  expect(idsOf(packed)).toEqual([3, 300]);
  expect(idsOf(oneByOne)).toEqual([3, 300]);
  expect(idsOf(mixed)).toEqual([3, 4, 5, 6]);
});

/** The tags of known fields have one or two bytes. */
function numberOf(field: Uint8Array): number {
  const high = field[0]! < 0x80 ? 0 : field[1]! << 7;
  return ((field[0]! & 0x7f) | high) >>> 3;
}

function join(...parts: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(Buffer.concat(parts));
}
