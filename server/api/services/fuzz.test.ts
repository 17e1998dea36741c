import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TransferFlag } from '../../../ledger/layout.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { EvenkeelError } from '../../core/error.ts';
import { refusal } from '../access/refusals.ts';
import { REQUEST_BYTES_MAX } from './limits.ts';
import { account, Harness, transfer } from './testing/harness.ts';
import { framed, type RawCall, RawClient } from './testing/raw-client.ts';

/** FUZZ_TIMES=N asks N times as often. */
const TIMES = Math.max(1, Number(process.env.FUZZ_TIMES ?? 1));
const CALLS = 25;
/** The caller leaves a watch after this time. */
const WATCH_MS = 30;
const TIMEOUT_MS = 300_000 * TIMES;

let server: Harness;
beforeEach(async () => {
  server = await new Harness().start();
});
afterEach(() => {
  server.stop();
});

const UNARY = [Ledger, Cluster, Audit]
  .flatMap(({ methods }) => methods)
  .filter(({ methodKind }) => methodKind === 'unary')
  .map(({ name, parent }) => `${parent.name}/${name}`);

/** Some bytes are random, others look like messages. */
const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 100 }),
  fc
    .array(fc.constantFrom(0x0a, 0x10, 0x12, 0x18, 0x20, 0x39, 0x02, 0x00, 0x01, 0x7f, 0xff), {
      maxLength: 60,
    })
    .map((list) => Uint8Array.from(list)),
);

/**
 * A caller may be told these codes of bytes that mean nothing, or of an audit log, which this
 * server doesn't keep.
 */
const EXPECTED: readonly number[] = [
  ...[status.OK, status.INVALID_ARGUMENT, status.NOT_FOUND],
  status.FAILED_PRECONDITION,
];

async function expectServing(): Promise<void> {
  expect(server.defects).toEqual([]);
  const { results } = await server.call('Ledger/CreateAccounts', { accounts: [account(1)] });
  expect(results).toHaveLength(1);
}

const frameSizes = fc.array(
  fc.oneof(fc.integer({ min: 1, max: 7 }), fc.integer({ min: 1, max: 400 })),
  { maxLength: 12 },
);

/** Sends a frame of each size, then the rest, and ends the client's side. */
async function sendInFrames(
  { stream }: RawCall,
  body: Buffer,
  sizes: readonly number[],
): Promise<void> {
  let at = 0;
  for (const size of sizes) {
    if (at >= body.length || stream.closed) break;
    await new Promise((resolve) => stream.write(body.subarray(at, at + size), resolve));
    at += size;
  }
  stream.end(body.subarray(at));
}

describe('a server that is sent random bytes', () => {
  it.each(UNARY)(
    'as %s answers each, and goes on serving',
    async (path) => {
      for (const message of await fc.sample(bytes, { numRuns: CALLS * TIMES })) {
        const code = await server.callRaw(path, Buffer.from(message)).then(
          () => status.OK,
          (error: { code: status }) => error.code,
        );
        expect(EXPECTED).toContain(code);
      }
      await expectServing();
    },
    TIMEOUT_MS,
  );

  it(
    'as SubmitTransfers ends each stream, and goes on serving',
    async () => {
      for (const message of await fc.sample(bytes, { numRuns: CALLS * TIMES })) {
        const { code } = await server.submit().send(Buffer.from(message)).finish();
        expect(EXPECTED).toContain(code);
      }
      await expectServing();
    },
    TIMEOUT_MS,
  );

  it(
    'as the body of SubmitTransfers ends each stream, and goes on serving',
    async () => {
      const client = new RawClient(server.address);
      const piece = fc.oneof(
        bytes,
        bytes.map((one) => framed(Buffer.from(one))),
        fc.constant(framed(server.transfers(1))),
      );
      for (const [pieces, sizes] of await fc.sample(fc.tuple(fc.array(piece), frameSizes), {
        numRuns: CALLS * TIMES,
      })) {
        const call = client.call('SubmitTransfers');
        await sendInFrames(call, Buffer.concat(pieces), sizes);
        expect([...EXPECTED, status.RESOURCE_EXHAUSTED]).toContain(await call.end);
      }
      await expectServing();
    },
    TIMEOUT_MS,
  );

  it(
    'as WatchEvents refuses it, or watches until the caller leaves, and goes on serving',
    async () => {
      for (const message of await fc.sample(bytes, { numRuns: CALLS * TIMES })) {
        const code = await new Promise<status>((resolve) => {
          const call = server.client.makeServerStreamRequest<Buffer, Buffer>(
            '/evenkeel.v1.Ledger/WatchEvents',
            (request) => request,
            (response) => response,
            Buffer.from(message),
          );
          call.on('data', () => {});
          call.on('error', () => {}); // the status says the same
          call.on('status', (end) => resolve(end.code));
          setTimeout(() => call.cancel(), WATCH_MS);
        });
        expect([...EXPECTED, status.CANCELLED]).toContain(code);
      }
      await expectServing();
    },
    TIMEOUT_MS,
  );

  it.each(['/grpc.health.v1.Health/Check', '/evenkeel.v1.Ledger/NoSuchMethod', '/x'])(
    'as %s goes on serving',
    async (path) => {
      for (const message of await fc.sample(bytes, { numRuns: CALLS * TIMES })) {
        await new Promise<void>((resolve) => {
          server.client.makeUnaryRequest(
            path,
            (request: Buffer) => request,
            (response: Buffer) => response,
            Buffer.from(message),
            () => resolve(),
          );
        });
      }
      await expectServing();
    },
    TIMEOUT_MS,
  );

  it(
    'as reflection goes on serving',
    async () => {
      for (const message of await fc.sample(bytes, { numRuns: CALLS * TIMES })) {
        await new Promise<void>((resolve) => {
          const call = server.client.makeBidiStreamRequest<Buffer, Buffer>(
            '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
            (request) => request,
            (response) => response,
          );
          call.on('data', () => {});
          call.on('error', () => {});
          call.on('status', () => resolve());
          call.write(Buffer.from(message));
          call.end();
        });
      }
      await expectServing();
    },
    TIMEOUT_MS,
  );
});

describe('a stream of any messages, cut into frames anywhere and answered in any order', () => {
  const ACCOUNTS = [1, 2, 3, 4];
  const FAULTS = {
    none: status.OK,
    ledger: status.INVALID_ARGUMENT,
    rights: status.PERMISSION_DENIED,
    malformed: status.INVALID_ARGUMENT,
    truncated: status.INVALID_ARGUMENT,
    oversized: status.RESOURCE_EXHAUSTED,
  };
  const sometimes = fc.constantFrom(false, false, false, false, true);
  const message = fc.record({
    kind: fc.constantFrom('one', 'one', 'one', 'one', 'one', 'one', 'linked', 'two', 'bundle'),
    debit: fc.constantFrom(...ACCOUNTS),
    credit: fc.constantFrom(...ACCOUNTS),
    balances: sometimes,
    anyOrder: fc.boolean(),
    isSlow: sometimes,
  });
  const plans = fc.record({
    before: fc.array(message, { maxLength: 30, size: 'max' }),
    fault: fc.constantFrom(...(Object.keys(FAULTS) as (keyof typeof FAULTS)[])),
    after: fc.array(message, { maxLength: 8 }),
    isCompressed: sometimes,
    sizes: frameSizes,
    picks: fc.array(fc.nat(), { minLength: 8 }),
  });
  type Message = typeof message extends fc.Arbitrary<infer Value> ? Value : never;
  type Plan = typeof plans extends fc.Arbitrary<infer Value> ? Value : never;
  /** What must get one answer: a message, or a transfer of a client's bundle. */
  type Asked = Pick<Message, 'kind' | 'balances' | 'anyOrder'> & { readonly ids: number[] };
  interface Answer {
    results: { status: string; timestamp: number; debitAccount?: object }[];
    message?: number;
    messages?: number[];
  }
  let lastId = 0;

  /** Encodes a message, and adds to `asked` what it gives numbers to. */
  function encode(
    { kind, debit, credit, balances, anyOrder, isSlow }: Message,
    asked: Asked[],
  ): Buffer {
    const ids = kind === 'two' || kind === 'bundle' ? [++lastId, ++lastId] : [++lastId];
    if (isSlow) server.gateway.slowIds.add(lastId);
    const bundle = kind === 'bundle';
    if (bundle) asked.push(...ids.map((id) => ({ kind, balances, anyOrder: true, ids: [id] })));
    else asked.push({ kind, balances, anyOrder, ids });
    const transfers = ids.map((id) => ({
      ...transfer(id),
      ...{ id: idBytes(id), debitAccountId: [debit], creditAccountId: [credit] },
      flags: kind === 'linked' ? TransferFlag.linked : 0,
    }));
    return server.encode('CreateTransfersRequest', { transfers, balances, anyOrder, bundle });
  }

  function idBytes(id: number): number[] {
    return [24, 16, 8, 0].map((shift) => (id >> shift) & 255);
  }

  /** Returns the body of the call, and the number of the message that must end it. */
  function bodyOf({ before, fault, after, isCompressed }: Plan, asked: Asked[]): [Buffer, number] {
    const frame = (one: Buffer) =>
      isCompressed ? framed(gzipSync(one)).fill(1, 0, 1) : framed(one);
    const frames = before.map((one) => frame(encode(one, asked)));
    const faulty = asked.length;
    const plain = {
      kind: 'one',
      debit: 1,
      credit: 2,
      balances: false,
      anyOrder: false,
      isSlow: false,
    } as const;
    const next = frame(encode(plain, asked));
    const { refusals } = server.gateway;
    if (fault === 'ledger') refusals.set(lastId, new EvenkeelError('unknown_ledger', 'no ledger'));
    if (fault === 'rights') refusals.set(lastId, refusal('permission_denied', 'outside'));
    if (fault === 'truncated')
      return [Buffer.concat([...frames, next.subarray(0, 1 + (lastId % 9))]), faulty];
    if (fault === 'oversized') next.writeUInt32BE(REQUEST_BYTES_MAX + 1, 1);
    frames.push(fault === 'malformed' ? frame(Buffer.of(0x0a, 0x03)) : next);
    frames.push(...after.map((one) => frame(encode(one, asked))));
    return [Buffer.concat(frames), fault === 'none' ? asked.length : faulty];
  }

  /** Releases one held request per event-loop iteration, until the call has ended. */
  async function answerAll(call: RawCall, picks: readonly number[]): Promise<void> {
    const { held } = server.gateway;
    for (let turn = 0; !call.isClosed; turn += 1) {
      await new Promise(setImmediate);
      const [one] = held.splice(picks[turn % picks.length]! % Math.max(1, held.length), 1);
      if (one?.cancelled === false) one.answer();
    }
  }

  /** Returns the numbers that were answered, in the order of the answers. It checks each answer. */
  async function answeredBy(call: RawCall, asked: readonly Asked[]): Promise<number[]> {
    const ids = asked.flatMap((one) => one.ids).map(idBytes);
    const { transfers = [] } = await server.call('Ledger/LookupTransfers', { ids });
    const rows = transfers as { id: number[]; timestamp: number }[];
    const idAt = new Map(
      rows.map(({ id, timestamp }) => [timestamp, id.reduce((sum, byte) => sum * 256 + byte)]),
    );
    return call.answers.flatMap((raw) => {
      const {
        results,
        message = 0,
        messages,
      } = server.decode('CreateTransfersResponse', raw) as unknown as Answer;
      const own = results.map(({ timestamp }) => idAt.get(timestamp)!);
      const numbers = messages ?? [asked.findIndex((one) => one.ids[0] === own[0])];
      const { kind, anyOrder, balances } = asked[numbers[0]!]!;
      expect(numbers.flatMap((number) => asked[number]!.ids)).toEqual(own);
      if (messages === undefined) expect(message).toBe(anyOrder ? numbers[0] : 0);
      else expect(kind).toBe('bundle');
      for (const { status: outcome, debitAccount } of results) {
        expect([outcome, debitAccount !== undefined]).toEqual([
          'TRANSFER_STATUS_CREATED',
          balances,
        ]);
      }
      return numbers;
    });
  }

  it(
    'gives each message its own answer, and ends at the bad one after all before it',
    async () => {
      await server.call('Ledger/CreateAccounts', { accounts: ACCOUNTS.map(account) });
      const client = new RawClient(server.address);
      const property = fc.property(plans, async (plan) => {
        // grpc-js reads compressed streams, and has its own ways with broken frames.
        fc.pre(!plan.isCompressed || !['truncated', 'oversized'].includes(plan.fault));
        const asked: Asked[] = [];
        const [body, end] = bodyOf(plan, asked);
        const call = client.call(
          'SubmitTransfers',
          plan.isCompressed ? { 'grpc-encoding': 'gzip' } : {},
        );
        server.gateway.holding = true;
        await Promise.all([sendInFrames(call, body, plan.sizes), answerAll(call, plan.picks)]);
        server.gateway.holding = false;
        expect([call.code, call.refusedMessage]).toEqual([
          FAULTS[plan.fault],
          plan.fault === 'none' ? '' : `${end}`,
        ]);
        const answered = await answeredBy(call, asked);
        expect(new Set(answered).size).toBe(answered.length);
        expect(answered.filter((number) => number < end)).toHaveLength(end);
        for (const [i, number] of answered.entries()) {
          const earlier = answered.slice(0, i).filter((other) => other < number);
          if (!asked[number]!.anyOrder) expect(earlier).toHaveLength(number);
        }
      });
      await fc.assert(property, { numRuns: 2 * CALLS * TIMES });
      expect(server.defects).toEqual([]);
    },
    TIMEOUT_MS,
  );
});
