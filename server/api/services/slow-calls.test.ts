import type { DescMethodUnary } from '@bufbuild/protobuf';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit as AuditService } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { until } from '../../../proto/testing/clock.ts';
import { Audit } from '../../audit/audit.ts';
import { UnitGateway } from '../../core/gateway/gateway.ts';
import { Archiving } from '../../node/process/archiving.ts';
import { SingleFlight } from '../access/single-flight.ts';
import { GuardedCluster, ROOT, u128 } from '../access/testing/cluster.ts';
import type { TestUser } from '../access/testing/user.ts';

const hash = 'ab'.repeat(32);
const horizon = JSON.stringify({
  epoch: 1,
  time: '1',
  idsFromMs: 0,
  idsToMs: 0,
  rules: [],
  units: [],
  baseHash: hash,
});
let cluster: GuardedCluster;
let root: TestUser;

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  await cluster.grant(ROOT, 'compliance');
  await cluster.grant(ROOT, 'auditor');
  root = await cluster.as(ROOT);
});
afterEach(() => void vi.restoreAllMocks());
afterAll(() => cluster.remove());

/** Hangs up once the work has begun, asks again, and only then lets the work end. */
async function retry(
  method: DescMethodUnary,
  request: object,
  end: () => unknown,
  again = request,
) {
  const { calls } = vi.spyOn(SingleFlight.prototype, 'join').mock;
  const first = root.open(method);
  first.send(request as never);
  first.call.end();
  await until(() => calls.length === 1);
  first.call.cancel();
  await until(() => calls[0]![1].aborted);
  const second = root.call(method, again as never);
  await until(() => calls.length === 2);
  await end();
  return second;
}

it('checks a horizon once, and sets none for a caller who has left', async () => {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const check = vi.spyOn(Archiving.prototype, 'check').mockReturnValue(promise);
  const store = vi.spyOn(Archiving.prototype, 'store');
  await retry(Cluster.method.archive, { horizon }, () => resolve(true), { horizon, dryRun: true });
  expect(check).toHaveBeenCalledOnce();
  expect(store).not.toHaveBeenCalled();
});

it('rotates the keys once', async () => {
  const { promise, resolve } = Promise.withResolvers<number>();
  const rotate = vi.spyOn(Audit.prototype, 'rotateKeys').mockReturnValue(promise);
  const answer = await retry(AuditService.method.rotateKeys, {}, () => resolve(2));
  expect(answer).toMatchObject({ generation: 2 });
  expect(rotate).toHaveBeenCalledOnce();
});

it('erases once', async () => {
  const eraseNotes = Reflect.get(UnitGateway.prototype, 'eraseNotes');
  const erase = vi.spyOn(UnitGateway.prototype, 'eraseNotes').mockReturnValue({ cancel: () => {} });
  await retry(Ledger.method.eraseNotes, { ids: [u128(1)] }, async () => {
    await until(() => erase.mock.calls.length > 0);
    eraseNotes.apply(erase.mock.contexts[0], erase.mock.calls[0]!);
  });
  expect(erase).toHaveBeenCalledOnce();
});

it('reports another horizon only if it is one', async () => {
  const seal = vi.spyOn(Audit.prototype, 'seal');
  const { epoch } = await root.call(AuditService.method.seal, {});
  const { exports } = seal.mock.contexts[0] as Audit;
  const [first, second] = [exports.heads(epoch), exports.heads(epoch)];
  await expect(exports.heads(epoch + 1)).rejects.toThrow('another horizon');
  expect(await second).toBe(await first);
});

it('closes a request whose approver has left before its work was done', async () => {
  await cluster.grant('cert:ann', 'administrator');
  await cluster.grant('cert:ann', 'operator');
  await cluster.grant(ROOT, 'operator');
  await root.call(Access.method.enableRights, { fourEyes: true });
  const ann = await cluster.as('cert:ann');
  await expect(root.call(AuditService.method.rotateKeys, {})).rejects.toThrow('approval_needed');
  const waiting = async () => (await root.call(Access.method.listGrants, {})).waiting;
  const { number } = (await waiting())[0]!;
  const { promise, resolve } = Promise.withResolvers<number>();
  const rotate = vi.spyOn(Audit.prototype, 'rotateKeys').mockReturnValue(promise);
  const { calls } = vi.spyOn(SingleFlight.prototype, 'join').mock;
  for (const index of [0, 1]) {
    const approval = ann.open(Access.method.approve);
    approval.send({ number });
    approval.call.end();
    await until(() => calls.length > index);
    approval.call.cancel();
    await until(() => calls[index]![1].aborted);
  }
  resolve(2);
  await expect.poll(waiting, { timeout: 20_000 }).toEqual([]);
  expect(rotate).toHaveBeenCalledOnce();
});
