import type { Database } from 'better-sqlite3';
import { REGION_ACCOUNTS, type StateStore } from './state-store.ts';

/**
 * A row stands for one day (UTC), whose last seal is `epoch`. The seals between `after` and `epoch`
 * have no states from the moment that the row exists. The regions before `region` are thinned.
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
 * Takes one step towards a store in which each old day has the states of its last seal only. Gives
 * false if there is nothing to do. The caller makes each step a transaction.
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

/** Gives the newest epoch up to that of this seal whose states are stored, where 0 is the beginning. */
export function keptUpTo(database: Database, epoch: number): number {
  const sql = 'SELECT after FROM thinned WHERE epoch > ? ORDER BY epoch LIMIT 1';
  return Math.min(epoch, (database.prepare(sql).pluck().get(epoch) as number | undefined) ?? epoch);
}

/** Ages are measured from the newest seal, so that the server's clock does not matter. */
function beginDay(database: Database, after: number): boolean {
  const timeOf = (order: string): bigint | undefined =>
    database
      .prepare(`SELECT timestamp FROM seal WHERE epoch > ? ORDER BY epoch ${order} LIMIT 1`)
      .pluck()
      .safeIntegers()
      .get(after) as bigint | undefined;
  const first = timeOf('ASC');
  if (first === undefined || timeOf('DESC')! / DAY_NS - first / DAY_NS < WHOLE_DAYS) return false;
  const epoch = database
    .prepare('SELECT after FROM seal WHERE epoch > ? AND timestamp >= ? ORDER BY epoch LIMIT 1')
    .pluck()
    .get(after, (first / DAY_NS + 1n) * DAY_NS);
  const add = 'INSERT INTO thinned SELECT epoch, ?, accounts, 0 FROM seal WHERE epoch = ?';
  database.prepare(add).run(after, epoch);
  database.prepare('DELETE FROM state_roots WHERE epoch > ? AND epoch < ?').run(after, epoch);
  return true;
}
