import { HASH_BYTES } from '../audit-layout.ts';
import { fromBase64, toBase64 } from './base64.ts';
import { AuditError } from './error.ts';

/**
 * A log commits to this: its first `size` leaves have this root. The form is C2SP's
 * tlog-checkpoint.
 */
export interface Checkpoint {
  /** The origin names the log, and its key too. */
  readonly origin: string;
  readonly size: number;
  readonly root: Uint8Array;
}

/** Writes the text of a note. */
export function formatCheckpoint({ origin, size, root }: Checkpoint): string {
  return `${origin}\n${size}\n${toBase64(root)}\n`;
}

/**
 * Throws `bad_checkpoint`. Further lines, which others may add, are ignored: no signature of ours
 * stands for them.
 */
export function parseCheckpoint(text: string): Checkpoint {
  const lines = text.split('\n');
  const [origin = '', digits = '', base64 = '', ...rest] = lines;
  const size = Number(digits);
  const root = fromBase64(base64);
  if (origin === '') throw bad('it names no log');
  if (!/^(0|[1-9][0-9]*)$/.test(digits) || !Number.isSafeInteger(size))
    throw bad('its size is invalid');
  if (root?.length !== HASH_BYTES) throw bad('its root is invalid');
  if (rest.pop() !== '' || rest.includes('')) throw bad('it has an empty line, or no end');
  return { origin, size, root: new Uint8Array(root) };
}

function bad(why: string): AuditError {
  return new AuditError('bad_checkpoint', `this is not a checkpoint: ${why}`);
}
