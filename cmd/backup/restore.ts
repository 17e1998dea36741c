import { join } from 'node:path';
import type { Command } from 'commander';
import { BackupFormat } from '../../ledger/backup/cut.ts';
import { newClusterId } from '../../server/system/files/data-folder.ts';
import { BackupChain } from '../../tools/backup/chain.ts';
import { assertUnused, FORMER_CHECKPOINT, restore } from '../../tools/backup/restore/restore.ts';
import type { DroppedSetting } from '../../tools/backup/restore/settings.ts';
import { configsOf, type LayoutFlags } from '../../tools/init/configs.ts';
import { CONFIG_DIR, DATA_DIR } from '../../tools/init/systemd-unit.ts';
import { tokenFilesOf, tokenSettingsOf } from '../../tools/init/tokens.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { DEFAULT_ADMINISTRATOR } from '../init/prompts.ts';
import { addAdminOrToken, withServices } from '../init/service-flags.ts';
import { identitiesIn, identityOption } from '../options/backup-keys.ts';
import {
  type BackupFlags,
  fromOption,
  onBackup,
  PLACE_HELP,
  parseCut,
  pointOf,
  policyOf,
  policyOption,
  toOption,
} from './backup-flags.ts';
import { planOnMachines } from './new-cluster.ts';

const NO_POLICY =
  'the backup was checked only against its own keys, which detects corruption but not forgery: give --policy';

const UNSIGNED_BASE =
  "no signature covers the base's user data, flags and kept rows: check it with 'backup --verify --deep'";

const REPEAT_ERASURES =
  "Repeat the erasures of notes that were made after the backup's newest cut.";

interface Flags extends BackupFlags, Partial<Omit<LayoutFlags, 'units' | 'spareUnits' | 'server'>> {
  readonly into: string;
  readonly server: readonly string[];
}

/**
 * Adds `restore`, which creates a new cluster's files from a backup, without contacting a server.
 */
export function register(program: Command): void {
  const command = program.command('restore <place>');
  command
    .addOption(toOption('restore'))
    .addOption(fromOption('start from'))
    .option('--into <dir>', 'a new or empty folder for the cluster', 'evenkeel-data')
    .addOption(policyOption())
    .addOption(identityOption())
    .option(
      '--server <place>',
      "a server of the new cluster, written as for 'init'; repeat it for each server (default: a local cluster for 'up')",
      addValue,
      [],
    )
    .option(
      '--administrator <name>',
      `an administrator, as for 'init' (default: the former administrators, or else ${DEFAULT_ADMINISTRATOR})`,
      addAdminOrToken,
    )
    .option('--config-dir <dir>', `each machine's configuration folder (default: ${CONFIG_DIR})`)
    .option('--data-dir <dir>', `where each machine will keep its data (default: ${DATA_DIR})`);
  withServices(command).option('--json', 'print JSON').addHelpText('after', PLACE_HELP).action(run);
}

async function run(place: string, flags: Flags): Promise<void> {
  const { into } = flags;
  const [point, policy, layout] = [pointOf(flags), policyOf(flags), layoutOf(flags)];
  const from = parseCut('--from', flags.from);
  if (into === '') throw new MisuseError('--into takes the name of a folder');
  assertUnused(into);
  const { chain, plan, warnings } = await onBackup(place, `restoring into ${into}`, async (job) => {
    const chain = await BackupChain.open(job.store, point, policy, await identitiesIn(flags), from);
    const about = { ...chain.last.about, spareUnits: await chain.spareUnits() };
    if (policy === null) job.progress.note(NO_POLICY);
    for (const { text } of lostHistory(chain)) job.progress.note(`not restored: ${text}`);
    if (policy !== null && chain.hasUnsignedBase) job.progress.note(UNSIGNED_BASE);
    const settings = await chain.settings();
    const plan =
      layout === null
        ? (await import('./new-local-cluster.ts')).planLocal(into, about, settings)
        : planOnMachines(into, about, settings, layout);
    // Print these before restoring the books, which may take hours: a flag could avoid some.
    for (const { what, text } of plan.dropped) job.progress.note(`not restored: ${what}: ${text}`);
    return { chain, plan, warnings: await restore(chain, into, plan, job.onProgress) };
  });
  const { cluster: formerClusterId, epoch, time, units } = chain.last.about;
  const { clusterId, json, nextSteps, survives } = plan;
  if (chain.rewritten.length > 0)
    warnings.push(
      `notes that were erased in ${chain.rewritten.length} files of the backup stay erased`,
    );
  const dropped = [
    ...plan.dropped,
    ...lostHistory(chain),
    ...warnings.map((text) => ({ what: 'erasures', text })),
  ];
  const baseEpoch = chain.base?.epoch ?? 0;
  const formerCheckpoint = join(into, FORMER_CHECKPOINT);
  if (flags.json) {
    const cut = {
      formerClusterId,
      epoch,
      time,
      units: units.length,
      records: chain.records,
      baseEpoch,
    };
    console.log(
      toJson({
        ok: true,
        clusterId,
        folder: into,
        ...cut,
        formerCheckpoint,
        survives,
        dropped,
        ...json,
      }),
    );
    return;
  }
  console.log(`cluster ${clusterId} has the books of ${formerClusterId} as of ${time}, epoch ${epoch}; commits survive the loss of a ${survives}
${dropped.map(({ what, text }) => `Not restored: ${what}: ${text}\n`).join('')}${nextSteps}
Auditors tie both clusters together by ${formerCheckpoint}. Give the new one a backup of its own.${
    chain.base === null
      ? ''
      : `\nIts history up to ${chain.base.cut.about.time} is archived, so begin that backup with: evenkeel backup NEW --copy-base ${place} --from ${baseEpoch}`
  }${chain.last.about.format === BackupFormat.first ? '' : `\n${REPEAT_ERASURES}`}`);
}

/**
 * A restore from a base (full) backup treats all earlier transfers as archived, so the new servers
 * won't have them. Returns a warning if the backed-up cluster had not archived that far itself, and
 * so still had some of them.
 */
function lostHistory({ base, last }: BackupChain): DroppedSetting[] {
  if (base === null || base.epoch <= (last.about.registry.horizon?.epoch ?? 0)) return [];
  const text = `the former cluster still had rows from before the base of ${base.cut.about.time}, which count as archived now`;
  return [{ what: 'history', text }];
}

/**
 * Returns the flags that lay out the new cluster on several machines, or null for a local cluster
 * (no `--server`). Validates them, so that mistakes surface before the backup is read.
 */
function layoutOf(flags: Flags): Omit<LayoutFlags, 'units'> | null {
  const { server, administrator, configDir, dataDir } = flags;
  if (server.length === 0) {
    const hasTokens = Object.keys(tokenSettingsOf(flags, '')).length > 0;
    if (
      (administrator ?? configDir ?? dataDir ?? flags.console ?? flags.http ?? flags.host) ===
        undefined &&
      !hasTokens
    )
      return null;
    throw new MisuseError(
      '--administrator, --config-dir, --data-dir, --console, --http, --host and the flags of tokens go with --server',
    );
  }
  const layout = {
    ...flags,
    administrator: administrator ?? [],
    configDir: configDir ?? CONFIG_DIR,
    dataDir: dataDir ?? DATA_DIR,
  };
  configsOf(newClusterId(), {
    ...layout,
    administrator: administrator ?? [DEFAULT_ADMINISTRATOR],
    units: '1',
  });
  tokenFilesOf(flags);
  return layout;
}
