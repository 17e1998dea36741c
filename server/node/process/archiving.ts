import { create } from '@bufbuild/protobuf';
import { headsIn } from '../../../ledger/audit/epochs.ts';
import { type ArchiveStatus, ArchiveStatusSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { RequestHandle } from '../../core/gateway/api.ts';
import { HORIZON_DAYS_MIN } from '../../core/limits.ts';
import type { ArchiveOperation } from '../../core/registry/access-change.ts';
import { isBehind } from '../../core/registry/feeds.ts';
import {
  type ClusterHorizon,
  horizonOfUnit,
  timeText,
  tooNearRefusal,
  unitRefusal,
} from '../../core/registry/horizon.ts';
import type { Server } from '../../core/server/server.ts';
import type { LedgerUnit } from '../../core/unit/unit.ts';
import type { Audit } from '../audit/audit.ts';
import type { Archiver } from '../books/storage/archiver.ts';
import type { SqliteBooks } from '../books/storage/sqlite-books.ts';

const DAY_MS = 86_400_000;

type Done = (error: EvenkeelError | null) => void;

/** Checks all that a server can know about a new horizon, and tells how far deleting has come. */
export class Archiving {
  readonly #core: Server;
  readonly #audit: Audit | null;
  readonly #archiver: Archiver;
  readonly #minimumDays: number;

  constructor(core: Server, audit: Audit | null, archiver: Archiver, minimumDays: number) {
    this.#core = core;
    this.#audit = audit;
    this.#archiver = archiver;
    this.#minimumDays = minimumDays;
  }

  get status(): ArchiveStatus {
    const { epoch = 0, time = '0', baseHash = '' } = this.#core.registry.horizon ?? {};
    const { units } = this.#core;
    const booksOf = ({ books }: LedgerUnit): SqliteBooks => books as SqliteBooks;
    const isDeleting = (one: LedgerUnit): boolean =>
      booksOf(one).isArchiving || booksOf(one).horizonEpoch < epoch;
    return create(ArchiveStatusSchema, {
      hasAuditLog: this.#audit !== null,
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

  /** Rejects with the reason to refuse it. Gives false if the cluster has this horizon already. */
  async check({ horizon, ignoredFeeds }: ArchiveOperation): Promise<boolean> {
    const { registry, changes, units } = this.#core;
    if (this.#audit === null)
      throw refused(
        'audit_off',
        'this server has no audit log, and so no backup; set audit.secretFile',
      );
    if (!(await new Promise((resolve) => registry.confirmCurrent(resolve))))
      throw refused('unavailable', "this server does not reach the registry's leader");
    changes.checkHorizon(horizon);
    if (registry.horizon?.baseHash === horizon.baseHash && registry.horizon.epoch === horizon.epoch)
      return false;
    const timeMs = Number(BigInt(horizon.time) / 1_000_000n);
    // After a promotion a unit may have a horizon that the registry has not heard of.
    const [refusal] = [
      tooNearRefusal(timeMs, Date.now(), this.#minimumDays),
      ...units.map(({ unit, machine }) =>
        unitRefusal(horizonOfUnit(horizon, unit), machine.horizon),
      ),
    ].filter((one) => one !== null);
    if (refusal !== undefined) throw refused(refusal.code, refusal.message);
    await assertSealed(this.#audit, horizon);
    const behind = registry.feeds.filter(
      (mark) => isBehind(mark, horizon) && !ignoredFeeds.includes(mark.name),
    );
    if (behind.length === 0) return true;
    const lags = behind.map(
      ({ name, beforeMs }) =>
        `feed '${name}' has stored events only up to ${new Date(beforeMs).toISOString()}`,
    );
    const text = `${lags.join(', and ')}, and would never get those up to ${timeText(horizon.time)}; let it catch up, or give --ignore-feed with its name if it is gone for good`;
    throw refused('feed_behind', text);
  }

  /** Checks the horizon, and stores it in the registry. */
  async carryOut(operation: ArchiveOperation, left: AbortSignal): Promise<void> {
    await this.check(operation);
    await asked((done) => this.#core.changes.changeHorizon(operation.horizon, done), left);
  }

  /** The registry knows a feed's place to within a day, which is a 35th of the nearest horizon. */
  reportFeed(name: string, beforeMs: number, left: AbortSignal): Promise<void> {
    const atMs = Date.now();
    const mark = { name, beforeMs: Math.min(beforeMs, atMs), atMs };
    const stepMs = Math.round(Math.min(this.#minimumDays / HORIZON_DAYS_MIN, 1) * DAY_MS);
    return asked((done) => this.#core.changes.reportFeed({ mark, stepMs }, done), left);
  }
}

async function assertSealed(audit: Audit, { epoch, units }: ClusterHorizon): Promise<void> {
  const differs = (why: string): EvenkeelError =>
    refused('base_differs', `${why}; give this cluster's own backup`);
  if (!audit.exports.hasTaken(epoch))
    throw differs(`the base is of epoch ${epoch}, which this cluster has not sealed`);
  const [entry] = (await audit.thread.ask('knownHeads', [epoch])).entries;
  const heads = entry === undefined ? [] : headsIn(entry);
  if (heads.length === 0 || heads.some(({ size }) => size === 0))
    throw refused('unavailable', `this server's log of epochs lacks epoch ${epoch} so far`);
  const at = heads.findIndex(({ root }, i) => Buffer.from(root).toString('hex') !== units[i]!.root);
  if (at >= 0)
    throw differs(
      `in unit ${at + 1} the base has other records than epoch ${epoch} of this cluster`,
    );
}

function asked(ask: (done: Done) => RequestHandle, left: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    left.throwIfAborted();
    const handle = ask((error) => (error === null ? resolve() : reject(error)));
    left.addEventListener('abort', () => handle.cancel());
  });
}

function refused(code: string, text: string): EvenkeelError {
  return new EvenkeelError(code, `${code}: ${text}`);
}
