// A server that is found to be rolled back, or to have diverged, marks its data folder. Otherwise
// it could be restarted while the peer that knows is down, and join one that doesn't.

import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';
import { writeAtomicText } from './atomic-file.ts';
import { syncPath } from './sync-path.ts';

const REFUSED = 'refused';
/** The mark of a quarantine. It holds the number of a unit that has diverged. */
const DIVERGED = 'diverged';
/** One of the other marks, renamed by `member readmit`. The next start consumes it. */
const READMITTED = 'readmitted';

/** Marks the folder of server `self` as refused by a peer, and returns the error to exit with. */
export function markRefused(folder: string, self: number, by: number): EvenkeelError {
  const error = refusedError(self, `server ${by}`);
  writeMark(folder, REFUSED, error.message);
  return error;
}

export function markQuarantined(folder: string, unit: number): void {
  writeMark(folder, DIVERGED, `${unit}`);
}

/** Returns the unit that `markQuarantined` has named, or null if the folder has no such mark. */
export function quarantinedUnitOf(folder: string): number | null {
  const path = join(folder, DIVERGED);
  return existsSync(path) ? Number.parseInt(readFileSync(path, 'utf8'), 10) || 0 : null;
}

/** Throws `disk_replaced` if a peer has refused this folder, and no operator has readmitted it. */
export function assertNotRefused(folder: string, self: number): void {
  if (existsSync(join(folder, REFUSED))) throw refusedError(self, 'a peer');
}

/**
 * Makes the next start on this folder override what peers have seen of the server, and ends a
 * quarantine. Returns false if the folder has no mark, and changes nothing then.
 */
export function readmit(folder: string): boolean {
  for (const mark of [REFUSED, DIVERGED].filter((name) => existsSync(join(folder, name)))) {
    renameSync(join(folder, mark), join(folder, READMITTED));
    syncPath(folder);
  }
  return isReadmitted(folder);
}

export function isReadmitted(folder: string): boolean {
  return existsSync(join(folder, READMITTED));
}

/** Removes the mark of `readmit`, once the server's history has recorded it. */
export function endReadmission(folder: string): void {
  rmSync(join(folder, READMITTED), { force: true });
}

function writeMark(folder: string, name: string, text: string): void {
  try {
    writeAtomicText(folder, name, `${text}\n`);
  } catch {
    // The disk may be full. The same peer gives the same verdict at the next start.
  }
}

function refusedError(self: number, peer: string): EvenkeelError {
  const text =
    `disk_replaced: ${peer} refuses this one: it has seen a later state of server ${self}. This data folder is a clone, or was restored ` +
    'from a snapshot or an older backup, so it may lack votes and acknowledged entries. If it is a clone, switch it off. ' +
    `If it was restored and most servers run, run 'evenkeel member replace ${self} --keep-data'. If it is the original, or most servers ` +
    `were restored, run 'evenkeel member readmit ${self}', which needs no other server`;
  return new EvenkeelError('disk_replaced', text);
}
