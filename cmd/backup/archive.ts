import { type Command, Option } from 'commander';
import type { EvenkeelClient, Topology } from '../../client/index.ts';
import { RuleVersion } from '../../ledger/layout.ts';
import { timeText } from '../../server/core/registry/horizon.ts';
import { Backup } from '../../tools/backup/backup.ts';
import { baseToArchive } from '../../tools/backup/bases/to-archive.ts';
import { verifyToArchive } from '../../tools/backup/bases/verify.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { addValue, parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { parsePoint } from '../audit/export/export-flags.ts';
import { type ChangeFlags, changingLayout, withChange } from '../cluster/change.ts';
import { unitsLeft, watchCluster } from '../cluster/watch-cluster.ts';
import { identitiesIn, identityOption } from '../options/backup-keys.ts';
import { type BackupFlags, onBackup, PLACE_HELP, policyOf, policyOption } from './backup-flags.ts';
import { keptText } from './bases.ts';

interface Flags extends BackupFlags, ChangeFlags {
  readonly before: string;
  readonly backup: string;
  readonly dryRun?: true;
  readonly confirm?: string;
  readonly ignoreFeed?: readonly string[];
  readonly ignoreLedger?: readonly string[];
}

/**
 * Default `--wait` of `archive`. It is long because the server reads the open business day of every
 * institution before it responds.
 */
const WAIT_SECONDS = 60;

export function register(program: Command): void {
  const command = program
    .command('archive')
    .requiredOption(
      '--before <date>',
      'archive up to the last cut before this day or time, or up to the cut with this epoch number',
    )
    .requiredOption('--backup <place>', 'the backup, which must have a base at that cut')
    .addOption(policyOption())
    .addOption(identityOption())
    .addOption(new Option('--dry-run', 'only check, and show the plan').conflicts('confirm'))
    .option('--confirm <code>', 'delete the transfers; give the code that --dry-run printed')
    .option(
      '--ignore-feed <name>',
      'archive even if this feed is behind, and make the cluster forget the feed; CALLER/ followed by an asterisk means all feeds of that caller; repeatable',
      addValue,
    )
    .option(
      '--ignore-ledger <number>',
      "archive even if this ledger's institution has an open business day, or its control records can't be read; repeatable",
      addValue,
    )
    .addHelpText('after', PLACE_HELP);
  withChange(command, 'all units have the horizon', '60', WAIT_SECONDS).action(archive);
}

async function archive(flags: Flags): Promise<void> {
  const { backup, confirm, dryRun, ignoreFeed: ignoredFeeds = [], ignoreLedger = [] } = flags;
  const ignoredLedgers = ignoreLedger.map((text) =>
    parseWhole('--ignore-ledger', text, U32_MAX, 1),
  );
  const point = parsePoint('--before', flags.before, 'start');
  const [policy, identities] = [policyOf(flags), await identitiesIn(flags)];
  const keyFlags = [
    ...(flags.policy === undefined ? [] : ['--policy', flags.policy]),
    ...(flags.identity ?? []).flatMap((file) => ['--identity', file]),
  ];
  await changingLayout(flags, async (client) => {
    const topology = await client.topology();
    const cluster = { ...archiveOf(topology), clusterId: topology.clusterId };
    const { base, records } = await onBackup(backup, `verifying ${backup}`, async (job) => {
      const place = await Backup.open(job.store, policy, identities);
      // Verifying the backup may take hours, so run all quick checks first.
      const base = await baseToArchive(place, point, cluster, keyFlags);
      const { horizon } = base;
      if (confirm !== undefined && confirm !== confirmCodeOf(horizon))
        throw new FailedError(
          `${confirm} is not the code of the base of ${timeText(horizon.time)}`,
          {
            code: 'confirmation_differs',
            hint: '--dry-run prints what would be deleted, and the code to confirm it',
          },
        );
      await client.archive(horizon, { ignoredFeeds, ignoredLedgers, dryRun: true });
      const isDeep = confirm !== undefined;
      return {
        base,
        records: await verifyToArchive(place, base, cluster, isDeep, job.onProgress),
      };
    });
    const { horizon, about } = base;
    const { epoch } = horizon;
    const [time, confirmation] = [timeText(horizon.time), confirmCodeOf(horizon)];
    const after = cluster.epoch === 0 ? null : new Date(cluster.timeMs).toISOString();
    const isNew = epoch !== cluster.epoch;
    const plan = { epoch, time, after, records, kept: about.kept, confirmation, horizon };
    const ignored = ignoredLedgers.map(
      (ledger) => `\nLedger ${ledger} can then close earlier days only from the backup.`,
    );
    const text = isNew
      ? `${backup} holds all ${records} records from ${after ?? 'the beginning'} to ${time} (epoch ${epoch}). All servers delete their transfers.\n${keptText(base)}${ignored.join('')}`
      : `The horizon is at ${time} (epoch ${epoch}) already.`;
    const next = `To delete them for good, run this command with --confirm ${confirmation}`;
    if (dryRun)
      return printOut(flags, { ok: true, done: false, ...plan }, isNew ? `${text}\n${next}` : text);
    if (!flags.json) console.log(text);
    if (isNew && confirm === undefined)
      throw new FailedError('nothing was deleted', { code: 'confirmation_needed', hint: next });
    await client.archive(horizon, { ignoredFeeds, ignoredLedgers });
    const done = await awaitHorizon(client, flags, epoch);
    const end = done ? 'All units have the horizon' : 'The horizon is set';
    printOut(
      flags,
      { ok: true, done, ...plan },
      `${end}; 'evenkeel status' shows the progress of the deletion.`,
    );
  });
}

/**
 * Returns the code with which the operator confirms archiving (`--confirm`). It is a prefix of the
 * hash of the base (full) backup that the archiving relies on.
 */
function confirmCodeOf({ baseHash }: { readonly baseHash: string }): string {
  return baseHash.slice(0, 12);
}

/**
 * Returns the archiving status from a server's topology response, or throws if archiving must not
 * be started. That is the case if the server has no audit log, which backups need, or if it runs
 * release 0.3.0 or older, which would delete remittance information that must be kept.
 */
function archiveOf({ archive, serverId, ruleVersion }: Topology): NonNullable<Topology['archive']> {
  const isOld = ruleVersion < RuleVersion.keptNotes;
  if (archive?.hasAuditLog && !isOld) return archive;
  const [code, why] = isOld
    ? ['release_too_old', 'is of an older release; upgrade all servers first']
    : ['audit_off', 'has no audit log, and so no backup; set audit.secretFile on all servers'];
  throw new FailedError(`server ${serverId} ${why}`, { code });
}

/**
 * Archiving deletes the transfers from before a cluster-wide snapshot (the horizon). Waits until
 * every unit has adopted snapshot number `epoch` as its horizon, and returns true. With
 * `--background` it returns false at once.
 */
async function awaitHorizon(client: EvenkeelClient, flags: Flags, epoch: number): Promise<boolean> {
  const state = await watchCluster(client, flags, 'units adopt the horizon', (now) => {
    const have = now.views.flatMap(({ archive }) =>
      archive !== undefined && archive.epoch >= epoch ? archive.adoptedUnitIds : [],
    );
    return unitsLeft(now, 'lack it', ({ id }) => !have.includes(id));
  });
  return state !== null;
}
