import { type Command, Option } from 'commander';
import { parsePolicy } from '../../ledger/audit/bundle/verify.mjs';
import type { SharedStore } from '../../server/system/store/store.ts';
import { readTextFile } from '../../server/system/text/text-file.ts';
import type { CutPoint } from '../../tools/backup/cuts.ts';
import { openStore } from '../../tools/backup/store/open-store.ts';
import { misuseOnError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { type Progress, withProgress } from '../../tools/terminal/progress.ts';
import { parsePoint } from '../audit/export/export-flags.ts';
import type { IdentityFlags } from './key-flags.ts';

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
  new Option('--policy <file>', "what 'audit policy' printed: the cut must be signed by its keys");

export function withTo(command: Command, what: string): Command {
  return command
    .option(
      '--to <point>',
      `${what} the last cut up to this time, or that of this epoch (default: the newest)`,
    )
    .option(
      '--from <base>',
      'start from the last base up to this time, or that of this epoch; 0 is the beginning',
    );
}

/**
 * A time means its first instant, or going back behind a mistake at 04:07:30 with `--to 04:07Z`
 * could bring the mistake along. A day includes all its cuts.
 */
export function pointOf({ to }: BackupFlags): CutPoint {
  return baseOf('--to', to) ?? null;
}

/** A base is named as a cut is. */
export function baseOf(flag: string, text?: string): NonNullable<CutPoint> | undefined {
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

export interface Work {
  readonly store: SharedStore;
  readonly signal: AbortSignal;
  readonly progress: Progress;
  /** Shows how many records are done, and throws once the user has interrupted. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onWarning: (text: string) => void;
}

/** Works on the backup at `place` until that is done, or the user interrupts. */
export function onBackup<T>(
  place: string,
  doing: string,
  work: (given: Work) => Promise<T>,
): Promise<T> {
  return interruptible(async (signal) => {
    const store = await openStore(place, signal);
    return withProgress((progress) => {
      const onProgress = (done: number, total: number) => {
        signal.throwIfAborted();
        progress.update(`${doing}: ${done} of ${total} records`);
      };
      const onWarning = (text: string) => progress.note(text);
      progress.step(doing);
      return work({ store, signal, progress, onProgress, onWarning });
    }).finally(() => store.close());
  });
}
