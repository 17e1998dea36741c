import { epochEntry, epochOf, headsIn } from '../../../ledger/audit/epochs.ts';
import type { TreeHead } from '../../../ledger/audit/tree.ts';
import { closedOnError } from '../../books/file/closing.ts';
import { epochsPhases } from './check.ts';
import { StoreChecker, type StoreCheckerOptions } from './checker.ts';
import { assertIntact, type CorruptionReport, isStoreCorrupt } from './corruption.ts';
import { agreedHeads, ownHeads, sealsOf, type UnitStores } from './epochs-heads.ts';
import { EpochsLog } from './epochs-log.ts';
import type { LogProgress } from './progress.ts';
import { AuditStore, EPOCHS_LOG, removeStore } from './store.ts';

export interface EpochsTailerOptions extends StoreCheckerOptions {
  /** Called when the audit log's file was found corrupt, and is being rebuilt. */
  readonly found: (finding: CorruptionReport) => void;
  readonly zone: string;
  readonly log: (level: 'warn' | 'error', text: string) => void;
}

/**
 * Entries of the cluster-wide audit log as reported by another server. Each lists the size and root
 * of every unit's log at one snapshot, with the size 0 where that server doesn't know them.
 */
export interface HeardEntries {
  readonly server: number;
  readonly zone: string;
  readonly entries: readonly Uint8Array[];
}

/**
 * Approximate number of Merkle roots of units' audit logs that are computed in one step of
 * background work. Each may take a millisecond.
 */
const HEADS_A_STEP = 128;
/**
 * Approximate number of audit log heads (a unit's size and root at a snapshot) requested from
 * another server at once. It applies separately to new snapshots, and to old ones that are
 * backfilled.
 */
const HEADS_REQUESTED = 4_096;

/**
 * Appends an entry to the cluster-wide audit log whenever all units have recorded a balance
 * snapshot (epoch), and rebuilds the log if it is corrupt. An entry lists the size and root of
 * every unit's log.
 * A server with all units uses only its own logs, so that it never signs what its databases don't
 * have. Any other server accepts a unit's size and root once servers in 2 zones agree on them. A
 * stored entry counts as its server's vote, because that server either hosts the unit or has heard
 * from 2 zones.
 */
export class EpochsTailer {
  readonly checker: StoreChecker;
  readonly #options: EpochsTailerOptions;
  #open: { readonly store: AuditStore; readonly log: EpochsLog } | null = null;
  /**
   * By server id: its zone, and the cluster-wide audit log's entries in its last response, by
   * snapshot number.
   */
  readonly #heard = new Map<number, { zone: string; entries: Map<number, Uint8Array> }>();
  #error = '';

  constructor(options: EpochsTailerOptions) {
    this.#options = options;
    this.checker = new StoreChecker(options);
  }

  /** The open log and its store. Null before it is opened, and while it can't be opened. */
  get open(): { readonly store: AuditStore; readonly log: EpochsLog } | null {
    return this.#open;
  }

  get progress(): Omit<LogProgress, 'differs'> {
    const size = this.#open?.log.size ?? 0;
    return {
      log: EPOCHS_LOG,
      size,
      sealedSize: size,
      checkpointSize: this.#open?.store.checkpointSize ?? 0,
      behind: 0,
      lagMs: 0,
      hasCaughtUp: true,
      checkedMs: this.checker.checkedMs,
      error: this.#error,
    };
  }

  /**
   * Returns the numbers of the cluster-wide audit log's entries to request from other servers: the
   * next ones if `isBehind`, and old ones that are not stored. Returns none if all units are local.
   */
  missing(units: UnitStores, isBehind: boolean): number[] {
    if (this.#open === null || !units.includes(null)) return [];
    const { size, first } = this.#open.log;
    const length = Math.ceil(HEADS_REQUESTED / units.length);
    const next = Array.from({ length: isBehind ? length : 0 }, (_, i) => size + 1 + i);
    const old = Array.from({ length: Math.min(length, first - 1) }, (_, i) => first - 1 - i);
    return [...next, ...old];
  }

  /**
   * Returns the cluster-wide audit log's entries for these snapshot numbers, for another server.
   * They are stored, or computed from the local units with the size 0 for all other units. The work
   * is bounded, so later entries may be omitted.
   */
  known(epochs: readonly number[], units: UnitStores): Uint8Array[] {
    const newest = Math.max(
      ...units.map((store) => store?.guarded(() => store.newestSeal())?.epoch ?? 0),
    );
    let left = stepOf(units);
    return epochs.slice(0, 2 * Math.ceil(HEADS_REQUESTED / units.length)).flatMap((epoch) => {
      const own = this.#open?.store;
      const stored = own?.guarded(() => own.provedEntry(epoch)) ?? null;
      if (stored !== null || epoch > newest || left === 0) return stored ?? [];
      left -= 1;
      return epochEntry(epoch, ownHeads(epoch, units));
    });
  }

  hear({ server, zone, entries }: HeardEntries): void {
    if (entries.length === 0) return;
    this.#heard.set(server, { zone, entries: new Map(entries.map((one) => [epochOf(one), one])) });
  }

  /**
   * Appends the entries for any new cluster-wide snapshots, then backfills entries that an older
   * release did not store. Returns true if there may be more to do. After an error, such as a full
   * disk, it must be called again.
   */
  follow(units: UnitStores): boolean {
    const { storeFile, firstKey } = this.#options;
    try {
      this.#open ??= open(AuditStore.openToWrite(storeFile, firstKey));
      const { corruption } = this.#open.store;
      assertIntact(corruption === null, corruption!);
      const epochs = this.#open.log;
      const add = (epoch: number): boolean => {
        const heads = epoch > 0 ? this.#headsOf(epoch, units) : null;
        return heads !== null && epochs.add(epoch, epochEntry(epoch, heads));
      };
      let left = stepOf(units);
      while (left > 0 && (add(epochs.size + 1) || add(epochs.first - 1))) left -= 1;
      this.#error = '';
      return left === 0;
    } catch (error) {
      this.#failed(error as Error);
      return false;
    }
  }

  /** Runs one step of the store's background check for corruption. Returns false if none is due. */
  check(): boolean {
    if (this.#open === null) return false;
    try {
      return this.checker.step((store) =>
        epochsPhases(store, this.progress, this.#open!.log.first),
      );
    } catch (error) {
      this.#failed(error as Error);
      return true;
    }
  }

  #failed(error: Error): void {
    const { storeFile, log, found } = this.#options;
    const { message } = error;
    this.close();
    if (isStoreCorrupt(error)) {
      log('warn', `the stored log of epochs is corrupt, and is being rebuilt: ${message}`);
      removeStore(storeFile);
      this.checker.rewind();
      found({ log: EPOCHS_LOG, what: 'store', message });
    } else if (this.#error === '') log('error', `the log of epochs is stalled: ${message}`);
    this.#error = message;
  }

  close(): void {
    this.checker.close();
    this.#open?.store.close();
    this.#open = null;
  }

  #headsOf(epoch: number, units: UnitStores): TreeHead[] | null {
    if (!units.includes(null))
      return sealsOf(epoch, units).includes(null) ? null : ownHeads(epoch, units);
    const votes = [...this.#heard.values()].flatMap(({ zone, entries }) => {
      const heads = entries.has(epoch) ? headsIn(entries.get(epoch)!) : [];
      return heads.length === units.length ? { zone, heads } : [];
    });
    if (votes.length === 0) return null;
    const own = { zone: this.#options.zone, heads: ownHeads(epoch, units) };
    return agreedHeads([own, ...votes]);
  }
}

/**
 * Returns how many entries of the cluster-wide audit log to compute in one step, which is fewer the
 * more units are local.
 */
function stepOf(units: UnitStores): number {
  return Math.ceil(HEADS_A_STEP / Math.max(1, units.filter(Boolean).length));
}

function open(store: AuditStore): { readonly store: AuditStore; readonly log: EpochsLog } {
  return closedOnError(store, () => {
    const log = new EpochsLog(store);
    assertIntact(store.tiles.storesAllLeaves && Number.isInteger(log.size), 'it lacks leaves');
    store.assertLeadsTo(store.newestCheckpoint());
    for (let epoch = store.checkpointSize + 1; epoch <= log.size; epoch += 1)
      store.provedEntry(epoch);
    return { store, log };
  });
}
