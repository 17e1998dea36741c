import { fromBinary, fromJsonString } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { LedgerEvent } from '../../../client/index.ts';
import { FeedRowSchema } from '../../../proto/evenkeel/v1/feed_pb.ts';
import { COLUMNS, type EventRow, rowJson } from '../row.ts';
import { erasureAt, NOTE, notedAt, TRANSFER, transferAt } from '../testing/events.ts';
import { messagesOf, requestsOf } from './messages.ts';
import { partitionOf } from './partition.ts';
import { rowProtobuf } from './protobuf.ts';

const TOPIC = { name: 't', partitions: 12 };

describe('a transfer', () => {
  const none = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
  const debitAccount = { ...none, debitsPosted: 300n };
  const creditAccount = { ...none, creditsPosted: 500n };
  const transfer = (fields: object): LedgerEvent => ({ ...transferAt(1, 9n), ...fields });
  const read = (...events: LedgerEvent[]) =>
    messagesOf([{ unit: 1, events }], 'json', TOPIC).map(({ key, value }) => ({
      key: key.toString(),
      ...JSON.parse(value.toString()),
    }));

  it("becomes a message for each account, without the other account's balances", () => {
    const [debit, credit] = read(transfer({ debitAccount, creditAccount }));
    expect(debit).toMatchObject({ key: '1', side: 'debit', debited: '100', credited: '0' });
    expect(debit).toMatchObject({
      debit_account_debits_posted: '300',
      credit_account_credits_posted: null,
    });
    expect(credit).toMatchObject({ key: '2', side: 'credit', debited: '0', credited: '100' });
    expect(credit).toMatchObject({
      debit_account_debits_posted: null,
      credit_account_credits_posted: '500',
    });
  });

  it('looks the same within a unit and between two', () => {
    expect(read(transfer({ debitAccount, creditAccount }))).toEqual(
      read(transfer({ side: 'debit', debitAccount }), transfer({ side: 'credit', creditAccount })),
    );
  });
});

describe('a note', () => {
  const events = [notedAt(1, 9n), erasureAt(1, 10n)];
  const messagesIn = (format: 'json' | 'protobuf') =>
    messagesOf([{ unit: 1, events }], format, TOPIC);

  it('goes with both sides of its transfer, and its erasure to every partition', () => {
    const [debit, credit, ...erasures] = messagesIn('json').map(({ partition, value }) => ({
      partition,
      ...JSON.parse(value.toString()),
    }));
    const columns = { note_text: NOTE.text, note_metadata: `{"order":"o'1"}`, note_timestamp: '1' };
    expect([debit, credit]).toMatchObject([columns, columns]);
    const erasure = {
      kind: 'note_erased',
      id: '7',
      note_timestamp: '1',
      note_text: null,
      debited: '0',
    };
    expect(erasures).toMatchObject(
      Array.from({ length: TOPIC.partitions }, (_, partition) => ({ ...erasure, partition })),
    );
  });

  it('is the same in protobuf', () => {
    expect(messagesIn('protobuf').map(({ value }) => fromBinary(FeedRowSchema, value))).toEqual(
      messagesIn('json').map(({ value }) => fromJsonString(FeedRowSchema, value.toString())),
    );
  });

  it('is not repeated for the post of its hold, which no erasure would name', () => {
    const post = { ...transferAt(1, 9n), kind: 'posted', transfer: { ...TRANSFER, note: NOTE } };
    const [message] = messagesOf([{ unit: 1, events: [post as LedgerEvent] }], 'json', TOPIC);
    expect(message!.value.toString()).not.toContain('note_');
  });
});

it('encodes the same values in protobuf as in JSON', async () => {
  const below = (bits: bigint) => fc.bigInt(0n, 2n ** bits - 1n);
  const values = {
    u16: below(16n).map(Number),
    u32: below(32n).map(Number),
    i64: below(63n),
    u64: below(64n),
    id: below(128n),
    amount: below(128n),
    text: fc.constantFrom('account_created', 'debit'),
  };
  const columns = COLUMNS.map(({ name, type, isNullable }) => {
    const value: fc.Arbitrary<unknown> = values[type];
    return [name, isNullable ? fc.option(value) : value];
  });
  const rows = fc.record(Object.fromEntries(columns)) as unknown as fc.Arbitrary<EventRow>;
  await fc.assert(
    fc.property(rows, (row) => {
      const fromJson = fromJsonString(FeedRowSchema, rowJson(row));
      expect(fromBinary(FeedRowSchema, rowProtobuf(row))).toEqual(fromJson);
    }),
  );
});

// The hashes are those that `Utils.murmur2` of Kafka's Java client gives.
it.each([
  ['21', -973932308],
  ['foobar', -790332482],
  ['a-little-bit-long-string', -985981536],
  ['a-little-bit-longer-string', -1486304829],
  ['lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8', -58897971],
  ['abc', 479470107],
])('puts the key %s where Java does', (key, hash) => {
  expect(partitionOf(Buffer.from(key), 9_973)).toBe((hash & 0x7fffffff) % 9_973);
});

it('splits messages into requests, in order, so that no batch is too large', async () => {
  const messages = fc.array(
    fc.record({ partition: fc.nat(2), bytes: fc.nat(500) }).map(({ partition, bytes }) => ({
      topic: 't',
      partition,
      key: Buffer.alloc(1),
      value: Buffer.alloc(bytes),
    })),
    { maxLength: 60, size: 'max' },
  );
  await fc.assert(
    fc.property(messages, (all) => {
      const requests = requestsOf(all, 1_000);
      expect(requests.flat().map((message) => (all as unknown[]).indexOf(message))).toEqual([
        ...all.keys(),
      ]);
      for (const request of requests) {
        for (const batch of Map.groupBy(request, ({ partition }) => partition).values()) {
          expect(batch.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(1_000);
        }
      }
    }),
  );
});
