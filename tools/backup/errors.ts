import { EvenkeelError } from '../../server/core/error.ts';

const ELSEWHERE =
  'restore from another copy or an earlier cut (--to), and make new backups in another place';
export const PUT_BACK = 'put it back, or begin a new backup in another place';

export function backupChanged(what: string, cause?: unknown): EvenkeelError {
  return new EvenkeelError('backup_changed', `backup_changed: ${what}; ${ELSEWHERE}`, { cause });
}

export function cutShort(what: string, todo = ELSEWHERE): EvenkeelError {
  return new EvenkeelError('backup_cut_short', `backup_cut_short: ${what}; ${todo}`);
}

export function backupForeign(what: string, todo: string): EvenkeelError {
  return new EvenkeelError('backup_foreign', `backup_foreign: ${what}; ${todo}`);
}

export function backupEncrypted(what: string, todo: string): EvenkeelError {
  return new EvenkeelError('backup_encrypted', `backup_encrypted: ${what}; ${todo}`);
}

export function otherRecipients(what: string, todo: string): EvenkeelError {
  return new EvenkeelError('other_recipients', `other_recipients: ${what}; ${todo}`);
}

export function noBase(what: string, todo: string): EvenkeelError {
  return new EvenkeelError('no_base', `no_base: ${what}; ${todo}`);
}

export function baseDiffers(folder: string, what: string, cause?: unknown): EvenkeelError {
  const text = `base_differs: ${folder}: ${what}; put the right base back, or start from an earlier one with --from (0 is the beginning)`;
  return new EvenkeelError('base_differs', text, { cause });
}

export function restoreFailed(what: string, cause: unknown): EvenkeelError {
  const text = `restore_failed: ${what}: ${(cause as Error).message}; make sure that the folder of --into (for a base, TMPDIR) has enough free space and is writable by this user, and check the backup with 'evenkeel backup --verify'`;
  return new EvenkeelError('restore_failed', text, { cause });
}

/**
 * Returns `backup_unsigned`, for signatures that don't satisfy the user's policy. It differs from
 * `backup_changed` because the backup may be intact and the policy wrong.
 */
export function backupUnsigned(what: string, cause: unknown): EvenkeelError {
  const text = `backup_unsigned: ${what} is not signed as the policy requires: ${(cause as Error).message}; use the policy that 'evenkeel audit policy' printed for this cluster at the time of the cut. The policy changes with each key rotation and each new server. If you did use that policy, the cut is forged`;
  return new EvenkeelError('backup_unsigned', text, { cause });
}
