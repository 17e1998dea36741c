import { expect, it, onTestFinished, vi } from 'vitest';
import { KEPT_HISTORY } from '../bank/basics/kept.ts';
import { EvenkeelClient } from '../client/index.ts';
import { REMOTE_NOTES } from '../ledger/horizon.ts';
import { GuardedCluster } from '../server/api/access/testing/cluster.ts';
import { AuditCalls } from '../server/audit/calls.ts';
import { AuditExports } from '../server/audit/export/exports.ts';
import { EvenkeelError } from '../server/core/error.ts';
import type { ClusterHorizon } from '../server/core/registry/horizon.ts';

const SETTINGS = { administrators: [], archive: { minimumDays: 0 } };
const REFUSAL = 'horizon_beyond_backup';

/** Seals an epoch, and makes up its horizon without any backup. */
async function newHorizon(exports: AuditExports): Promise<ClusterHorizon> {
  const epoch = await exports.seal(0);
  const heads = await exports.heads(epoch);
  const ms = Math.max(...heads.map(({ time }) => Number(BigInt(time) / 1_000_000n)));
  return {
    epoch,
    time: `${ms}999999`,
    idsFromMs: ms - 86_400_000,
    idsToMs: ms - 86_400_000,
    rules: [...KEPT_HISTORY, REMOTE_NOTES].map((rule) => ({ ...rule, since: '0' })),
    units: heads.map(({ row, root }) => ({
      row,
      root: Buffer.from(root, 'base64').toString('hex'),
    })),
    baseHash: 'ab'.repeat(32),
  };
}

it('archives only what a backup job has stored, or an older one has fetched whole', async () => {
  const cluster = await GuardedCluster.start(1, SETTINGS);
  const [client, calls] = [new EvenkeelClient({ addresses: cluster.addresses }), new AuditCalls()];
  onTestFinished(async () => {
    vi.restoreAllMocks();
    client.close();
    calls.close();
    await cluster.remove();
  });
  // The jobs up to 0.4.0 make this one call, and send no receipt.
  const backUp = (willConfirm = false) =>
    Array.fromAsync(
      calls.backup(
        cluster.addresses[0]!,
        { clusterId: '', fromEpoch: 0, willConfirm },
        new AbortController().signal,
      ),
    );
  const backups = vi.spyOn(AuditExports.prototype, 'backup');
  backups.mockRejectedValueOnce(new EvenkeelError('unavailable', 'not now'));
  await expect(backUp()).rejects.toThrow('not now');
  const exports = backups.mock.contexts[0] as AuditExports;
  const first = await newHorizon(exports);
  await expect(client.archive(first, { ignoredFeeds: [''] })).rejects.toThrow(REFUSAL);
  await expect(client.reportFeed('', 2n ** 62n)).rejects.toThrow('name: must be');

  // An export ends like this when its job is killed.
  const pieces = await exports.backup({ clusterId: '', fromEpoch: 0 });
  const begun = [await pieces.next(), await pieces.next()];
  backups.mockResolvedValueOnce({ ...pieces, next: async () => begun.shift() ?? null });
  await backUp();
  await expect(client.archive(first)).rejects.toThrow(REFUSAL);

  // This job gets all of its cut, and dies before it has stored the last file.
  await backUp(true);
  await expect(client.archive(first)).rejects.toThrow(REFUSAL);
  await calls.confirmBackup(cluster.addresses[0]!, '2999-01-01');
  await client.archive(first, { dryRun: true });
  const second = await newHorizon(exports);
  await expect(client.archive(second)).rejects.toThrow(REFUSAL);

  await backUp();
  await client.archive(second, { dryRun: true });
  const later = await newHorizon(exports);
  await cluster.stop(1);
  await cluster.start(1, SETTINGS);
  await cluster.ready();
  await expect(client.archive(later, { ignoredFeeds: [''] })).rejects.toThrow(REFUSAL);
  await client.archive(first);
  expect((await client.topology()).archive!.epoch).toBe(first.epoch);
});
