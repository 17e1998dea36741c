import { expect, it } from 'vitest';
import { DrawRequestSchema } from '../../../proto/evenkeel/v1/bank_pb.ts';
import {
  CreateTransfersRequestSchema,
  LookupAccountsRequestSchema,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { encodeMessage } from '../../core/codec/messages.ts';
import { firstIdIn } from './first-id.ts';

it('finds the first id of transfers, of a look-up and of an order', () => {
  const transfers = [{ id: Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, 9) }, { id: Uint8Array.of(2) }];
  const batch = encodeMessage(CreateTransfersRequestSchema, { transfers });
  expect(firstIdIn(CreateTransfersRequestSchema, batch)).toBe('0x10000000000000009');
  const lookup = encodeMessage(LookupAccountsRequestSchema, { ids: [Uint8Array.of(4, 226)] });
  expect(firstIdIn(LookupAccountsRequestSchema, lookup)).toBe('1250');
  const draw = (id: string) => encodeMessage(DrawRequestSchema, { ledger: 1, borrower: '7', id });
  expect(firstIdIn(DrawRequestSchema, draw('1001'))).toBe('1001');
  expect(firstIdIn(DrawRequestSchema, draw('Ann Smith'))).toBeUndefined();
  expect(firstIdIn(CreateTransfersRequestSchema, batch.subarray(0, 5))).toBeUndefined();
});
