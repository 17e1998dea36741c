import { create } from '@bufbuild/protobuf';
import { Client, credentials, status } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import type { ClearingSums, TrialSums } from '../../../ledger/books/trial-balance.ts';
import {
  GetTopologyResponseSchema,
  LedgerInfoSchema,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { encodeMessage } from '../../core/codec/messages.ts';
import {
  ACCOUNT_BYTES_MAX,
  BALANCES_BYTES_MAX,
  TRANSFER_BYTES_MAX,
} from '../../core/codec/records.ts';
import { LEDGERS_MAX, READ_ROWS_MAX, SERVERS_MAX } from '../../core/limits.ts';
import { RESPONSE_BYTES_MAX } from './limits.ts';
import { Harness, TOPOLOGY } from './testing/harness.ts';

const UNITS_MAX = 256;
/** Beside its records a row has tags, lengths and times. */
const ROW_BYTES_MAX = 24;

it('as many rows as a call gives, each as long as it may be, are within what clients take', () => {
  const statement = TRANSFER_BYTES_MAX + BALANCES_BYTES_MAX;
  const results = 2 * BALANCES_BYTES_MAX;
  for (const bytes of [ACCOUNT_BYTES_MAX, statement, results]) {
    expect(READ_ROWS_MAX * (bytes + ROW_BYTES_MAX)).toBeLessThan(RESPONSE_BYTES_MAX);
  }
});

it('the largest cluster with the most ledgers is within what clients take', () => {
  const many = <T>(length: number, one: T) => Array.from({ length }, () => one);
  const [unit] = TOPOLOGY.units;
  const ledger = { number: 2 ** 32 - 1, currency: '💰'.repeat(32), scale: 18 };
  const { length } = encodeMessage(GetTopologyResponseSchema, {
    ...TOPOLOGY,
    servers: many(SERVERS_MAX, TOPOLOGY.servers[0]!),
    ledgers: many(LEDGERS_MAX, create(LedgerInfoSchema, ledger)),
    units: many(UNITS_MAX, { ...unit!, voters: many(SERVERS_MAX, 65_535) }),
  });
  expect(length).toBeGreaterThan(500_000);
  expect(length).toBeLessThan(RESPONSE_BYTES_MAX);
});

/** The balance has long sums, so that fewer pairs make a long answer. */
function longBalance(): TrialSums {
  const sum = 2n ** 799n;
  const sums = { sentPending: sum, sentPosted: sum, receivedPending: sum, receivedPosted: sum };
  const pairs: ClearingSums[] = Array.from({ length: 12_000 }, (_, i) => ({
    fromUnit: 1 + (i % UNITS_MAX),
    toUnit: 1 + Math.floor(i / UNITS_MAX),
    crossings: 3,
    ...sums,
  }));
  return { epoch: 4, cuts: [], ledgers: [{ ledger: 978, codes: [], pairs }], wrong: [] };
}

it('a trial balance of many units comes in pages, and whole to those alone that take it', async () => {
  const server = await new Harness().start();
  onTestFinished(() => server.stop());
  const whole = longBalance();
  server.gateway.balance = whole;
  await expect(server.call('Cluster/GetTrialBalance', {})).rejects.toMatchObject({
    code: status.FAILED_PRECONDITION,
    details: expect.stringMatching(/^answer_too_long: .* in pages, with a limit$/) as string,
  });

  let count = 0;
  let pageToken: readonly number[] = [];
  do {
    const page = await server.call('Cluster/GetTrialBalance', { limit: 8_190, pageToken });
    for (const { pairs } of page.ledgers as { pairs: unknown[] }[]) count += pairs.length;
    pageToken = (page.nextPageToken ?? []) as number[];
  } while (pageToken.length > 0);
  expect(count).toBe(whole.ledgers[0]!.pairs.length);

  const ours = new Client(server.address, credentials.createInsecure(), {
    'grpc.primary_user_agent': 'evenkeel-client',
    'grpc.max_receive_message_length': -1,
  });
  onTestFinished(() => ours.close());
  const bytes = await server.callRaw('Cluster/GetTrialBalance', Buffer.alloc(0), {}, ours);
  expect(bytes.length).toBeGreaterThan(RESPONSE_BYTES_MAX);
});
