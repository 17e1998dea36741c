import { status } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { BorrowerCode, borrowerAccountId, TransferCode } from '../../../bank/basics/chart.ts';
import { RECORD_WORDS, RESULT_WORDS, ResultWord, TransferWord } from '../../../ledger/layout.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { u128Words } from '../../../ledger/u128.ts';
import { ALL_RIGHTS } from '../../core/access/rights.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { GatewayDone } from '../../core/gateway/api.ts';
import type { AccessLog } from '../access-log/access-log.ts';
import { WRITES_WAITING_MAX } from '../access-log/limits.ts';
import { openLog, stored } from '../access-log/testing/logs.ts';
import type { Authority } from './authority.ts';
import { CallLogger } from './call-logger.ts';
import type { Caller } from './caller.ts';
import { ruleOf } from './rules.ts';
import { withTransfersLogged } from './transfer-log.ts';

const authority = {
  state: { isInForce: true },
  rightsOf: () => ALL_RIGHTS,
} as unknown as Authority;

function decider(accessLog: AccessLog): Caller {
  const caller = {
    name: 'cert:ann',
    conn: { address: '127.0.0.1:1' },
    rule: { call: 'Ledger/CreateTransfers' },
    lastRights: ALL_RIGHTS,
    writeLine: (detail: string, outcome: string) => record.writeLine(detail, outcome),
  } as unknown as Caller;
  const record = new CallLogger({ accessLog, authority, hasTls: true }, caller);
  return caller;
}

function recordOfGrant(accessLog: AccessLog): CallLogger {
  const rule = ruleOf('/evenkeel.v1.Access/GrantRole');
  const caller = { name: 'cert:ann', conn: { address: '127.0.0.1:1' }, rule } as unknown as Caller;
  return new CallLogger({ accessLog, authority, hasTls: true }, caller);
}

function writeOff() {
  const records = new Uint32Array(RECORD_WORDS);
  for (const word of [TransferWord.debitAccountId, TransferWord.creditAccountId])
    records.set(u128Words(borrowerAccountId(7_001, 7n, BorrowerCode.undrawn)), word);
  records[TransferWord.codeAndFlags] = TransferCode.writeOff;
  return records;
}

it('books nothing and writes no outcome for a caller over its quota of the log', async () => {
  const records = writeOff();
  const asked: string[] = [];
  const writeLine = async (_: string, outcome: string) => {
    asked.push(outcome);
    throw new EvenkeelError('access_log_failed', 'no room');
  };
  const caller = { lastRights: ALL_RIGHTS, writeLine } as unknown as Caller;
  const error = await new Promise((done) =>
    withTransfersLogged(caller, records, 1, done, () => expect.unreachable()),
  );
  await new Promise(setImmediate);
  expect(error).toMatchObject({ code: 'access_log_failed' });
  expect(asked).toEqual(['begun']);
});

it.each(['cancelled', 'unavailable'] as const)(
  'logs the results that a coalesced request had before it was %s',
  async (ending) => {
    const outcomes: string[] = [];
    const writeLine = async (_: string, outcome: string) => void outcomes.push(outcome);
    const caller = { lastRights: ALL_RIGHTS, writeLine } as unknown as Caller;
    const records = Uint32Array.of(...writeOff(), ...writeOff());
    const results = new Uint32Array(2 * RESULT_WORDS);
    const begun = Promise.withResolvers<GatewayDone>();
    const create = (finish: GatewayDone) => {
      begun.resolve(finish);
      return { cancel() {} };
    };
    const handle = withTransfersLogged(
      caller,
      records,
      2,
      () => {},
      create,
      () => results,
    );
    const finish = await begun.promise;
    results[RESULT_WORDS + ResultWord.status] = TransferStatus.created;
    if (ending === 'cancelled') handle.cancel();
    else finish(new EvenkeelError(ending, 'no leader'), new Uint32Array(0));
    await new Promise(setImmediate);
    expect(outcomes).toEqual(['begun', 'begun', ending, 'created']);
  },
);

it('takes no outcome beyond the limit from a call whose own line was refused', async () => {
  const { log: accessLog, folder } = openLog();
  const calls = Array.from({ length: 3 * WRITES_WAITING_MAX }, async () => {
    const record = recordOfGrant(accessLog);
    await record.begin(Buffer.alloc(0)).then(
      () => record.end(status.OK, ''),
      () => record.end(status.UNAVAILABLE, ''),
    );
  });
  await Promise.all(calls);
  await accessLog.close();
  const outcomes = (await stored(folder, 'calls')).map(({ outcome }) => outcome);
  const count = (wanted: string) => outcomes.filter((one) => one === wanted).length;
  expect(['begun', 'ok'].map(count)).toEqual([WRITES_WAITING_MAX, WRITES_WAITING_MAX]);
  expect(count('unavailable')).toBeLessThanOrEqual(WRITES_WAITING_MAX);
});

it('logs every outcome, also of more decisions than may wait for the disk', async () => {
  const { log: accessLog, folder } = openLog();
  const caller = decider(accessLog);
  const count = 100;
  const records = Uint32Array.from(Array.from({ length: count }, () => [...writeOff()]).flat());
  const finishes: GatewayDone[] = [];
  while (finishes.length * count <= WRITES_WAITING_MAX) {
    const begun = Promise.withResolvers<GatewayDone>();
    const create = (finish: GatewayDone) => {
      begun.resolve(finish);
      return { cancel() {} };
    };
    withTransfersLogged(caller, records, count, () => {}, create);
    finishes.push(await begun.promise);
  }
  const results = new Uint32Array(count * RESULT_WORDS);
  for (let i = 0; i < count; i += 1)
    results[i * RESULT_WORDS + ResultWord.status] = TransferStatus.created;
  for (const finish of finishes) finish(null, results);
  await new Promise(setImmediate);
  await accessLog.close();
  const created = (await stored(folder, 'calls')).filter(({ outcome }) => outcome === 'created');
  expect(created.length).toBe(finishes.length * count);
});

it('logs the outcome of each decision that was begun, also if the log refused the next', async () => {
  const { log: accessLog, folder } = openLog();
  const caller = decider(accessLog);
  const count = 100;
  const records = Uint32Array.from(Array.from({ length: count }, () => [...writeOff()]).flat());
  const create = (finish: GatewayDone) => {
    finish(new EvenkeelError('unavailable', 'no leader'), new Uint32Array(0));
    return { cancel() {} };
  };
  const calls = Array.from(
    { length: Math.ceil(WRITES_WAITING_MAX / count) },
    () => new Promise((done) => withTransfersLogged(caller, records, count, done, create)),
  );
  expect((await Promise.all(calls)).at(-1)).toMatchObject({ code: 'access_log_failed' });
  await new Promise(setImmediate);
  await accessLog.close();
  const lines = (await stored(folder, 'calls')).filter(({ call }) => call === caller.rule.call);
  const begun = lines.filter(({ outcome }) => outcome === 'begun').length;
  expect([begun, lines.length - begun]).toEqual([WRITES_WAITING_MAX, WRITES_WAITING_MAX]);
});

it('logs the outcome of a call that ends while its line waits in a full batch', async () => {
  const { log: accessLog, folder } = openLog();
  const records = Array.from({ length: WRITES_WAITING_MAX }, () => recordOfGrant(accessLog));
  const beginning = Promise.all(records.map((record) => record.begin(Buffer.alloc(0))));
  for (const record of records) record.end(status.CANCELLED, '');
  await beginning;
  await new Promise(setImmediate);
  await accessLog.close();
  const ended = (await stored(folder, 'calls')).filter(({ outcome }) => outcome === 'cancelled');
  expect(ended.length).toBe(WRITES_WAITING_MAX);
});
