import type { BundleRequest } from '../../../../ledger/audit/bundle/request.ts';
import type { BackupRequest } from '../../../../ledger/backup/cut.ts';
import { EvenkeelError } from '../../../core/error.ts';
import type { Server } from '../../../core/server/server.ts';
import type { ServerConfig } from '../../config/config.ts';
import type { AuditCalls } from '../calls.ts';
import { cutSettingsOf } from './cut-settings.ts';
import { ExportThread } from './export-thread.ts';
import type { LogsPlace } from './open-logs.ts';

export interface ExportsOptions {
  readonly config: ServerConfig;
  readonly place: LogsPlace;
  readonly core: Pick<Server, 'units' | 'unit' | 'registry' | 'health'>;
  readonly calls: AuditCalls;
  /** Does what `Audit.seal` does. */
  readonly seal: (epoch: number) => Promise<number>;
  /** Throws `not_keeper` unless this server has the log of epochs. */
  readonly assertEpochs: () => void;
}

/** Begins the exports of a running server. Whoever asks for one must close it. */
export class Exports {
  readonly #options: ExportsOptions;

  constructor(options: ExportsOptions) {
    this.#options = options;
  }

  seal(epoch: number): Promise<number> {
    return this.#options.seal(epoch);
  }

  /** Tells whether the units have sealed this epoch, which the logs may not have reached yet. */
  hasTaken(epoch: number): boolean {
    return epoch > 0 && this.#options.core.units.some(({ machine }) => machine.epoch >= epoch);
  }

  /** Throws `not_keeper`. */
  export(request: BundleRequest): ExportThread {
    this.#options.assertEpochs();
    return new ExportThread({ place: this.#options.place, request });
  }

  /** Seals a new epoch, and exports its cut. Throws `backup_foreign`, and what `seal` does. */
  async backup({ clusterId, fromEpoch, withSettings }: BackupRequest): Promise<ExportThread> {
    const { place, core, config, assertEpochs } = this.#options;
    if (fromEpoch > 0 && clusterId !== place.clusterId) {
      const isFormer = core.registry.formers.some((one) => one.clusterId === clusterId);
      const text = isFormer
        ? `backup_foreign: the backup is of cluster ${clusterId}, which this one, ${place.clusterId}, has succeeded by a promotion; keep that backup as it is, and begin a new one in an empty place now`
        : `backup_foreign: the backup is of another cluster than this one, ${place.clusterId}; give each cluster a place of its own`;
      throw new EvenkeelError('backup_foreign', text);
    }
    const epoch = await this.seal(0);
    const { registry, units } = core;
    // This replica must know every ledger in which anything was booked before the seal.
    if (!(await new Promise((resolve) => registry.confirmCurrent(resolve)))) {
      throw new EvenkeelError('unavailable', "this server does not reach the registry's leader");
    }
    assertEpochs();
    const { fourEyes, grants } = registry.access;
    const crossings = units.map(({ machine }) => machine.sealedCrossings);
    const { ledgers } = registry.topology!;
    const cut = { fromEpoch, epoch, crossings, registry: { ledgers, fourEyes, grants } };
    const settings = withSettings
      ? cutSettingsOf(config, registry.topology!, registry.access, Date.now())
      : undefined;
    return new ExportThread({ place, cut: { ...cut, settings } });
  }
}
