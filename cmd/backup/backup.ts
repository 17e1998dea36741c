import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { addCut } from '../../tools/backup/add-cut.ts';
import { Chain } from '../../tools/backup/chain.ts';
import { listCuts } from '../../tools/backup/cuts.ts';
import { shortKey } from '../../tools/backup/keys.ts';
import { assertParentExists } from '../../tools/backup/store/open-store.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { auditPieces, startingOver } from '../cluster/audit-pieces.ts';
import { type ConnectionFlags, withConnection } from '../cluster/connect.ts';
import {
  type BackupFlags,
  onBackup,
  PLACE_HELP,
  pointOf,
  policyOf,
  policyOption,
  withTo,
} from './backup-flags.ts';
import {
  identitiesIn,
  identityOption,
  type RecipientFlags,
  recipientOptions,
  recipientsIn,
} from './key-flags.ts';

/** All that was answered until now is sealed and signed first, which takes a while after a rush. */
const WAIT_SECONDS = 60;

interface Flags extends BackupFlags, RecipientFlags, ConnectionFlags {
  readonly maxRate: string;
  readonly list?: true;
  readonly verify?: true;
}

/** Adds `backup`, which only ever adds files to its place. */
export function register(program: Command): void {
  const command = program
    .command('backup <place>')
    .addOption(policyOption())
    .option(
      '--max-rate <n>',
      'records a second, 10,000 or more; a transfer has one to three',
      '40000',
    )
    .addOption(
      new Option('--list', 'only list the cuts of the backup').conflicts(['verify', 'policy']),
    )
    .option('--verify', 'only check every file of the backup against the signed hashes')
    .addOption(identityOption())
    .addHelpText('after', PLACE_HELP);
  for (const option of recipientOptions()) command.addOption(option.conflicts(['list', 'verify']));
  withConnection(withTo(command, 'with --verify:'), WAIT_SECONDS).action(
    (place: string, flags: Flags) => {
      if (flags.verify) return verify(place, flags);
      if (flags.to !== undefined)
        throw new MisuseError('--to goes with --verify: a new cut always has the current state');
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
  const recordsPerSecondMax = parseWhole('--max-rate', flags.maxRate, 1_000_000_000, 10_000);
  const recipients = await recipientsIn(flags);
  assertParentExists(place);
  const pieces = auditPieces(flags);
  const { about, records, bytes, readers } = await onBackup(
    place,
    `backing up to ${place}`,
    ({ store, signal, progress, onProgress }) =>
      startingOver(progress, () =>
        addCut({
          store,
          policy,
          recipients,
          recordsPerSecondMax,
          onProgress,
          ask: (request) =>
            pieces(signal, (calls, address, ending) => calls.backup(address, request, ending)),
        }),
      ),
  );
  const { cluster: clusterId, fromEpoch, epoch, time } = about;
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
      `${shortKey(key)} can't decrypt all earlier cuts, so it can't restore this backup; begin one in a new place for it`,
    );
  }
  if (flags.json)
    console.log(toJson({ ok: true, clusterId, fromEpoch, epoch, time, records, bytes, encrypted }));
  else
    console.log(
      `${place}: the cut of ${time}, epoch ${epoch}, has added ${records} records in ${bytes} bytes${encrypted ? ', encrypted' : ''}`,
    );
}

async function list(place: string, flags: Flags): Promise<void> {
  const cuts = await onBackup(place, `listing ${place}`, ({ store }) => listCuts(store));
  if (flags.json) console.log(toJson({ cuts }));
  else if (cuts.length === 0) console.log(`${place} holds no backup`);
  else {
    const rows = cuts.map(({ time, epoch, fromEpoch, isFinished, isEncrypted }) => [
      time,
      `${epoch}`,
      `${fromEpoch}`,
      `${isFinished ? 'finished' : 'broke off'}${isEncrypted ? ', encrypted' : ''}`,
    ]);
    console.log(table([['time', 'epoch', 'after epoch', 'state'], ...rows]));
  }
}

async function verify(place: string, flags: Flags): Promise<void> {
  const [point, policy] = [pointOf(flags), policyOf(flags)];
  const identities = await identitiesIn(flags);
  const {
    last,
    length: cuts,
    records,
    isEncrypted: encrypted,
  } = await onBackup(place, `verifying ${place}`, async ({ store, onProgress }) => {
    const chain = await Chain.open(store, point, policy, identities);
    await chain.verify(onProgress);
    return chain;
  });
  const { cluster: clusterId, epoch, time } = last.about;
  if (identities !== undefined && !encrypted)
    console.error(`${place} is not encrypted: whoever can read it has all books`);
  const byPolicy = policy !== null;
  if (flags.json)
    console.log(toJson({ ok: true, clusterId, epoch, time, cuts, records, byPolicy, encrypted }));
  else {
    const keys = byPolicy ? "the policy's keys" : 'the keys that the backup names itself';
    console.log(
      `${place}: ${records} records in ${cuts} cuts up to ${time} are whole, and signed by ${keys}`,
    );
  }
}
