import { expect, it } from 'vitest';
import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { ExportRequestSchema } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { decodeRequest, encodeMessage } from '../../core/codec/messages.ts';
import { messageOf, requestOf } from './request.ts';

const decoded = (bytes: Uint8Array) => requestOf(decodeRequest(ExportRequestSchema, bytes));

it.each<BundleRequest['scope']>([
  { kind: 'all' },
  { kind: 'ledger', ledger: 978 },
  { kind: 'account', account: 2n ** 127n },
  { kind: 'balance', account: 1n },
  { kind: 'trial-balance' },
  { kind: 'transfer', transfer: 256n },
  { kind: 'consistency' },
])('survives the round trip through its message: %o', (scope) => {
  const request = { scope, from: { epoch: 3 }, to: { timeNs: 2n ** 63n - 1n }, since: ['a', 'b'] };
  expect(decoded(encodeMessage(ExportRequestSchema, messageOf(request)))).toEqual(request);
});

it('refuses points that are neither an epoch nor a valid time', () => {
  const bad = { scope: { kind: 'all' }, from: null, to: { timeNs: 2n ** 63n }, since: [] } as const;
  const refusal = 'to: neither an epoch nor a time below 2^63 ns';
  expect(() => decoded(encodeMessage(ExportRequestSchema, messageOf(bad)))).toThrow(refusal);
  expect(() => decoded(Uint8Array.of(0x08, 1, 0x4a, 0))).toThrow(refusal);
});

it('of several members of a oneof the last one counts, and one that is false asks for nothing', () => {
  const [all, account, notAll] = [
    Uint8Array.of(0x08, 1),
    Uint8Array.of(0x1a, 1, 7),
    Uint8Array.of(0x08, 0),
  ];
  expect(decoded(Buffer.concat([all, account])).scope).toEqual({ kind: 'account', account: 7n });
  expect(decoded(Buffer.concat([notAll, account])).scope).toEqual({ kind: 'account', account: 7n });
  expect(decoded(Buffer.concat([account, all])).scope).toEqual({ kind: 'all' });
  expect(() => decoded(notAll)).toThrow('scope: there is none');
});
