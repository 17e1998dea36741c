import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { addCut } from '../../tools/backup/add-cut.ts';
import { verifyBases } from '../../tools/backup/bases/verify.ts';
import { BackupChain } from '../../tools/backup/chain.ts';
import { CutFolders } from '../../tools/backup/folders.ts';
import { shortKey } from '../../tools/backup/keys.ts';
import { assertParentExists } from '../../tools/backup/store/open-store.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { auditChunks, withRestarts } from '../cluster/audit-chunks.ts';
import { withConnection } from '../cluster/connect.ts';
import {
  identitiesIn,
  identityOption,
  recipientOptions,
  recipientsIn,
} from '../options/backup-keys.ts';
import { addAccessLogs } from './access-logs.ts';
import {
  fromOption,
  onBackup,
  PLACE_HELP,
  parseCut,
  pointOf,
  policyOf,
  policyOption,
  toOption,
} from './backup-flags.ts';
import { addBase, addCopiedBase, type BaseFlags, listObsolete, withBases } from './bases.ts';
import { confirmCut } from './confirm.ts';

/**
 * Default `--wait` of `backup`. It is long because the servers first record all acknowledged writes
 * in the audit log and sign it, which takes a while after heavy load.
 */
const WAIT_SECONDS = 60;

interface Flags extends BaseFlags {
  readonly maxRate?: string;
  readonly accessLog?: true;
  readonly deep?: true;
  readonly list?: true;
  readonly verify?: true;
}

/** Adds `backup`, which extends, lists or verifies a backup. It never changes or deletes a file. */
export function register(program: Command): void {
  const command = program
    .command('backup <place>')
    .optionsGroup('To add a cut (the default mode):')
    .option(
      '--max-rate <n>',
      "back up at most this many records a second, 10,000 or more; a transfer has one to three records (default: 40000, or four times the cluster's rate since the last cut if that is higher)",
    )
    .addOption(
      new Option(
        '--access-log',
        "also store the servers' access logs; the servers then delete their old access log files",
      ).conflicts(['list', 'verify', 'base', 'copyBase', 'forgetBefore']),
    )
    .optionsGroup('To list the backup:')
    .addOption(new Option('--list', 'list the cuts and bases').conflicts(['verify', 'policy']))
    .optionsGroup('To verify the backup:')
    .option('--verify', 'check every file of the cuts and bases against the signed hashes')
    .option('--deep', 'with --verify: also rebuild each base from the cuts, and compare the two')
    .addOption(toOption('with --verify: stop at'));
  withBases(command)
    .optionsGroup('For several modes:')
    .addOption(policyOption())
    .addOption(fromOption('with --verify, --base or --copy-base: start from'))
    .addOption(identityOption())
    .addHelpText('after', PLACE_HELP);
  for (const option of recipientOptions())
    command.addOption(option.conflicts(['list', 'verify', 'forgetBefore']));
  withConnection(command.optionsGroup('Options:'), WAIT_SECONDS).action(
    (place: string, flags: Flags) => {
      if (!flags.base && (flags.before ?? flags.keepCodes ?? flags.keepIds) !== undefined)
        throw new MisuseError('--before, --keep-codes and --keep-ids go with --base');
      if (flags.verify) return verify(place, flags);
      if (flags.deep) throw new MisuseError('--deep goes with --verify');
      if (flags.to !== undefined)
        throw new MisuseError('--to goes with --verify: a new cut always has the current state');
      if (flags.base) return addBase(place, flags);
      if (flags.copyBase !== undefined) return addCopiedBase(place, flags);
      if (flags.forgetBefore !== undefined) return listObsolete(place, flags);
      if (flags.from !== undefined)
        throw new MisuseError('--from goes with --verify, --base or --copy-base');
      if (flags.identity !== undefined)
        throw new MisuseError(
          '--identity goes with --verify: a new cut is encrypted to --recipient',
        );
      return flags.list ? list(place, flags) : add(place, flags);
    },
  );
}

async function add(place: string, flags: Flags): Promise<void> {
  const policy = policyOf(flags);
  const recordsPerSecondMax =
    flags.maxRate === undefined
      ? undefined
      : parseWhole('--max-rate', flags.maxRate, 1_000_000_000, 10_000);
  const recipients = await recipientsIn(flags);
  assertParentExists(place);
  const chunks = auditChunks(flags);
  const { about, records, bytes, readers, droppedRecipients } = await onBackup(
    place,
    `backing up to ${place}`,
    ({ store, signal, progress, onProgress }) =>
      withRestarts(progress, () =>
        addCut({
          store,
          policy,
          recipients,
          recordsPerSecondMax,
          onProgress,
          ask: (request) =>
            chunks(signal, (calls, address, abort) => calls.backup(address, request, abort)),
        }),
      ),
  );
  const { cluster: clusterId, fromEpoch, epoch, time } = about;
  await confirmCut(flags, time);
  const encrypted = recipients !== undefined;
  const kind = encrypted ? 'encrypted' : 'unencrypted';
  if (fromEpoch === 0) {
    const where = place.startsWith('s3://')
      ? place
      : `the folder ${resolve(place)} of this machine`;
    console.error(`began a new ${kind} backup in ${where}`);
  }
  for (const key of recipients?.keys ?? []) {
    if (readers.includes(key)) continue;
    console.error(
      `${shortKey(key)} can't decrypt all earlier cuts, so it can't restore this backup; to use this key, begin a backup in a new place`,
    );
  }
  for (const key of droppedRecipients)
    console.error(
      `warning: ${shortKey(key)} is no longer a recipient, so it can't restore this cut or any later one; to use this key again, begin a backup in a new place`,
    );
  const accessLogFiles =
    flags.accessLog &&
    (await onBackup(place, 'storing the access logs', (job) =>
      addAccessLogs(job, recipients, flags),
    ));
  const cut = { clusterId, fromEpoch, epoch, time, records, bytes, encrypted };
  if (flags.json) console.log(toJson({ ok: true, ...cut, accessLogFiles }));
  else
    console.log(
      `${place}: the cut of ${time}, epoch ${epoch}, has added ${records} records in ${bytes} bytes${flags.accessLog ? `, and ${accessLogFiles} finished files of access logs` : ''}${encrypted ? ', encrypted' : ''}`,
    );
}

async function list(place: string, flags: Flags): Promise<void> {
  const all = await onBackup(place, `listing ${place}`, async ({ store }) =>
    (await CutFolders.of(store)).list(),
  );
  const { cuts = [], bases = [] } = Object.groupBy(all, ({ isBase }) =>
    isBase ? 'bases' : 'cuts',
  );
  if (flags.json) console.log(toJson({ cuts, bases }));
  else if (all.length === 0) console.log(`${place} holds no backup`);
  else {
    const rows = all.map(({ time, epoch, fromEpoch, isFinished, isEncrypted, isBase }) => [
      time,
      `${epoch}`,
      isBase ? 'base' : `${fromEpoch}`,
      `${isFinished ? 'finished' : 'broke off'}${isEncrypted ? ', encrypted' : ''}`,
    ]);
    console.log(table([['time', 'epoch', 'after epoch', 'state'], ...rows]));
  }
}

async function verify(place: string, flags: Flags): Promise<void> {
  const [point, policy] = [pointOf(flags), policyOf(flags)];
  const from = parseCut('--from', flags.from) ?? 'first';
  const identities = await identitiesIn(flags);
  const { chain, bases, remade } = await onBackup(
    place,
    `verifying ${place}`,
    async ({ store, onProgress }) => {
      const chain = await BackupChain.open(store, point, policy, identities, from);
      await chain.verify(onProgress);
      return { chain, ...(await verifyBases(chain, flags.deep === true, onProgress)) };
    },
  );
  const { last, length: cuts, records, isEncrypted: encrypted, rewritten } = chain;
  const fromEpoch = chain.base?.epoch ?? 0;
  const { cluster: clusterId, epoch, time } = last.about;
  if (identities !== undefined && !encrypted)
    console.error(`${place} is not encrypted: anyone with its files can read all the books`);
  const byPolicy = policy !== null;
  if (flags.json)
    console.log(
      toJson({
        ok: true,
        clusterId,
        epoch,
        time,
        cuts,
        records,
        byPolicy,
        encrypted,
        fromEpoch,
        bases,
        remade,
        rewritten,
      }),
    );
  else {
    const keys = byPolicy ? "the policy's keys" : 'the keys that the backup names itself';
    console.log(
      `${place}: ${records} records in ${cuts} cuts up to ${time} are whole, and signed by ${keys}`,
    );
    if (fromEpoch > 0) console.log(`They begin after the base of epoch ${fromEpoch}.`);
    if (rewritten.length > 0)
      console.log(`Notes were erased in ${rewritten.length} files, which --json lists.`);
    if (bases > 0)
      console.log(`${bases} bases agree with their seals, and ${remade} were made anew.`);
  }
}
