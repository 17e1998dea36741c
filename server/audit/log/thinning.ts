import type { Database } from 'better-sqlite3';
import { REGION_ACCOUNTS, type StateStore } from './state-store.ts';

/**
 * A row stands for one day (UTC), whose first seal is `after` and whose last is `epoch`. The seals
 * between them have no states from the moment that the row exists. The regions before `region` are
 * thinned.
 */
export const THINNED_TABLE = `CREATE TABLE thinned (
    epoch INTEGER PRIMARY KEY,
    after INTEGER NOT NULL,
    accounts INTEGER NOT NULL,
    region INTEGER NOT NULL
  ) STRICT`;

const DAY_NS = 86_400_000_000_000n;
/** All seals of the newest seal's day and of the day before keep their states. */
const WHOLE_DAYS = 2n;

type Day = Readonly<Record<'epoch' | 'after' | 'accounts' | 'region', number>>;

/**
 * Takes one step towards a store in which each old day has the states of its first and last seal
 * only, which are those that periods of whole days need. Gives false if there is nothing to do. The
 * caller makes each step a transaction.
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

/** Gives the newest epoch up to that of this seal whose states are stored. */
export function keptUpTo(database: Database, epoch: number): number {
  const sql = 'SELECT after FROM thinned WHERE epoch > ? ORDER BY epoch LIMIT 1';
  return Math.min(epoch, (database.prepare(sql).pluck().get(epoch) as number | undefined) ?? epoch);
}

/** Ages are measured from the newest seal, so that the server's clock does not matter. */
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
