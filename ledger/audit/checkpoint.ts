import { HASH_BYTES } from '../audit-layout.ts';
import { fromBase64, toBase64 } from './base64.ts';
import { AuditError } from './error.ts';

/**
 * A log's commitment that its first `size` leaves have the Merkle root `root`, as in C2SP
 * tlog-checkpoint.
 */
export interface Checkpoint {
  /** The name of the log, which is also the name of its signing key. */
  readonly origin: string;
  readonly size: number;
  readonly root: Uint8Array;
}

/** Formats a checkpoint as the text of a C2SP signed note, without signatures. */
export function formatCheckpoint({ origin, size, root }: Checkpoint): string {
  return `${origin}\n${size}\n${toBase64(root)}\n`;
}

/**
 * Parses the text of a checkpoint, or throws `bad_checkpoint`. Extension lines, which other
 * software may add, are ignored.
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
