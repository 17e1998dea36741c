import { EvenkeelError } from '../server/core/error.ts';

const ELSEWHERE = 'take another copy of the backup, or an earlier cut with --to';

export function changed(what: string, cause?: unknown): EvenkeelError {
  return new EvenkeelError('backup_changed', `backup_changed: ${what}; ${ELSEWHERE}`, { cause });
}

export function cutShort(what: string, todo = ELSEWHERE): EvenkeelError {
  return new EvenkeelError('backup_cut_short', `backup_cut_short: ${what}; ${todo}`);
}

export function foreign(what: string, todo: string): EvenkeelError {
  return new EvenkeelError('backup_foreign', `backup_foreign: ${what}; ${todo}`);
}
