import { type Command, Option } from 'commander';
import { addCut } from '../../tools/backup/add-cut.ts';
import { Chain } from '../../tools/backup/chain.ts';
import { listCuts } from '../../tools/backup/cuts.ts';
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

/** All that was answered until now is sealed and signed first, which takes a while after a rush. */
const WAIT_SECONDS = 60;

interface Flags extends BackupFlags, ConnectionFlags {
  readonly maxRate: string;
  readonly list?: true;
  readonly verify?: true;
}

/** Adds `backup`, which only ever adds files to its place. */
export function register(program: Command): void {
  const command = program
    .command('backup <place>')
    .description(
      'add a consistent cut of all units to a backup, while all serve; only what is new is copied',
    )
    .addOption(policyOption())
    .option(
      '--max-rate <n>',
      'records a second, 10,000 or more; a transfer has one to three',
      '40000',
    )
    .addOption(
      new Option('--list', 'add nothing, and list the cuts').conflicts(['verify', 'policy']),
    )
    .option('--verify', 'add nothing, and check every file against the signed hashes')
    .addHelpText('after', PLACE_HELP);
  withConnection(withTo(command, 'with --verify:'), WAIT_SECONDS).action(
    (place: string, flags: Flags) => {
      if (flags.verify) return verify(place, flags);
      if (flags.to !== undefined)
        throw new MisuseError('--to goes with --verify: a new cut is always of now');
      return flags.list ? list(place, flags) : add(place, flags);
    },
  );
}

async function add(place: string, flags: Flags): Promise<void> {
  const policy = policyOf(flags);
  const recordsPerSecondMax = parseWhole('--max-rate', flags.maxRate, 1_000_000_000, 10_000);
  const { about, records, bytes } = await onBackup(
    place,
    `backing up to ${place}`,
    ({ store, signal, progress, onProgress }) =>
      startingOver(progress, () =>
        addCut({
          store,
          policy,
          recordsPerSecondMax,
          onProgress,
          ask: (request) =>
            auditPieces(flags, signal, (calls, address, ending) =>
              calls.backup(address, request, ending),
            ),
        }),
      ),
  );
  const { cluster: clusterId, fromEpoch, epoch, time } = about;
  if (flags.json)
    console.log(toJson({ ok: true, clusterId, fromEpoch, epoch, time, records, bytes }));
  else
    console.log(
      `${place}: the cut of ${time}, epoch ${epoch}, has added ${records} records in ${bytes} bytes`,
    );
}

async function list(place: string, flags: Flags): Promise<void> {
  const cuts = await onBackup(place, `listing ${place}`, ({ store }) => listCuts(store));
  if (flags.json) console.log(toJson({ cuts }));
  else if (cuts.length === 0) console.log(`${place} holds no backup`);
  else {
    const rows = cuts.map(({ time, epoch, fromEpoch, isFinished }) => [
      time,
      `${epoch}`,
      `${fromEpoch}`,
      isFinished ? 'finished' : 'broke off',
    ]);
    console.log(table([['time', 'epoch', 'after epoch', 'state'], ...rows]));
  }
}

async function verify(place: string, flags: Flags): Promise<void> {
  const [point, policy] = [pointOf(flags), policyOf(flags)];
  const {
    last,
    length: cuts,
    records,
  } = await onBackup(place, `verifying ${place}`, async ({ store, onProgress }) => {
    const chain = await Chain.open(store, point, policy);
    await chain.verify(onProgress);
    return chain;
  });
  const { cluster: clusterId, epoch, time } = last.about;
  const byPolicy = policy !== null;
  if (flags.json)
    console.log(toJson({ ok: true, clusterId, epoch, time, cuts, records, byPolicy }));
  else {
    const keys = byPolicy ? "the policy's keys" : 'the keys that the backup names itself';
    console.log(
      `${place}: ${records} records in ${cuts} cuts up to ${time} are whole, and signed by ${keys}`,
    );
  }
}
