import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import type { EvenkeelClient, Role } from '../../client/index.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { writeBundle } from '../../tools/audit-reports/bundle/write-bundle.ts';
import type { PromotionReport } from '../../tools/promote/report.ts';
import type { StoppedFolder } from '../../tools/promote/stopped-folder.ts';
import { loadDiverged } from '../../tools/salvage/fork.ts';
import { LostBundle } from '../../tools/salvage/lost-bundle.ts';
import { loadOldCluster, type ProgressYield } from '../../tools/salvage/old-cluster.ts';
import {
  boundsOf,
  diskOf,
  readUnchangedReport,
  withOldFolders,
} from '../../tools/salvage/old-folders.ts';
import { salvage } from '../../tools/salvage/salvage.ts';
import { lineFields, lineText, SalvageTally } from '../../tools/salvage/text.ts';
import { EXIT_FAILED, FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { printing, printLine } from '../../tools/terminal/output.ts';
import { addValue } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut, toJson } from '../../tools/terminal/show.ts';
import { readCheckpoint } from '../audit/export/export-flags.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';

/** Default `--wait`. A long batch run tolerates a longer outage than an interactive command. */
const WAIT_SECONDS = 60;
const FORMER_SECRET = 'audit-secret.txt';
const NOTHING_LOST = 'nothing is lost: the cluster has all that these folders have';

const HELP = `
Name the folders of all old servers that you have, in one command: one disk alone can't show that the last transfers
were committed. No folder is changed. After any interruption, run the same command again.

Without --report, name only the folders of diverged servers of the running cluster.

Exit codes:
  0  the list or the export is complete; with --book, nothing is left for a person to decide
  1  a warning says that some disks or units were not read; with --book, some lines have CHECK; or the command failed
  2  an option is wrong; nothing was done`;

interface Flags extends ConnectionFlags {
  readonly report?: string;
  readonly book?: true;
  readonly includeLogged?: true;
  readonly bundle?: string;
  readonly secret?: string;
  readonly since: readonly string[];
}

/**
 * Adds `salvage`, which searches the disks of lost servers for accounts and transfers that a
 * disaster promotion has dropped, and can book them in the successor cluster. Without a promotion's
 * report, it does the same for a server whose history has diverged from its own cluster's.
 */
export function register(program: Command): void {
  withConnection(
    asList(program.command('salvage <folders...>'))
      .option('--report <file>', "the report of 'evenkeel promote'; omit it for a diverged server")
      .option('--book', 'book the missing events that were committed, with their original ids')
      .option(
        '--include-logged',
        'without --report: also book events that are in the log but not known to be committed',
      )
      .addOption(
        new Option(
          '--bundle <folder>',
          'export the lost records for an auditor into this folder, instead of listing them',
        ).conflicts('book'),
      )
      .option(
        '--secret <file>',
        `with --bundle: the former audit secret (default: ${FORMER_SECRET} beside the report)`,
      )
      .option(
        '--since <checkpoint>',
        'with --bundle: also prove this checkpoint, which an auditor has kept; repeatable',
        addValue,
        [],
      )
      .addHelpText('after', HELP),
    WAIT_SECONDS,
  ).action(run);
}

async function run(paths: readonly string[], flags: Flags): Promise<void> {
  if (flags.bundle === undefined && (flags.secret !== undefined || flags.since.length > 0)) {
    throw new MisuseError('--secret and --since need --bundle');
  }
  // Plain progress lines, because a redrawn line would garble the list on the same terminal.
  const progress = new ProgressLine({ plain: true });
  if (flags.report === undefined) return salvageDiverged(paths, flags, progress);
  if (flags.includeLogged) throw new MisuseError('--include-logged is not allowed with --report');
  const report = readUnchangedReport(flags.report);
  await withOldFolders(paths, report, (folders) =>
    flags.bundle === undefined
      ? withClient(flags, (client) => list(folders, report, client, flags, progress))
      : exportLost(folders, report, flags.bundle, flags, progress),
  );
}

/** Compares the folders of diverged servers with the running cluster, which has the same id. */
async function salvageDiverged(
  paths: readonly string[],
  flags: Flags,
  progress: ProgressLine,
): Promise<void> {
  if (flags.bundle !== undefined) throw new MisuseError('--bundle needs --report');
  await withClient(flags, async (client) => {
    const { clusterId } = await client.topology();
    await withOldFolders(paths, { formerClusterId: clusterId, clusterId }, (folders) =>
      list(folders, null, client, flags, progress),
    );
  });
}

async function list(
  folders: readonly StoppedFolder[],
  report: PromotionReport | null,
  client: EvenkeelClient,
  { book, includeLogged, json }: Flags,
  progress: ProgressLine,
): Promise<void> {
  const books = book === true;
  if (report !== null) await assertSuccessor(client, report);
  const { complies, overdraws } = await assertRoles(
    client,
    books ? ['reader', 'writer'] : ['reader'],
  );
  const pause: ProgressYield = (doing) => {
    progress.update(doing);
    return nextIteration();
  };
  progress.step(`reading ${folders.map(({ path }) => path).join(', ')}`);
  const disks = folders.map(diskOf);
  const old = await (report === null
    ? loadDiverged(disks, client, pause)
    : loadOldCluster(disks, boundsOf(report), pause));
  const { warnings, ledgers } = old;
  for (const warning of warnings) progress.note(`warning: ${warning}`);
  const tally = new SalvageTally();
  // Preset failure, because a closed pipe ends the run before everything is booked.
  if (books || warnings.length > 0) process.exitCode = EXIT_FAILED;
  await printing(async (closed) => {
    const lines = salvage(old, client, books, pause, complies, overdraws, includeLogged);
    for await (const line of lines) {
      tally.add(line);
      progress.update(`compared so far: ${tally.text.split('\n', 1)[0]}`);
      await printLine(json ? toJson(lineFields(line)) : lineText(line, ledgers), closed);
    }
    const ok = warnings.length === 0 && (!books || tally.counts.toCheck === 0);
    const summary = { kind: 'summary', ok, ...tally.counts, warnings };
    const text = [tally.text, ...warnings.map((warning) => `warning: ${warning}`)];
    if (report === null && ok && tally.isAllPresent) text.push(NOTHING_LOST);
    await printLine(json ? toJson(summary) : text.join('\n'), closed);
    process.exitCode = ok ? 0 : EXIT_FAILED;
  });
}

async function assertSuccessor(client: EvenkeelClient, report: PromotionReport): Promise<void> {
  const { clusterId } = await client.topology();
  if (clusterId === report.clusterId) return;
  const which =
    clusterId === report.formerClusterId ? 'the former cluster' : `cluster ${clusterId}`;
  throw new FailedError(`these servers are ${which}, and the successor is ${report.clusterId}`, {
    code: 'not_successor',
    hint: 'name the promoted server with --servers',
  });
}

/**
 * Throws unless the caller has `roles` for all ledgers and account codes, because transfers that it
 * cannot read would look lost. The result says whether it also has the roles `compliance`
 * (`complies`) and `overdrawer` (`overdraws`) for all of them.
 */
async function assertRoles(
  client: EvenkeelClient,
  roles: readonly Role[],
): Promise<{ readonly complies: boolean; readonly overdraws: boolean }> {
  const { name, inForce, grants } = await client.whoami();
  const whole = grants.filter(({ ledger, codes }) => ledger === 0 && codes.length === 0);
  const isMissing = (role: Role) => inForce && !whole.some((grant) => grant.role === role);
  const missing = roles.find(isMissing);
  if (missing === undefined)
    return { complies: !isMissing('compliance'), overdraws: !isMissing('overdrawer') };
  throw new FailedError(`${name} needs the role ${missing} for all ledgers and codes`, {
    code: 'permission_denied',
    hint: `an administrator gives it with 'evenkeel access grant ${name} ${missing}'`,
  });
}

/**
 * Returns the path of the secret from which the old cluster derived its audit signing keys, before
 * `evenkeel promote` replaced it in a forced failover. The secret is looked for beside
 * `reportFile`, that command's report. If `reportFile` is saved output of `promote --json`, the
 * folder of the report that it names is tried too.
 */
function formerSecretOf(reportFile: string): string {
  const { files } = readJsonFile(reportFile) as { files?: { report?: unknown } };
  const paths = [reportFile, files?.report].filter((file) => typeof file === 'string');
  const found = paths.map((file) => join(dirname(file), FORMER_SECRET)).find(existsSync);
  if (found !== undefined) return found;
  throw new MisuseError(
    `there is no ${FORMER_SECRET} beside the report: name the former cluster's audit secret with --secret`,
  );
}

async function exportLost(
  folders: readonly StoppedFolder[],
  report: PromotionReport,
  folder: string,
  flags: Flags,
  progress: ProgressLine,
): Promise<void> {
  const secretFile = flags.secret ?? formerSecretOf(flags.report!);
  const paths = folders.map(({ path }) => path);
  const lost = new LostBundle(
    paths,
    report,
    secretFile,
    flags.since.map((file) => readCheckpoint(file)),
  );
  async function* chunks(signal: AbortSignal) {
    for (const chunk of lost.chunks()) {
      yield chunk;
      signal.throwIfAborted();
    }
  }
  try {
    progress.step(`exporting to ${folder}`);
    const { files, bytes } = await interruptible((signal) =>
      writeBundle(folder, chunks(signal), (path, bytes) =>
        progress.update(`${bytes} bytes, ${path}`),
      ),
    );
    const { fromEpoch, toEpoch } = lost;
    const text = [
      `${folder}: ${files} files, ${bytes} bytes, from epoch ${fromEpoch} to epoch ${toEpoch}`,
      `The auditor also needs the successor's books: evenkeel audit export BUNDLE --from ${fromEpoch}`,
    ];
    printOut(flags, { folder, files, bytes, fromEpoch, toEpoch }, text.join('\n'));
  } finally {
    lost.close();
  }
}
