import type { BundlePart, BundleRequest } from '../../ledger/audit/bundle/request.ts';
import { parseCheckpoint } from '../../ledger/audit/checkpoint.ts';
import { parseNote } from '../../ledger/audit/note.ts';
import { exportBundle } from '../../server/audit/export/bundle.ts';
import { inChunks } from '../../server/audit/export/chunks.ts';
import { type OpenLogs, openLogs } from '../../server/audit/export/open-logs.ts';
import { newestEpoch } from '../../server/audit/export/period.ts';
import { openUntouched } from '../../server/books/file/untouched.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { PromotionReport } from '../promote/report.ts';

/**
 * An audit export (bundle) of the records that a forced failover lost, made from the old disks:
 * everything from the last checkpoint that survived to the old cluster's last signed snapshot.
 */
export class LostBundle {
  readonly fromEpoch: number;
  readonly toEpoch: number;
  readonly #logs: OpenLogs;
  readonly #since: readonly string[];

  /**
   * Opens the audit logs in the old data folders. `since` are earlier checkpoints, from which the
   * export also gets Merkle consistency proofs. Throws `no_seal` if no signed snapshot was lost,
   * and the errors of `openLogs` if a log is in none of the folders.
   */
  constructor(
    folders: readonly string[],
    report: PromotionReport,
    secretFile: string,
    since: readonly string[],
  ) {
    const { formerClusterId: clusterId, formerCheckpoint, units } = report;
    const places = folders.map((dataDir) => ({
      clusterId,
      units: units.length,
      dataDir,
      secretFile,
    }));
    this.#logs = openLogs(places, openUntouched);
    this.#since = formerCheckpoint === null ? since : [formerCheckpoint, ...since];
    this.fromEpoch =
      formerCheckpoint === null ? 0 : parseCheckpoint(parseNote(formerCheckpoint).text).size;
    this.toEpoch = newestEpoch(this.#logs);
    if (this.toEpoch > this.fromEpoch) return;
    this.close();
    const text = `no_seal: these folders have no signed epoch after ${this.fromEpoch}, and the successor has that epoch too. So no bundle can prove a lost record, and all checkpoints of epochs in these folders are still valid`;
    throw new EvenkeelError('no_seal', text);
  }

  /** Exports the bundle's files, in chunks. Throws the errors of `exportBundle`. */
  chunks(): Iterable<BundlePart> {
    const [from, to] = [{ epoch: this.fromEpoch }, { epoch: this.toEpoch }];
    const request: BundleRequest = { scope: { kind: 'all' }, from, to, since: this.#since };
    return inChunks(exportBundle(this.#logs, request));
  }

  close(): void {
    this.#logs.close();
  }
}
