import { join } from 'node:path';
import type { Command } from 'commander';
import type {
  BundlePoint,
  BundleRequest,
  BundleScope,
} from '../../../ledger/audit/bundle/request.ts';
import { parseCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { parseNote } from '../../../ledger/audit/note.ts';
import { readTextFile } from '../../../server/system/text/text-file.ts';
import { writeBundle } from '../../../tools/audit-reports/bundle/write-bundle.ts';
import {
  businessDayEnds,
  institutionOf,
  type PeriodEnds,
} from '../../../tools/statements/bundle-period.ts';
import { isDate } from '../../../tools/statements/calendar.ts';
import { FailedError, misuseOnError } from '../../../tools/terminal/exit.ts';
import { interruptible } from '../../../tools/terminal/interrupt.ts';
import { addValue } from '../../../tools/terminal/parse.ts';
import { withProgress } from '../../../tools/terminal/progress.ts';
import { toJson } from '../../../tools/terminal/show.ts';
import type { TimeFlags } from '../../../tools/terminal/time.ts';
import { parseTimestamp, timeText } from '../../../tools/terminal/time.ts';
import { withRestarts } from '../../cluster/audit-chunks.ts';
import { type ConnectionFlags, withClient, withConnection } from '../../cluster/connect.ts';
import { type ExportSource, runningCluster, stoppedCluster } from './export-source.ts';

const EPOCH = /^\d{1,7}$/;

/**
 * Default `--wait` of an audit export. It is long because the servers first record all acknowledged
 * writes in the audit log and sign it, which takes a while after heavy load.
 */
export const EXPORT_WAIT_SECONDS = 60;
const MEGABYTE = 1e6;

export interface ExportFlags extends ConnectionFlags {
  readonly data?: string;
  readonly since: readonly string[];
  readonly notes?: true;
}

export interface PeriodFlags extends ExportFlags {
  readonly from?: string;
  readonly to?: string;
}

/** Adds the options shared by all commands that export an audit bundle. */
export function withExport(command: Command): Command {
  return withConnection(
    command
      .option(
        '--data <dir>',
        "read the folder of a stopped 'up' or 'demo --keep' instead of asking servers",
      )
      .option(
        '--since <checkpoint>',
        'also prove that nothing before this older checkpoint has changed; repeatable',
        addValue,
        [],
      ),
    EXPORT_WAIT_SECONDS,
  );
}

/**
 * Adds `--notes`, which includes transfer notes in an audit bundle. Only for commands whose bundle
 * contains transfers.
 */
export function addNotesFlag(command: Command): Command {
  return command.option('--notes', "add the transfers' notes; needs a verifier newer than 0.2.0");
}

export function withPeriod(command: Command): Command {
  return withExport(
    addNotesFlag(command)
      .option(
        '--from <point>',
        'after this epoch, or from this day or time on (default: the beginning, or the horizon if records are archived)',
      )
      .option('--to <point>', 'up to and including this epoch, day or time (default: now)'),
  );
}

/**
 * Parses a point in the ledger's history: an epoch (snapshot number) of up to 7 digits, or else a
 * day or time, of which `edge` picks the first or last instant. 8 digits mean a date, because it
 * takes 190 years to reach that many epochs.
 */
export function parsePoint(what: string, text: string, edge: 'start' | 'end'): BundlePoint {
  if (EPOCH.test(text)) return { epoch: Number(text) };
  return { timeNs: parseTimestamp(what, text, edge) };
}

export function flagPeriod({
  from,
  to,
}: Pick<PeriodFlags, 'from' | 'to'>): Pick<BundleRequest, 'from' | 'to'> {
  const start = from === undefined ? null : parsePoint('--from', from, 'start');
  const end = to === undefined ? null : parsePoint('--to', to, 'end');
  // A date may mean a business day, whose ends are not known here, so it is not compared with a time.
  const isComparable = isDate(from ?? '') === isDate(to ?? '');
  if (
    isComparable &&
    start &&
    end &&
    'timeNs' in start &&
    'timeNs' in end &&
    start.timeNs > end.timeNs
  )
    throw new FailedError(`bad_range: --from ${from} is after --to ${to}`, { code: 'bad_range' });
  return { from: start, to: end };
}

export function sourceOf(flags: ExportFlags): ExportSource {
  return flags.data === undefined ? runningCluster(flags) : stoppedCluster(flags.data);
}

/**
 * Exports an audit bundle into `folder` and prints its size. `scopeOf` selects what the bundle
 * covers, and may use the source to resolve ledger and account names.
 */
export async function makeBundle(
  folder: string,
  flags: ExportFlags,
  period: Pick<BundleRequest, 'from' | 'to' | 'archived'>,
  scopeOf: (source: ExportSource) => BundleScope | Promise<BundleScope>,
  extraJsonFields: object = {},
): Promise<void> {
  const source = sourceOf(flags);
  const since = flags.since.map((file) => readCheckpoint(file));
  const scope = await scopeOf(source);
  const days = flags.data === undefined ? await businessPeriod(scope, flags) : {};
  const request = { scope, ...period, ...days, since, notes: flags.notes === true };
  await withProgress(async (progress) => {
    progress.step(`exporting to ${folder}`);
    const { files, bytes } = await interruptible((signal) =>
      withRestarts(progress, () =>
        writeBundle(folder, source.chunks(request, signal), (path, bytes) =>
          progress.update(`exporting to ${folder}: ${(bytes / MEGABYTE).toFixed(1)} MB, ${path}`),
        ),
      ),
    );
    progress.done();
    const unsealed = period.to === null ? source.unsealed() : null;
    if (unsealed !== null) progress.note(unsealed);
    if (Object.keys(days).length > 0) progress.note(businessDaysNote(days));
    const fromEpoch = fromEpochOf(folder);
    if (period.from === null && fromEpoch > 0)
      progress.note(
        `the bundle begins at the horizon, after epoch ${fromEpoch}: earlier records are archived, and only the backup has them`,
      );
    if (flags.json) console.log(toJson({ folder, files, bytes, fromEpoch, ...extraJsonFields }));
    else console.log(`${folder}: ${files} files, ${bytes} bytes`);
  });
}

/**
 * Says how to select exactly the business days of a bundle. The verifier needs their cut-offs as
 * times, because the bundle usually ends before the close of its last day was recorded.
 */
function businessDaysNote({ from, to }: PeriodEnds): string {
  const cutOffs = [
    from && 'timeNs' in from ? ` --from ${timeText(from.timeNs + 1n)}` : '',
    to && 'timeNs' in to ? ` --to ${timeText(to.timeNs)}` : '',
  ].join('');
  const verify = cutOffs === '' ? 'no --from or --to' : cutOffs.trim();
  return `the bundle runs from seal to seal around these business days, so it may also have bookings of other days; for exactly these days, give 'audit camt053' the same dates, and give the verifier ${verify}`;
}

export function fromEpochOf(bundle: string): number {
  return (JSON.parse(readTextFile(join(bundle, 'bundle.json'))) as { fromEpoch: number }).fromEpoch;
}

/**
 * Reads and validates a signed audit log checkpoint from a file. Trims whitespace, which mail
 * programs and editors may have changed. Throws `MisuseError`, naming `flag`.
 */
export function readCheckpoint(file: string, flag = '--since'): string {
  return misuseOnError(`${flag} ${file}`, () => {
    const note = `${readTextFile(file)
      .replace(/[ \t]+$/gm, '')
      .trim()}\n`;
    parseCheckpoint(parseNote(note).text);
    return note;
  });
}

/**
 * A plain date in `--from` or `--to` means a bank's business day. Returns the start or end of the
 * export's period for each such date. Returns `{}` if neither flag is a date, or if the exported
 * data (`scope`) does not belong to a single bank.
 */
export async function businessPeriod(
  scope: BundleScope,
  flags: ConnectionFlags & TimeFlags,
): Promise<PeriodEnds> {
  const { from = '', to = '' } = flags;
  if (scope.kind === 'all' || ![from, to].some(isDate)) return {};
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, scope);
    return institution === null ? {} : businessDayEnds(institution, from, to);
  });
}
