import { expect, it } from 'vitest';
import { jsonReplacer, toJson } from './json.ts';

it('writes results as strings that lose nothing', () => {
  const result = {
    id: 7n,
    debitAccountId: 2n ** 100n,
    amount: 2n ** 64n,
    userData32: 7,
    cursor: Buffer.from([0, 255]),
    nextPageToken: new Uint8Array([1]),
    balances: [{ debitsPosted: 0n }],
    transfer: null,
  };
  expect(JSON.parse(JSON.stringify(result, jsonReplacer))).toEqual({
    id: '7',
    debitAccountId: '0x10000000000000000000000000',
    amount: '18446744073709551616',
    userData32: 7,
    cursor: 'AP8=',
    nextPageToken: 'AQ==',
    balances: [{ debitsPosted: '0' }],
    transfer: null,
  });
});

it('returns a copy that needs no replacer', () => {
  const copy: { amount: string; code: number }[] = toJson([{ amount: 1250n, code: 1 }]);
  expect(JSON.stringify(copy)).toBe('[{"amount":"1250","code":1}]');
});
