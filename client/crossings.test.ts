import { expect, it } from 'vitest';
import { ListOpenCrossingsRequestSchema } from '../proto/evenkeel/v1/cluster_pb.ts';
import { decodeOpenCrossings } from './crossings.ts';
import { encodeRequest } from './messages.ts';
import { decode, encode, toBytes } from './testing/schema.ts';

it('the request for open crossings matches the .proto file', () => {
  const query = encodeRequest(ListOpenCrossingsRequestSchema, {
    unit: 256,
    minAgeMs: 2 ** 32 - 1,
    limit: 1_000,
  });
  expect(decode('ListOpenCrossingsRequest', query)).toEqual({
    unitId: 256,
    minAgeMs: 2 ** 32 - 1,
    limit: 1_000,
  });
  expect(encodeRequest(ListOpenCrossingsRequestSchema, { unit: 1 })).toEqual(Buffer.of(0x08, 1));
  expect(() => encodeRequest(ListOpenCrossingsRequestSchema, { unit: -1 })).toThrow(
    'unit: -1, must be',
  );
});

it('the response with open crossings is decoded', () => {
  const wide = {
    id: 2n ** 128n - 1n,
    debitAccountId: 1n,
    creditAccountId: 2n ** 64n,
    amount: 256n,
  };
  const narrow = { ledger: 978, homeUnitId: 1, farUnitId: 256 };
  const bytesOf = Object.entries(wide).map(([name, value]) => [name, toBytes(value)]);
  const bytes = encode('ListOpenCrossingsResponse', {
    crossings: [
      {
        ...(Object.fromEntries(bytesOf) as object),
        ...narrow,
        step: 'CROSSING_STEP_DECIDED',
        ageNs: '18446744073709551615',
      },
      { step: 'CROSSING_STEP_RESERVED', hidden: true },
    ],
    more: true,
  });
  const { crossings, more } = decodeOpenCrossings(bytes);
  expect(more).toBe(true);
  expect(crossings[0]).toEqual({ ...wide, ...narrow, step: 'decided', ageNs: 2n ** 64n - 1n });
  expect(crossings[1]).toMatchObject({
    id: 0n,
    ledger: 0,
    step: 'reserved',
    ageNs: 0n,
    hidden: true,
  });
  expect(decodeOpenCrossings(Buffer.alloc(0))).toEqual({ crossings: [], more: false });
});
