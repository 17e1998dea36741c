import type { Database } from 'better-sqlite3';
import { DAY_NS } from '../../../proto/time.ts';
import { REGION_ACCOUNTS, type StateStore } from './state-store.ts';

/**
 * Progress of thinning, which deletes the account states of old balance snapshots to save space. A
 * row is one UTC day, whose first snapshot has the number `after`, and whose last `epoch`. Those in
 * between count as having no states as soon as the row exists. The ranges of accounts before number
 * `region` are done.
 */
export const THINNED_TABLE = `CREATE TABLE thinned (
    epoch INTEGER PRIMARY KEY,
    after INTEGER NOT NULL,
    accounts INTEGER NOT NULL,
    region INTEGER NOT NULL
  ) STRICT`;

/**
 * Number of UTC days, counting that of the newest balance snapshot, in which all snapshots keep
 * their account states. Older days keep only those of their first and last.
 */
const WHOLE_DAYS = 2n;

type Day = Readonly<Record<'epoch' | 'after' | 'accounts' | 'region', number>>;

/**
 * Does one step of thinning: each old day keeps the account states of only its first and last
 * balance snapshot, which is what exports of whole days need. Returns false if there is nothing to
 * do. The caller runs each step in a transaction.
 */
export function thin(database: Database, states: StateStore, baseEpoch: number): boolean {
  const newest = database.prepare('SELECT * FROM thinned ORDER BY epoch DESC LIMIT 1');
  const day = newest.get() as Day | undefined;
  if (day === undefined || day.region * REGION_ACCOUNTS >= day.accounts)
    return beginDay(database, Math.max(day?.epoch ?? 0, baseEpoch));
  const { epoch, after, accounts, region } = day;
  if (!states.thin(region, after, epoch, accounts))
    database.prepare('UPDATE thinned SET region = region + 1 WHERE epoch = ?').run(epoch);
  return true;
}

/**
 * Returns the number of the newest balance snapshot, at or before `epoch`, whose account states
 * have not been deleted to save space.
 */
export function keptUpTo(database: Database, epoch: number): number {
  const sql = 'SELECT after FROM thinned WHERE epoch > ? ORDER BY epoch LIMIT 1';
  return Math.min(epoch, (database.prepare(sql).pluck().get(epoch) as number | undefined) ?? epoch);
}

/**
 * Starts deleting the account states of the next day's intermediate balance snapshots, after the
 * snapshot number `done`. Returns false if that day is too recent. Age is measured from the newest
 * snapshot, so the server's clock does not matter.
 */
function beginDay(database: Database, done: number): boolean {
  const sealAt = (order: string): [epoch: bigint, timestamp: bigint] | undefined =>
    database
      .prepare(`SELECT epoch, timestamp FROM seal WHERE epoch > ? ORDER BY epoch ${order} LIMIT 1`)
      .raw()
      .safeIntegers()
      .get(done) as [bigint, bigint] | undefined;
  const first = sealAt('ASC');
  if (first === undefined) return false;
  const [after, day] = [first[0], first[1] / DAY_NS];
  if (sealAt('DESC')![1] / DAY_NS - day < WHOLE_DAYS) return false;
  const epoch = database
    .prepare('SELECT after FROM seal WHERE epoch > ? AND timestamp >= ? ORDER BY epoch LIMIT 1')
    .pluck()
    .get(after, (day + 1n) * DAY_NS);
  const add = 'INSERT INTO thinned SELECT epoch, ?, accounts, 0 FROM seal WHERE epoch = ?';
  database.prepare(add).run(after, epoch);
  database.prepare('DELETE FROM state_roots WHERE epoch > ? AND epoch < ?').run(after, epoch);
  return true;
}
