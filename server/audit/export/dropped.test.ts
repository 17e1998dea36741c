import { describe, expect, it } from 'vitest';
import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { verifyDropped } from '../../../ledger/audit/bundle/verify.mjs';
import { MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import { filesOf, inMemory } from '../testing/small-bank.ts';
import type { ExportedLogs } from './cluster-logs.ts';

/** Each list has the ids of the transfers of one epoch. */
function logsOf(...epochs: bigint[][]): ExportedLogs {
  const unit = new MadeUpUnit(1, slotsOf());
  for (const account of [1n, 2n]) unit.account(account);
  for (const [i, ids] of epochs.entries()) {
    for (const id of ids) unit.transfer({ id, debit: 1n, credit: 2n, amount: id, moves: [0n, id] });
    unit.seal(i + 1);
  }
  return madeUpLogs([unit], epochs.length);
}

const FROM_1 = { from: { epoch: 1 } };
const former = logsOf([10n], [11n], [12n, 13n, 14n]);

function verify(
  successor: ExportedLogs,
  request: Partial<BundleRequest> = FROM_1,
  ofLost: Partial<BundleRequest> = FROM_1,
) {
  const [bundle, lost] = [filesOf(successor, request), filesOf(former, ofLost)].map(inMemory);
  const since = [Buffer.from(former.epochs.newestCheckpoint()!.note)];
  const policy = Buffer.from(former.policy);
  return verifyDropped(bundle!, lost!, { policy, formerPolicy: policy, since, explain: true });
}

describe("a former cluster's bundle beside its successor's", () => {
  it('shows exactly the records that were dropped', async () => {
    const { verdict, claims } = await verify(logsOf([10n], [11n], [12n, 20n, 13n]));
    expect(verdict).toBe('VERIFIED');
    expect(claims).toContainEqual(expect.objectContaining({ subject: 'former older checkpoint' }));
    expect(claims.at(-1)!.text).toMatch(
      /first 3 records.* the 3 after them .* 2 of them transfers/,
    );
    expect(Object.values(claims.at(-1)!.details!).join()).toMatch(/^transfer 13 .*,transfer 14 /);
  });

  it('fails if it ends before its checkpoint, which would hide what was dropped', async () => {
    const early = { ...FROM_1, to: { epoch: 2 } };
    const { verdict, claims } = await verify(logsOf([10n], [11n], [20n]), FROM_1, early);
    expect([verdict, claims.at(-1)!.code]).toEqual(['FAILED', 'dropped_unproved']);
  });

  it.each([
    ['began otherwise', 'log_forked', logsOf([9n], [11n], [20n]), FROM_1],
    ['ends before the logs part', 'dropped_unproved', logsOf([10n], [11n]), FROM_1],
    ['begins at another epoch', 'dropped_unproved', logsOf([10n], [11n], [20n]), {}],
    [
      'has only one ledger',
      'dropped_unproved',
      former,
      { ...FROM_1, scope: { kind: 'ledger', ledger: 1 } },
    ],
  ] as const)("fails if the successor's %s", async (_, code, successor, request) => {
    const { verdict, claims } = await verify(successor, request);
    expect([verdict, claims.at(-1)!.code]).toEqual(['FAILED', code]);
  });
});
