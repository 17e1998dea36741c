import { Option } from 'commander';
import { parsePolicy } from '../../ledger/audit/bundle/verify.mjs';
import type { SharedStore } from '../../server/system/store/store.ts';
import { readTextFile } from '../../server/system/text/text-file.ts';
import type { CutPoint } from '../../tools/backup/folder-names.ts';
import { openStore } from '../../tools/backup/store/open-store.ts';
import { misuseOnError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { type ProgressLine, withProgress } from '../../tools/terminal/progress.ts';
import { parsePoint } from '../audit/export/export-flags.ts';
import type { IdentityFlags } from '../options/backup-keys.ts';

export interface BackupFlags extends IdentityFlags {
  readonly to?: string;
  readonly from?: string;
  readonly policy?: string;
  readonly json?: true;
}

export const PLACE_HELP = `
The place is a folder, or s3://BUCKET/PREFIX. For a store other than Amazon's,
set AWS_ENDPOINT_URL. Credentials come from AWS's usual sources, such as
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.`;

export const policyOption = () =>
  new Option('--policy <file>', "require signatures by these keys, as 'audit policy' prints them");

export const toOption = (what: string) =>
  new Option(
    '--to <point>',
    `${what} the last cut up to this day or time, or the cut with this epoch number (default: the newest)`,
  );

export const fromOption = (what: string) =>
  new Option(
    '--from <base>',
    `${what} the last base up to this day or time, or the base with this epoch number; 0 means from the beginning, without a base`,
  );

/**
 * Parses `--to` into the backup increment (cut) to stop at; null means the newest. A day includes
 * all its increments. A time means its first instant, so that `--to 04:07Z` excludes a mistake made
 * at 04:07:30.
 */
export function pointOf({ to }: BackupFlags): CutPoint {
  return parseCut('--to', to) ?? null;
}

/**
 * Parses a flag that selects a point in a backup's history: a snapshot number (epoch), a time or a
 * day. A time means its first instant, and a day its last. Returns undefined if the flag was not
 * given.
 */
export function parseCut(flag: string, text?: string): NonNullable<CutPoint> | undefined {
  if (text === undefined) return undefined;
  return parsePoint(flag, text, text.includes('T') ? 'start' : 'end');
}

export function policyOf({ policy }: BackupFlags): Uint8Array | null {
  if (policy === undefined) return null;
  return misuseOnError(`--policy ${policy}`, () => {
    const bytes = Buffer.from(readTextFile(policy));
    parsePolicy(bytes);
    return bytes;
  });
}

/** The open backup store, cancellation signal and progress callbacks of a command on a backup. */
export interface BackupJob {
  readonly store: SharedStore;
  readonly signal: AbortSignal;
  readonly progress: ProgressLine;
  /** Displays the number of records processed. Throws once the user has pressed Ctrl-C. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onWarning: (text: string) => void;
}

/**
 * Opens the backup at `location`, a folder or S3 URL, runs `work` on it with a progress line
 * labelled `label`, and closes it. Ctrl-C aborts the work.
 */
export function onBackup<T>(
  location: string,
  label: string,
  work: (job: BackupJob) => Promise<T>,
): Promise<T> {
  return interruptible(async (signal) => {
    const store = await openStore(location, signal);
    return withProgress((progress) => {
      const onProgress = (done: number, total: number) => {
        signal.throwIfAborted();
        progress.update(`${label}: ${done} of ${total} records`);
      };
      const onWarning = (text: string) => progress.note(text);
      progress.step(label);
      return work({ store, signal, progress, onProgress, onWarning });
    }).finally(() => store.close());
  });
}
