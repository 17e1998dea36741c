// A server that a peer has found to be rolled back marks its data folder. Otherwise it could be
// restarted while that peer is down, and form a majority with one that doesn't know.

import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';
import { writeAtomicText } from './atomic-file.ts';
import { syncPath } from './sync-path.ts';

const REFUSED = 'refused';
/** The mark `refused`, renamed by `member readmit`. The next start consumes it. */
const READMITTED = 'readmitted';

/** Marks the folder of server `self` as refused by a peer, and returns the error to exit with. */
export function markRefused(folder: string, self: number, by: number): EvenkeelError {
  const error = refusedError(self, `server ${by}`);
  try {
    writeAtomicText(folder, REFUSED, `${error.message}\n`);
  } catch {
    // The disk may be full. The peer refuses this server at its next start too.
  }
  return error;
}

/** Throws `disk_replaced` if a peer has refused this folder, and no operator has readmitted it. */
export function assertNotRefused(folder: string, self: number): void {
  if (existsSync(join(folder, REFUSED))) throw refusedError(self, 'a peer');
}

/**
 * Makes the next start on this folder override what peers have seen of the server. Returns false if
 * no peer has refused the folder, and changes nothing then.
 */
export function readmit(folder: string): boolean {
  if (!existsSync(join(folder, REFUSED))) return isReadmitted(folder);
  renameSync(join(folder, REFUSED), join(folder, READMITTED));
  syncPath(folder);
  return true;
}

export function isReadmitted(folder: string): boolean {
  return existsSync(join(folder, READMITTED));
}

/** Removes the mark of `readmit`, once the server's history has recorded it. */
export function endReadmission(folder: string): void {
  rmSync(join(folder, READMITTED), { force: true });
}

function refusedError(self: number, peer: string): EvenkeelError {
  const text =
    `disk_replaced: ${peer} refuses this one: it has seen a later state of server ${self}. This data folder is a clone, or was restored ` +
    'from a snapshot or an older backup, so it may lack votes and acknowledged entries. If it is a clone, switch it off. ' +
    `If it was restored and most servers run, run 'evenkeel member replace ${self} --keep-data'. If it is the original, or most servers ` +
    `were restored, run 'evenkeel member readmit ${self}', which needs no other server`;
  return new EvenkeelError('disk_replaced', text);
}
