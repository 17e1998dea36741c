import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DrainZoneRequestSchema } from '../proto/evenkeel/v1/cluster_pb.ts';
import { encodeAddServer, encodeLedger, encodeZone } from './cluster-changes.ts';
import { encodeAccounts, encodeIds, encodeTransfer, encodeTransfers } from './encode.ts';
import { streamMessages } from './stream-messages.ts';

import { decode, type Plain } from './testing/schema.ts';
import { type NewTransfer, TransferFlag } from './types.ts';

const wide = fc
  .integer({ min: 0, max: 16 })
  .chain((length) => fc.bigInt({ min: 0n, max: 2n ** BigInt(8 * length) - 1n }));
const u64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const u32 = fc.oneof(
  fc.constantFrom(0, 127, 128, 0xffff_ffff),
  fc.integer({ min: 0, max: 0xffff_ffff }),
);
const u16 = fc.integer({ min: 0, max: 0xffff });

const account = fc.record({
  id: wide,
  userData128: wide,
  userData64: u64,
  userData32: u32,
  ledger: u32,
  code: u16,
  flags: u16,
  timestamp: u64,
});
const transfer = fc.record({
  id: wide,
  debitAccountId: wide,
  creditAccountId: wide,
  amount: wide,
  pendingId: wide,
  userData128: wide,
  userData64: u64,
  userData32: u32,
  timeout: u32,
  ledger: u32,
  code: u16,
  flags: u16,
  timestamp: u64,
});

/**
 * Converts a value to protobufjs's form: its field names, and zeros omitted except for an amount.
 */
function plain(value: object): Plain {
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name, item]) => name === 'amount' || (item !== 0 && item !== 0n))
      .map(([name, item]) => [name.replace('userData', 'userData_'), item]),
  );
}

describe('requests that protobufjs decodes', () => {
  it('hold the transfers', async () => {
    await fc.assert(
      fc.property(fc.array(transfer, { minLength: 1, maxLength: 4 }), (transfers) => {
        expect(decode('CreateTransfersRequest', encodeTransfers(transfers, true))).toEqual({
          transfers: transfers.map(plain),
          balances: true,
        });
        const single = streamMessages(
          [{ encoded: encodeTransfer(transfers[0]!), balances: false }],
          true,
        ).subarray(5);
        expect(decode('CreateTransfersRequest', single)).toEqual({
          transfers: [plain(transfers[0]!)],
          anyOrder: true,
        });
      }),
    );
  });

  it('hold the accounts and the ids', async () => {
    await fc.assert(
      fc.property(fc.array(account, { minLength: 1, maxLength: 4 }), (all) => {
        expect(decode('CreateAccountsRequest', encodeAccounts(all))).toEqual({
          accounts: all.map(plain),
        });
        const ids = all.map((one) => one.id);
        expect(decode('LookupAccountsRequest', encodeIds(ids))).toEqual({ ids });
      }),
    );
  });

  it('hold the ledger, its name in any script and as long as it may be', () => {
    for (const currency of ['EUR', '积分', '\u{1f4b0}'.repeat(32)]) {
      const ledger = { number: 0xffff_ffff, currency, scale: 18 };
      expect(decode('CreateLedgerRequest', encodeLedger(ledger))).toEqual(ledger);
    }
  });

  it('leave out what is not given', () => {
    const minimal = {
      id: 1n,
      debitAccountId: 2n,
      creditAccountId: 3n,
      amount: 4n,
      ledger: 5,
      code: 6,
    };
    expect(decode('CreateTransfersRequest', encodeTransfers([minimal], false))).toEqual({
      transfers: [minimal],
    });
  });

  it('omit the amount only for a void that has none', () => {
    const resolution = { id: 1n, pendingId: 2n } as unknown as NewTransfer;
    const flags = TransferFlag.voidPendingTransfer;
    const bytes = encodeTransfers([{ ...resolution, flags }], false);
    expect(decode('CreateTransfersRequest', bytes)).toEqual({
      transfers: [{ ...resolution, flags }],
    });
  });
});

describe('values that the ledger cannot hold are refused before they are sent', () => {
  const good = { id: 1n, debitAccountId: 2n, creditAccountId: 3n, amount: 4n, ledger: 5, code: 6 };
  it.each([
    [{ amount: -1n }, 'transfers[1].amount: -1, must be a bigint, 0 .. 2^128-1'],
    [{ id: 2n ** 128n }, `transfers[1].id: ${2n ** 128n}, must be a bigint`],
    [{ amount: 5 as unknown as bigint }, 'transfers[1].amount: 5, must be a bigint'],
    [{ userData64: 2n ** 64n }, 'transfers[1].userData64'],
    [{ code: 65_536 }, 'transfers[1].code: 65536, must be an integer, 0 .. 65535'],
    [{ ledger: 1.5 }, 'transfers[1].ledger: 1.5'],
    [{ timeout: Number.NaN }, 'transfers[1].timeout: NaN'],
    [{ userData32: 2 ** 32 }, 'transfers[1].userData32: 4294967296'],
    [
      { userData128: null as unknown as bigint },
      'transfers[1].userData128: null, must be a bigint',
    ],
    [{ flags: 1n as unknown as number }, 'transfers[1].flags: 1, must be an integer'],
  ])('%o', (bad, message) => {
    expect(() => encodeTransfers([good, { ...good, ...bad }], false)).toThrow(
      `[invalid_argument] ${message}`,
    );
  });

  const nothing = undefined as never;
  const post = { id: 1n, pendingId: 2n, flags: TransferFlag.postPendingTransfer };

  it.each([
    [{ ...good, amount: nothing }, 'amount'],
    [{ ...good, amount: nothing, flags: TransferFlag.pending }, 'amount'],
    [{ ...good, amount: nothing, flags: TransferFlag.balancingDebit }, 'amount'],
    [{ ...good, ...post, amount: nothing }, 'amount'],
    [{ ...good, id: nothing }, 'id'],
    [{ ...good, debitAccountId: nothing }, 'debitAccountId'],
    [{ ...good, creditAccountId: nothing }, 'creditAccountId'],
    [{ ...good, ledger: nothing }, 'ledger'],
    [{ ...good, code: nothing }, 'code'],
    [{ ...good, ...post, pendingId: nothing }, 'pendingId'],
  ])('what is forgotten is not sent as 0: %o', (forgetful, name) => {
    const message = `[invalid_argument] transfers[0].${name}: undefined, must be given`;
    expect(() => encodeTransfers([forgetful], false)).toThrow(message);
  });

  it('nor are accounts, ids, ledgers and servers sent without what they need', () => {
    const account = { id: 1n, ledger: 978, code: 1 };
    const ledger = { number: 978, currency: 'EUR', scale: 2 };
    const server = { id: 1, zone: 'a', address: 'b:1', peerAddress: 'b:2' };
    const tries: [() => unknown, string][] = [
      [() => encodeAccounts([{ ...account, id: nothing }]), 'accounts[0].id: undefined'],
      [() => encodeAccounts([{ ...account, ledger: nothing }]), 'accounts[0].ledger: undefined'],
      [() => encodeAccounts([account, nothing]), 'accounts[1]: undefined, must be an object'],
      [() => encodeTransfers(nothing, false), 'transfers: 0, must be 1'],
      [() => encodeIds([nothing]), 'ids[0]: undefined, must be a bigint'],
      // For ever: a ledger's scale never changes.
      [() => encodeLedger({ ...ledger, scale: nothing }), 'scale: undefined, must be an integer'],
      [() => encodeLedger({ ...ledger, currency: nothing }), 'currency: undefined, must be a text'],
      [() => encodeAddServer({ ...server, zone: nothing }), 'zone: undefined, must be a text'],
      [() => encodeZone(DrainZoneRequestSchema, nothing), 'zone: undefined, must be a text'],
    ];
    for (const [act, message] of tries) expect(act).toThrow(`[invalid_argument] ${message}`);
  });

  it('and so are requests of no event or too many', () => {
    expect(() => encodeTransfers([], false)).toThrow('transfers: 0, must be 1 .. 8190');
    expect(() => encodeIds(Array.from({ length: 8_191 }, () => 1n))).toThrow('ids: 8191');
  });
});
