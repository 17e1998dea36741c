import { once } from 'node:events';
import { create } from '@bufbuild/protobuf';
import { type ArchiveStatus, ArchiveStatusSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { DAY_MS } from '../../../proto/time.ts';
import { refusal as denial } from '../../api/access/refusals.ts';
import { callGateway } from '../../api/call-gateway.ts';
import type { ReadAll } from '../../api/services/read-all.ts';
import type { Audit } from '../../audit/audit.ts';
import type { Archiver } from '../../books/storage/archiver.ts';
import type { SqliteBooks } from '../../books/storage/sqlite-books.ts';
import { EvenkeelError } from '../../core/error.ts';
import { HORIZON_DAYS_MIN } from '../../core/limits.ts';
import type { ArchiveOperation } from '../../core/registry/access-change.ts';
import {
  BACKUP_FEED,
  type FeedProgress,
  feedOwners,
  feedPrefix,
  isBehind,
} from '../../core/registry/feeds.ts';
import {
  type ClusterHorizon,
  horizonOfUnit,
  timeText,
  tooNearRefusal,
  unitRefusal,
} from '../../core/registry/horizon.ts';
import { currentTimeMs } from '../../core/server/cluster-time.ts';
import type { Server } from '../../core/server/server.ts';
import type { LedgerUnit } from '../../core/unit/unit.ts';
import { assertBooksAllow } from './horizon-checks.ts';

/** Maximum lagging change feeds to name in an error message. */
const NAMED_FEEDS_MAX = 8;
/** Timeout for recording a backup's progress in the cluster registry. */
const REPORT_BACKUP_MS = 10_000;
/** Resolution with which the cluster registry records the time of the last backup. */
const BACKUP_TIME_RESOLUTION_MS = DAY_MS / 24;

/**
 * The server's part in archiving. It validates and stores a new archive horizon (the point up to
 * which transfers are deleted), records how far backups and change feeds have read, and reports the
 * progress of deletion.
 */
export class Archiving {
  readonly #core: Server;
  readonly #audit: Audit | null;
  readonly #archiver: Archiver;
  readonly #minimumDays: number;
  /** The time of the newest backup that was reported to this process, in ms since 1970. */
  #lastBackupMs = 0;

  constructor(core: Server, audit: Audit | null, archiver: Archiver, minimumDays: number) {
    this.#core = core;
    this.#audit = audit;
    this.#archiver = archiver;
    this.#minimumDays = minimumDays;
  }

  get status(): ArchiveStatus {
    const { epoch = 0, time = '0', baseHash = '' } = this.#core.registry.horizon ?? {};
    const { units, registry } = this.#core;
    const backup = registry.feeds.find(({ name }) => name === BACKUP_FEED);
    const booksOf = ({ books }: LedgerUnit): SqliteBooks => books as SqliteBooks;
    const isDeleting = (one: LedgerUnit): boolean =>
      booksOf(one).isArchiving || booksOf(one).horizonEpoch < epoch;
    return create(ArchiveStatusSchema, {
      hasAuditLog: this.#audit !== null,
      lastBackupMs: BigInt(Math.max(this.#lastBackupMs, backup?.atMs ?? 0)),
      minimumDays: this.#minimumDays,
      epoch,
      baseHash,
      timeMs: BigInt(time) / 1_000_000n,
      adoptedUnitIds: units
        .filter(({ machine }) => epoch > 0 && (machine.horizon?.epoch ?? 0) >= epoch)
        .map(({ unit }) => unit),
      deletingUnitIds: units.filter(isDeleting).map(({ unit }) => unit),
      problems: units.flatMap((one) => this.#archiver.problemOf(booksOf(one)) ?? []),
    });
  }

  /**
   * Validates a new archive horizon, and rejects with the reason if it is unsafe. Resolves to false
   * if the cluster already has this horizon, and otherwise to true.
   */
  async check(operation: ArchiveOperation, read: ReadAll): Promise<boolean> {
    const { horizon, ignoredFeeds } = operation;
    const { registry, changes, units } = this.#core;
    if (this.#audit === null)
      throw refused(
        'audit_off',
        'this server has no audit log, and so no backup; set audit.secretFile',
      );
    if (!(await new Promise((resolve) => registry.confirmCurrent(resolve))))
      throw refused('unavailable', "this server does not reach the registry's leader");
    if (units.some(({ group }) => group.isHalted))
      throw refused('unavailable', 'this server is repairing its books; ask another server');
    changes.checkHorizon(horizon);
    if (registry.horizon?.baseHash === horizon.baseHash && registry.horizon.epoch === horizon.epoch)
      return false;
    const timeMs = Number(BigInt(horizon.time) / 1_000_000n);
    // After a disaster promotion, a unit may have a horizon that the registry doesn't know.
    const [refusal] = [
      tooNearRefusal(timeMs, currentTimeMs(this.#core.time), this.#minimumDays),
      ...units.map(({ unit, machine }) =>
        unitRefusal(horizonOfUnit(horizon, unit), machine.horizon),
      ),
    ].filter((one) => one !== null);
    if (refusal !== undefined) throw refused(refusal.code, refusal.message);
    await assertSealed(this.#audit, horizon);
    assertBackedUp(registry.feeds, horizon);
    assertFeedsPassed(registry.feeds, horizon, ignoredFeeds);
    await assertBooksAllow(operation, registry.horizon, read);
    return true;
  }

  /**
   * Stores an archive horizon that has passed `check` in the cluster registry. `signal` cancels the
   * request.
   */
  store({ horizon }: ArchiveOperation, signal: AbortSignal): Promise<void> {
    return callGateway(signal, (done) => this.#core.changes.changeHorizon(horizon, done));
  }

  reportFeed(caller: string, feed: string, beforeMs: number, signal: AbortSignal): Promise<void> {
    const prefix = feedPrefix(caller);
    const name = `${prefix}${feed}`;
    const { grants, isInForce } = this.#core.registry.access;
    const owner = feedOwners(grants)(name);
    // Feed names are `caller/feed`. Unless a grant names this caller, another whose name is a
    // prefix of it could report for the same feed.
    if (isInForce && owner.length < prefix.length)
      throw denial(
        'permission_denied',
        `the name ${caller} has a slash, so its feeds need a grant to that name itself; a grant to a group is not enough`,
      );
    if (owner.length > prefix.length)
      throw denial('permission_denied', `'${name}' names a feed of another caller: rename yours`);
    const atMs = currentTimeMs(this.#core.time);
    return this.#report({ name, beforeMs: Math.min(beforeMs, atMs), atMs }, DAY_MS, signal);
  }

  /**
   * Records in the cluster registry that a backup has all records up to `timeMs`, which allows
   * archiving up to then. Rejects with `unavailable` on a timeout.
   */
  async reportBackup(timeMs: number): Promise<void> {
    const timeout = AbortSignal.timeout(REPORT_BACKUP_MS);
    // Dating the report by the backup's cut keeps a slow run from moving the recorded progress
    // back.
    const mark = { name: BACKUP_FEED, beforeMs: timeMs + 1, atMs: timeMs };
    this.#lastBackupMs = Math.max(this.#lastBackupMs, timeMs);
    await Promise.race([
      this.#report(mark, BACKUP_TIME_RESOLUTION_MS, timeout),
      once(timeout, 'abort'),
    ]);
    if (timeout.aborted) throw new EvenkeelError('unavailable', 'the registry does not answer');
  }

  /**
   * Records in the cluster's metadata how far a change feed or backup has read, so that archiving
   * deletes nothing unread. Progress is tracked in steps of `stepMsMax`, or shorter ones if
   * transfers may be archived before they are 35 days old.
   */
  #report(mark: FeedProgress, stepMsMax: number, signal: AbortSignal): Promise<void> {
    const stepMs = Math.round(Math.min((this.#minimumDays / HORIZON_DAYS_MIN) * DAY_MS, stepMsMax));
    return callGateway(signal, (done) => this.#core.changes.reportFeed({ mark, stepMs }, done));
  }
}

/**
 * Checks that a request to archive transfers was made from this cluster's own backup. The request
 * names a snapshot of all units (`epoch`). Its time, and each unit's Merkle root and last stored
 * transfer, must match the audit log at that snapshot. Throws `base_differs`.
 */
async function assertSealed(audit: Audit, { epoch, time, units }: ClusterHorizon): Promise<void> {
  const differs = (why: string): EvenkeelError =>
    refused('base_differs', `${why}; give this cluster's own backup`);
  if (!audit.exports.hasTaken(epoch))
    throw differs(`the base is of epoch ${epoch}, which this cluster has not sealed`);
  let lastMs = 0n;
  for (const [i, head] of (await audit.exports.heads(epoch)).entries()) {
    const { root, row } = units[i]!;
    if (Buffer.from(head.root, 'base64').toString('hex') !== root || head.row !== `${BigInt(row)}`)
      throw differs(
        `in unit ${i + 1} the base has different records from epoch ${epoch} of this cluster`,
      );
    const ms = BigInt(head.time) / 1_000_000n;
    if (ms > lastMs) lastMs = ms;
  }
  // A horizon's time is the last nanosecond of the millisecond in which the last unit sealed the
  // epoch.
  const sealed = (lastMs + 1n) * 1_000_000n - 1n;
  if (BigInt(time) !== sealed)
    throw differs(
      `epoch ${epoch} was sealed at ${timeText(sealed)}, and the base has another time`,
    );
}

/**
 * Throws `horizon_beyond_backup` unless a backup has reported all records up to the archive
 * horizon. Unlike a change feed, the backup must exist, and can't be ignored.
 */
function assertBackedUp(feeds: readonly FeedProgress[], horizon: ClusterHorizon): void {
  if (feeds.some((mark) => mark.name === BACKUP_FEED && !isBehind(mark, horizon))) return;
  const text = `the cluster knows of no backup with the records up to ${timeText(horizon.time)}; run 'evenkeel backup' first`;
  throw refused('horizon_beyond_backup', text);
}

/**
 * Throws `feed_behind` if a change feed has not read up to the archive horizon, unless it is in
 * `ignored`. There, `CALLER/*` matches all names that begin with `CALLER/`.
 */
function assertFeedsPassed(
  feeds: readonly FeedProgress[],
  horizon: ClusterHorizon,
  ignored: readonly string[],
): void {
  const prefixes = ignored.filter((one) => one.endsWith('/*')).map((one) => one.slice(0, -1));
  const behind = feeds
    .filter((mark) => isBehind(mark, horizon) && !ignored.includes(mark.name))
    .filter(({ name }) => !prefixes.some((prefix) => name.startsWith(prefix)));
  if (behind.length === 0) return;
  const lags = behind
    .slice(0, NAMED_FEEDS_MAX)
    .map(
      ({ name, beforeMs }) =>
        `feed '${name}' has stored events only up to ${new Date(beforeMs).toISOString()}`,
    );
  if (behind.length > lags.length) lags.push(`${behind.length - lags.length} more are behind`);
  const text = `${lags.join(', and ')}, and would never get the remaining events up to ${timeText(horizon.time)}; let the feed catch up, or give --ignore-feed with its name if it is gone for good`;
  throw refused('feed_behind', text);
}

function refused(code: string, text: string): EvenkeelError {
  return new EvenkeelError(code, `${code}: ${text}`);
}
