import { EvenkeelError } from '../../../server/core/error.ts';
import { tooNearRefusal } from '../../../server/core/registry/horizon.ts';
import type { Backup } from '../backup.ts';
import type { BaseBackup } from '../base.ts';
import { BackupCut } from '../cut.ts';
import { backupForeign, noBase } from '../errors.ts';
import { type CutPoint, isUpTo } from '../folder-names.ts';
import { noCut } from '../folders.ts';

/**
 * What a cluster reports about its archiving: its id, the minimum age of what it archives, and the
 * snapshot up to which it has archived and deleted transfers (`epoch` is its number, 0 if none).
 */
export interface ArchivingCluster {
  readonly clusterId: string;
  readonly minimumDays: number;
  readonly epoch: number;
  readonly timeMs: number;
  readonly baseHash: string;
}

/**
 * Finds the full (base) backup that the cluster needs in order to delete (archive) its transfers up
 * to `point`: the one made at the last increment up to then. It is not verified.
 *
 * Throws `horizon_too_near`, `backup_foreign`, `horizon_beyond_backup`, `horizon_goes_back`,
 * `no_cut` and `no_base`. The message of `no_base` suggests a command that makes the base, with
 * `flags` added.
 */
export async function baseToArchive(
  backup: Backup,
  point: NonNullable<CutPoint>,
  cluster: ArchivingCluster,
  flags: readonly string[],
): Promise<BaseBackup> {
  const { store, folders } = backup;
  const isEpoch = 'epoch' in point;
  const ms = isEpoch ? 0 : Number(point.timeNs / 1_000_000n);
  assertFarEnough(ms, cluster);
  const newest = await folders.newest();
  const { about } = await BackupCut.read(backup.filesOf(newest), newest);
  if (about.cluster !== cluster.clusterId) {
    const what = `${store.name} is a backup of cluster ${about.cluster}, and this is ${cluster.clusterId}`;
    throw backupForeign(what, "give this cluster's own backup");
  }
  if (isEpoch ? point.epoch > newest.epoch : ms > Date.parse(newest.time)) {
    const text = `${store.name} ends with the cut of ${newest.time}, epoch ${newest.epoch}; run 'evenkeel backup' first, or give an earlier date`;
    throw refused('horizon_beyond_backup', text);
  }
  // Check this first: the increments before what is already archived may have been deleted.
  if (isEpoch ? point.epoch < cluster.epoch : ms < cluster.timeMs) {
    const text = `the horizon is at ${new Date(cluster.timeMs).toISOString()}, epoch ${cluster.epoch}, and only moves forward; give a later date`;
    throw refused('horizon_goes_back', text);
  }
  // Overlapping runs leave increments that nothing continues from. Those get no base backup.
  const cut = await folders.findAncestor(newest, (one) => isUpTo(one, point));
  if (cut === undefined) throw noCut(store, folders.all[0]);
  const { epoch, time } = cut;
  assertFarEnough(Date.parse(time), cluster);
  if (await backup.hasBaseAt(epoch))
    return backup.baseAt(epoch, [], epoch === cluster.epoch ? cluster.baseHash : undefined);
  const recipients = (await backup.readersOf(newest)).flatMap((key) => ['--recipient', key]);
  const words = [store.name, '--base', '--before', `${epoch}`, ...flags, ...recipients].map(
    (word) => (/^[\w./:@+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`),
  );
  throw noBase(
    `${store.name} has no base at the cut of ${time}`,
    `make one, with --keep-codes and --keep-ids if you need them:\nevenkeel backup ${words.join(' ')}`,
  );
}

function assertFarEnough(ms: number, { minimumDays }: ArchivingCluster): void {
  const refusal = tooNearRefusal(ms, Date.now(), minimumDays);
  if (refusal !== null) throw refused(refusal.code, refusal.message);
}

function refused(code: string, text: string): EvenkeelError {
  return new EvenkeelError(code, `${code}: ${text}`);
}
