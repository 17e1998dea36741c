import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { until } from '../../../proto/testing/clock.ts';
import { AuditCalls } from '../../audit/calls.ts';
import { EvenkeelError } from '../../core/error.ts';
import { type Exporter, ExportStreams } from './audit-export.ts';
import { definitionOf } from './definitions.ts';
import { EXPORTS_MAX } from './limits.ts';
import { SERVER_OPTIONS } from './register.ts';

const PIECE_BYTES = 512 * 1_024;
const ALL: BundleRequest = { scope: { kind: 'all' }, from: null, to: { epoch: 3 }, since: [] };

/** Makes pieces for as long as it is asked, and knows how many. */
class FakeAudit implements Exporter {
  readonly requests: BundleRequest[] = [];
  sealed = 0;
  made = 0;
  closed = 0;
  pieces = Infinity;
  /** This piece takes until the export is closed. */
  slowPiece = 0;
  /** The next export is refused by this code. */
  refusal: string | null = null;

  readonly awaited: number[] = [];

  hasTaken(epoch: number): boolean {
    return epoch <= 40;
  }

  seal(epoch: number): Promise<number> {
    this.awaited.push(epoch);
    this.sealed += 1;
    return Promise.resolve(40 + this.sealed);
  }

  answer() {
    return this.export(ALL);
  }

  backup() {
    return Promise.resolve(this.export(ALL));
  }

  export(request: BundleRequest) {
    this.requests.push(request);
    const { refusal } = this;
    this.refusal = null;
    const ended = Promise.withResolvers<null>();
    return {
      next: (): Promise<BundlePart | null> => {
        if (refusal !== null) return Promise.reject(new EvenkeelError(refusal, refusal));
        if (this.made === this.pieces) return Promise.resolve(null);
        this.made += 1;
        if (this.made === this.slowPiece) return ended.promise;
        return Promise.resolve({ path: 'unit-1/records.bin', bytes: new Uint8Array(PIECE_BYTES) });
      },
      close: () => {
        this.closed += 1;
        ended.resolve(null);
      },
    };
  }
}

let audit: FakeAudit;
let server: Server;
let calls: AuditCalls;
let address: string;
const leave = new AbortController().signal;

beforeEach(async () => {
  audit = new FakeAudit();
  server = new Server(SERVER_OPTIONS);
  const { open } = new ExportStreams(audit, () => {});
  server.addService(
    { Export: definitionOf(Audit).Export! },
    { Export: (call: Parameters<typeof open>[0]) => open(call, { onRefused: () => {} }) },
  );
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, port) =>
    error === null ? resolve(port) : reject(error),
  );
  address = `127.0.0.1:${await promise}`;
  calls = new AuditCalls();
});
afterEach(() => {
  calls.close();
  server.forceShutdown();
});

const turns = (count: number) => new Promise((resolve) => setTimeout(resolve, count));

/** Comes back once the number no longer changes. */
async function settled(read: () => number): Promise<number> {
  for (let last = -1; ; await turns(50)) {
    if (read() === last) return last;
    last = read();
  }
}

describe('an export by gRPC', () => {
  it('produces no more than its reader takes, and ends with it', async () => {
    const pieces = calls.export(address, ALL, leave);
    expect((await pieces.next()).value?.bytes.length).toBe(PIECE_BYTES);
    const ahead = await settled(() => audit.made);
    expect(ahead).toBeLessThan(64);
    for (let taken = 0; taken < 2 * ahead; taken += 1) await pieces.next();
    expect(audit.made).toBeGreaterThan(ahead);
    expect(audit.closed).toBe(0);
    await pieces.return(undefined);
    await until(() => audit.closed === 1);
  });

  it.each([1, 3])(
    'is closed once if its caller disconnects while chunk %i is produced',
    async (piece) => {
      audit.slowPiece = piece;
      const leaving = new AbortController();
      const reading = Array.fromAsync(calls.export(address, ALL, leaving.signal));
      await until(() => audit.made === piece);
      leaving.abort();
      await expect(reading).rejects.toThrow();
      await until(() => audit.closed > 0);
      expect([await settled(() => audit.closed), audit.made]).toEqual([1, piece]);
    },
  );

  it('sends each chunk, and then ends', async () => {
    audit.pieces = 5;
    const paths: string[] = [];
    for await (const { path } of calls.export(address, ALL, leave)) paths.push(path);
    expect(paths).toEqual(Array(5).fill('unit-1/records.bin'));
    expect(audit).toMatchObject({ requests: [ALL], closed: 1, sealed: 0 });
  });

  it('is refused where enough others are under way', async () => {
    const others = Array.from({ length: EXPORTS_MAX }, () => calls.export(address, ALL, leave));
    for (const other of others) await other.next();
    const refused = calls.export(address, ALL, leave).next();
    await expect(refused).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    await others[0]!.return(undefined);
    await until(() => audit.closed === 1);
    const next = calls.export(address, ALL, leave);
    expect((await next.next()).done).toBe(false);
    for (const one of [...others, next]) await one.return(undefined);
  });

  it('seals first for an export up to now, or up to a past time', async () => {
    audit.pieces = 0;
    await calls.export(address, { ...ALL, to: null }, leave).next();
    // The bundle ends with its checkpoint, which may cover later epochs than the one sealed for it.
    expect(audit).toMatchObject({ requests: [{ ...ALL, to: null }], sealed: 1 });
    audit.refusal = 'no_seal';
    const past = { ...ALL, to: { timeNs: 5n } };
    await calls.export(address, past, leave).next();
    expect(audit).toMatchObject({ requests: [{}, past, past], sealed: 2, closed: 3 });
    audit.refusal = 'no_seal';
    const future = { ...ALL, to: { timeNs: 2n ** 62n } };
    const refused = calls.export(address, future, leave).next();
    await expect(refused).rejects.toMatchObject({ code: status.NOT_FOUND, details: 'no_seal' });
  });

  it('waits for an epoch that was just taken, and for no later one', async () => {
    audit.pieces = 0;
    for (const refusal of ['no_seal', 'no_checkpoint']) {
      audit.refusal = refusal;
      await calls.export(address, { ...ALL, to: { epoch: 40 } }, leave).next();
    }
    audit.refusal = 'no_seal';
    const refused = calls.export(address, { ...ALL, to: { epoch: 41 } }, leave).next();
    await expect(refused).rejects.toMatchObject({ details: 'no_seal' });
    expect(audit.awaited).toEqual([40, 40]);
  });

  it('takes every scope as it was asked', async () => {
    audit.pieces = 0;
    const id = 2n ** 127n + 5n;
    const scopes = [
      { kind: 'ledger', ledger: 978 },
      { kind: 'account', account: id },
      { kind: 'balance', account: 0n },
      { kind: 'trial-balance' },
      { kind: 'transfer', transfer: id },
      { kind: 'consistency' },
    ] as const;
    const since = ['a note\n', 'another'];
    for (const scope of scopes) {
      await calls.export(address, { ...ALL, scope, from: { timeNs: 7n }, since }, leave).next();
      expect(audit.requests.at(-1)).toEqual({ ...ALL, scope, from: { timeNs: 7n }, since });
    }
  });
});
