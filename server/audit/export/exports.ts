import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import type { BackupRequest } from '../../../ledger/backup/cut.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import { EvenkeelError } from '../../core/error.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import { cutSettingsOf } from './cut-settings.ts';
import { type ExportTask, ExportThread } from './export-thread.ts';
import { type ExportHostOptions, hostOf } from './host.ts';
import type { LogsLocation } from './open-logs.ts';
import type { UnitResults } from './unit-requests.ts';

export interface ExportsOptions extends ExportHostOptions {
  readonly place: LogsLocation;
  /**
   * Takes a new balance snapshot of all units (for 0), or waits for the one with this number.
   * Returns its number once signed checkpoints cover it.
   */
  readonly seal: (epoch: number) => Promise<number>;
  /**
   * Throws `not_keeper`, which redirects the caller, unless this server's cluster-wide audit log is
   * ready for exports.
   */
  readonly assertEpochs: () => void;
  /**
   * Returns the number of snapshots of all units (epochs) that this server's cluster-wide audit log
   * has recorded.
   */
  readonly epochs: () => number;
}

export type ExportChunks = Pick<ExportThread, 'next' | 'close'>;

/**
 * How long an idle export thread is kept for reuse, because another server's requests come in
 * sequence.
 */
const SPARE_MS = 5_000;

/**
 * Starts a running server's exports: records and proofs for auditors, backup increments, and
 * responses to other servers' exports. The caller must close each one.
 */
export class AuditExports {
  readonly #options: ExportsOptions;
  /**
   * Number of the newest cluster-wide snapshot that was taken for an export. Every replica that
   * serves an export must have reached it.
   */
  #sealed = 0;
  #fetching: { readonly epoch: number; readonly all: Promise<UnitResults['head'][]> } | null = null;
  /**
   * Cache of the size and root of each unit's audit log at the snapshot (epoch) last requested.
   * They never change, and one request to archive old transfers checks them several times.
   */
  #heads: { readonly epoch: number; readonly all: UnitResults['head'][] } | null = null;
  readonly #spares = new Map<ExportThread, NodeJS.Timeout>();

  constructor(options: ExportsOptions) {
    this.#options = options;
  }

  get #own(): Pick<ExportTask, 'place' | 'self'> {
    const { place, core, config } = this.#options;
    return { place: { ...place, ledgers: core.registry.topology?.ledgers }, self: config.server };
  }

  async seal(requested: number): Promise<number> {
    const epoch = await this.#options.seal(requested);
    this.#sealed = Math.max(this.#sealed, epoch);
    return epoch;
  }

  /**
   * Whether the cluster-wide snapshot with this number has been taken, according to a local unit or
   * the cluster-wide audit log. The units' audit logs may not have reached it yet.
   */
  hasTaken(epoch: number): boolean {
    const { core, epochs } = this.#options;
    return epoch > 0 && epoch <= Math.max(epochs(), ...core.units.map((one) => one.machine.epoch));
  }

  /**
   * Starts an export of records and proofs for an auditor. Throws `not_keeper`, which redirects the
   * caller, if this server's cluster-wide audit log is not ready.
   */
  export(request: BundleRequest): ExportChunks {
    this.#options.assertEpochs();
    const hasOlderReplicas = !this.#options.core.version.supports(
      RuleVersion.exportsFrontierAndOpening,
    );
    return this.#begin({ ...this.#own, request, sealed: this.#sealed, hasOlderReplicas });
  }

  /**
   * Takes a new snapshot of all units, and starts the export of the backup increment up to it.
   * Throws `backup_foreign` if the existing backup is another cluster's, `no_base` if it ends
   * before records that are already archived, and `unavailable` or `not_keeper` if no snapshot can
   * be signed here.
   */
  async backup({ clusterId, fromEpoch, withSettings }: BackupRequest): Promise<ExportChunks> {
    const { place, core, config, assertEpochs } = this.#options;
    // A backup location that has only a base (full) backup names no cluster. The backup job
    // compares the logs' roots instead.
    if (fromEpoch > 0 && clusterId !== '' && clusterId !== place.clusterId) {
      const isFormer = core.registry.formers.some((one) => one.clusterId === clusterId);
      const text = isFormer
        ? `backup_foreign: the backup is of cluster ${clusterId}, which this cluster, ${place.clusterId}, has replaced by a promotion; keep that backup as it is, and begin a new one in an empty place now`
        : `backup_foreign: the backup is of another cluster than this one, ${place.clusterId}; give each cluster a place of its own`;
      throw new EvenkeelError('backup_foreign', text);
    }
    const epoch = await this.seal(0);
    const { registry } = core;
    // This server must know every ledger in which anything was booked before the snapshot.
    if (!(await new Promise((resolve) => registry.confirmCurrent(resolve)))) {
      throw new EvenkeelError('unavailable', "this server does not reach the registry's leader");
    }
    assertEpochs();
    const { fourEyes, grants } = registry.access;
    const reserved = registry.access.reserved?.length ? registry.access.reserved : undefined;
    const revokedNames = registry.access.revokedNames?.length
      ? registry.access.revokedNames
      : undefined;
    const { ledgers } = registry.topology!;
    const horizon = registry.horizon ?? undefined;
    if (horizon !== undefined && fromEpoch < horizon.epoch) {
      const text = `no_base: the cluster has archived its records up to epoch ${horizon.epoch}, and this backup does not have them; start a new backup from that epoch's base, copied from the backup that has the base: evenkeel backup NEW --copy-base OLD --from ${horizon.epoch}`;
      throw new EvenkeelError('no_base', text);
    }
    const cut = {
      fromEpoch,
      epoch,
      registry: { ledgers, fourEyes, grants, reserved, revokedNames, horizon },
    };
    const settings = withSettings
      ? cutSettingsOf(config, registry.topology!, registry.access, Date.now())
      : undefined;
    return this.#begin({ ...this.#own, cut: { ...cut, settings } });
  }

  /**
   * Returns the size and root of each unit's audit log at the cluster-wide snapshot number `epoch`,
   * from unit 1 on. Throws `unavailable`, and `overloaded` while a request for another snapshot is
   * in progress.
   */
  async heads(epoch: number): Promise<UnitResults['head'][]> {
    if (this.#heads?.epoch === epoch) return this.#heads.all;
    this.#fetching ??= { epoch, all: this.#askHeads(epoch).finally(() => (this.#fetching = null)) };
    if (this.#fetching.epoch !== epoch) throw overloaded('this server is checking another horizon');
    return this.#fetching.all;
  }

  async #askHeads(epoch: number): Promise<UnitResults['head'][]> {
    const chunks = this.#begin({ ...this.#own, headsAt: epoch });
    try {
      // The heads fit into one chunk even with the maximum number of units.
      const all: UnitResults['head'][] = JSON.parse(
        Buffer.from((await chunks.next())!.bytes).toString(),
      );
      this.#heads = { epoch, all };
      return all;
    } finally {
      chunks.close();
    }
  }

  /**
   * Starts the response to another server's encoded request about `unit`. Throws `unavailable` if
   * there is no usable replica here.
   */
  answer(unit: number, request: Uint8Array): ExportChunks {
    const replica = this.#options.core.unit(unit);
    if (replica === undefined || !this.#options.repairs.isUsable(unit))
      throw new EvenkeelError('unavailable', `this server has no sound replica of unit ${unit}`);
    // The audit log is derived from SQLite, which may not have the newest balance snapshot yet.
    replica.writeBackNow();
    const thread = this.#takeSpare() ?? new ExportThread(hostOf(this.#options));
    thread.begin({ ...this.#own, unit, unitRequest: new Uint8Array(request) });
    const close = () => {
      if (thread.isBusy) return thread.close();
      thread.begin(null);
      const end = () => this.#spares.delete(thread) && thread.close();
      this.#spares.set(thread, setTimeout(end, SPARE_MS).unref());
    };
    return { next: () => thread.next(), close };
  }

  #takeSpare(): ExportThread | null {
    for (const [thread, timer] of this.#spares) {
      clearTimeout(timer);
      this.#spares.delete(thread);
      if (!thread.hasEnded) return thread;
    }
    return null;
  }

  #begin(task: ExportTask): ExportChunks {
    const host = hostOf(this.#options);
    const thread = new ExportThread(host, 'headsAt' in task);
    thread.begin(task);
    const close = () => {
      host.close();
      thread.close();
    };
    return { next: () => thread.next(), close };
  }
}
