import { type Command, Option } from 'commander';
import { KEPT_HISTORY } from '../../bank/basics/kept.ts';
import { ACCOUNT_END_MAX } from '../../ledger/horizon.ts';
import { timeText } from '../../server/core/registry/horizon.ts';
import type { FetchCut } from '../../tools/backup/add-cut.ts';
import { Backup } from '../../tools/backup/backup.ts';
import type { BaseBackup } from '../../tools/backup/base.ts';
import { copyBase } from '../../tools/backup/bases/copy.ts';
import { makeBase } from '../../tools/backup/bases/make.ts';
import { foldersBefore } from '../../tools/backup/bases/verify.ts';
import { BackupChain } from '../../tools/backup/chain.ts';
import { assertParentExists, openStore } from '../../tools/backup/store/open-store.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { parseCodes } from '../access/grant-flags.ts';
import { parsePoint } from '../audit/export/export-flags.ts';
import { addressesOf } from '../cluster/addresses.ts';
import { auditChunks, withRestarts } from '../cluster/audit-chunks.ts';
import type { ConnectionFlags } from '../cluster/connect.ts';
import { identitiesIn, type RecipientFlags, recipientsIn } from '../options/backup-keys.ts';
import { type BackupFlags, onBackup, parseCut, policyOf } from './backup-flags.ts';

export interface BaseFlags extends BackupFlags, RecipientFlags, ConnectionFlags {
  readonly base?: true;
  readonly before?: string;
  readonly keepCodes?: string;
  readonly keepIds?: true;
  readonly copyBase?: string;
  readonly forgetBefore?: string;
}

export function withBases(command: Command): Command {
  const only = (flags: string, description: string, ...others: string[]): Option =>
    new Option(flags, description).conflicts(['list', 'verify', 'maxRate', ...others]);
  return command
    .optionsGroup('To make a base, a full backup from which a restore can start:')
    .addOption(only('--base', 'make a base from the stored cuts; contacts no server'))
    .option(
      '--before <date>',
      'with --base: make the base at the last cut before this day or time, or at the cut with this epoch number (default: the newest)',
    )
    .option(
      '--keep-codes <list>',
      'with --base: also keep transfers with these codes when archiving, such as 6,100-199',
    )
    .option(
      '--keep-ids',
      'with --base: do not retire old transfer ids; use it if your ids do not begin with a timestamp',
    )
    .optionsGroup('To start a backup in a new place:')
    .addOption(
      only(
        '--copy-base <place>',
        'start a new backup with a base copied from this old backup; notes that the cluster has erased are left out',
        'base',
      ),
    )
    .optionsGroup('To find old folders that you can delete:')
    .addOption(
      only(
        '--forget-before <base>',
        'list the folders that a restore from this base does not need; give an epoch number, or a day or time for the last base before it; deletes nothing',
        'base',
        'copyBase',
        'from',
      ),
    );
}

/** Runs `backup --base`: builds a base backup from the stored increments, without any server. */
export async function addBase(place: string, flags: BaseFlags): Promise<void> {
  const codes = flags.keepCodes?.split(',').map((text) => parseCodes(text, '--keep-codes')) ?? [];
  const rules = codes.map(({ first: codeFrom, last: codeTo }) => {
    return { accountFrom: 0, accountTo: ACCOUNT_END_MAX, codeFrom, codeTo };
  });
  const options = {
    before: flags.before === undefined ? null : parsePoint('--before', flags.before, 'start'),
    from: parseCut('--from', flags.from) ?? null,
    rules: [...KEPT_HISTORY, ...rules],
    keepsIds: flags.keepIds === true,
    recipients: await recipientsIn(flags),
  };
  const [policy, identities] = [policyOf(flags), await identitiesIn(flags)];
  const base = await onBackup(place, `making a base in ${place}`, async (job) =>
    makeBase(await Backup.open(job.store, policy, identities), { ...options, ...job }),
  );
  show(place, base, flags);
}

/** Runs `backup --copy-base`: starts a new backup from a base backup of another one. */
export async function addCopiedBase(place: string, flags: BaseFlags): Promise<void> {
  const [policy, from] = [policyOf(flags), parseCut('--from', flags.from)];
  const [identities, recipients] = [await identitiesIn(flags), await recipientsIn(flags)];
  assertParentExists(place);
  const chunks = auditChunks(flags);
  // A base backup may be copied while no cluster runs, so the default addresses don't count.
  const isClusterNamed = addressesOf(flags, process.env, []).length > 0;
  const base = await onBackup(place, `copying a base to ${place}`, async (job) => {
    const store = await openStore(flags.copyBase!, job.signal);
    try {
      const old = await Backup.open(store, policy, identities);
      const chain = await BackupChain.of(old, await old.folders.newest(), from ?? 'horizon');
      if (chain.isEncrypted && recipients === undefined)
        job.onWarning(
          `${flags.copyBase} is encrypted, but ${place} and all its later cuts will not be; to encrypt them, copy to an empty place with --recipient`,
        );
      const ask: FetchCut = (request) =>
        chunks(job.signal, (calls, address, abort) => calls.backup(address, request, abort));
      const options = { ...job, ask: isClusterNamed ? ask : undefined };
      return await withRestarts(job.progress, () =>
        copyBase(chain, job.store, recipients, options),
      );
    } finally {
      store.close();
    }
  });
  show(place, base, flags);
}

/**
 * Runs `backup --forget-before`: lists the older folders of a backup that a base (full) backup
 * makes unnecessary, so that the operator can delete them. It deletes nothing itself.
 */
export async function listObsolete(place: string, flags: BaseFlags): Promise<void> {
  const from = parsePoint('--forget-before', flags.forgetBefore!, 'start');
  const [policy, identities] = [policyOf(flags), await identitiesIn(flags)];
  const folders = await onBackup(place, `verifying the base in ${place}`, async (job) => {
    const opened = await Backup.open(job.store, policy, identities);
    const chain = await BackupChain.of(opened, await opened.folders.newest(), from);
    if (chain.hasUnsignedBase)
      job.onWarning("no signature covers this base: check it with 'backup --verify --deep' first");
    if (chain.base !== null && chain.last.about.registry.horizon === undefined)
      job.onWarning(
        "the cluster has archived nothing: without these folders a restore would be missing history that the servers still have, and 'archive' would refuse this backup",
      );
    return foldersBefore(chain, job.onProgress);
  });
  console.error(
    `${folders.length} folders of ${place} may be deleted, in this order; nothing was deleted`,
  );
  if (flags.json) console.log(toJson({ folders }));
  else for (const folder of folders) console.log(folder);
}

function show(place: string, base: BaseBackup, { json }: BaseFlags): void {
  const { horizon, about } = base;
  const [epoch, time] = [horizon.epoch, timeText(horizon.time)];
  if (json) console.log(toJson({ ok: true, epoch, time, kept: about.kept, horizon }));
  else console.log(`${place} has the base of ${time}, epoch ${epoch}.\n${keptText(base)}`);
}

export function keptText({
  horizon: { rules, idsFromMs, idsToMs },
  about: { kept },
}: BaseBackup): string {
  const codes = rules
    .filter(({ accountFrom, accountTo }) => accountFrom === 0 && accountTo === ACCOUNT_END_MAX)
    .map(({ codeFrom, codeTo, since }) => {
      const range = codeFrom === codeTo ? codeFrom : `${codeFrom}-${codeTo}`;
      return `${range}${since === '0' ? '' : ` (after ${timeText(since)})`}`;
    });
  const [from, to] = [idsFromMs, idsToMs].map((ms) => new Date(ms).toISOString());
  const retired = `the ids from ${from} to ${to}, which archiving refuses from then on (id_too_old)`;
  return `The base keeps ${kept.accounts} accounts, ${kept.ids} ids, and ${kept.rows} rows of transfers: unresolved pending ones, the history of the bank's loans, and the codes ${codes.join(', ')}.
It retires ${idsToMs > idsFromMs ? retired : 'no ids'}.`;
}
