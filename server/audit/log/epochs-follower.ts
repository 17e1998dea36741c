import { epochEntry, epochOf, headsIn } from '../../../ledger/audit/epochs.ts';
import type { TreeHead } from '../../../ledger/audit/tree.ts';
import { agreedHeads, ownHeads, sealsOf, type UnitStores } from './epochs-heads.ts';
import { EpochsLog } from './epochs-log.ts';
import { isDamage } from './follower.ts';
import type { LogProgress } from './progress.ts';
import { AuditStore, EPOCHS_LOG, removeStore } from './store.ts';

export interface EpochsFollowerOptions {
  readonly storeFile: string;
  /**
   * The first verifier key of the log, with which `AuditStore` tells its own file from one of
   * another secret.
   */
  readonly firstKey: string;
  readonly zone: string;
  readonly log: (level: 'warn' | 'error', text: string) => void;
}

/** Another server's entries, in which a head that it doesn't know has the size 0. */
export interface HeardEntries {
  readonly server: number;
  readonly zone: string;
  readonly entries: readonly Uint8Array[];
}

/** One step computes about this many heads, each of which may take a millisecond. */
const HEADS_A_STEP = 128;
/** A server asks for so many heads at once, of new epochs and of old ones. */
const HEADS_ASKED = 4_096;

/**
 * Keeps the log of epochs level with the seals of all units, and makes it anew if it is damaged.
 *
 * A server that holds all units goes by its own logs, so that it never signs what its books lack.
 * Any other takes a unit's head once servers in two zones agree on it. A stored entry counts as its
 * server's word, for that server either holds the unit or has heard two zones.
 */
export class EpochsFollower {
  readonly #options: EpochsFollowerOptions;
  #open: { readonly store: AuditStore; readonly log: EpochsLog } | null = null;
  /** Maps each server to its last answer, whose entries are mapped by their epochs. */
  readonly #heard = new Map<number, { zone: string; entries: Map<number, Uint8Array> }>();
  #error = '';

  constructor(options: EpochsFollowerOptions) {
    this.#options = options;
  }

  /** The log is null until it is open, and while it can't be opened. */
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
      wasLevel: true,
      error: this.#error,
    };
  }

  /** Gives the epochs to ask others for: the next ones if `isBehind`, and those without an entry. */
  lacking(units: UnitStores, isBehind: boolean): number[] {
    if (this.#open === null || !units.includes(null)) return [];
    const { size, first } = this.#open.log;
    const length = Math.ceil(HEADS_ASKED / units.length);
    const next = Array.from({ length: isBehind ? length : 0 }, (_, i) => size + 1 + i);
    const old = Array.from({ length: Math.min(length, first - 1) }, (_, i) => first - 1 - i);
    return [...next, ...old];
  }

  /** Gives what this server knows of these epochs, or of the first ones if that takes long. */
  known(epochs: readonly number[], units: UnitStores): Uint8Array[] {
    const newest = Math.max(...units.map((store) => store?.newestSeal()?.epoch ?? 0));
    let left = stepOf(units);
    return epochs.slice(0, 2 * Math.ceil(HEADS_ASKED / units.length)).flatMap((epoch) => {
      const stored = this.#open?.store.entries.of(epoch) ?? null;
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
   * Adds the next epochs, and then entries that an older release has not stored. Gives true if there
   * may be more. After an error, such as a full disk, it must be called again.
   */
  follow(units: UnitStores): boolean {
    const { storeFile, firstKey, log } = this.#options;
    try {
      this.#open ??= open(AuditStore.openToWrite(storeFile, firstKey));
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
      this.close();
      const { message } = error as Error;
      if (isDamage(error as Error)) {
        log('warn', `the stored log of epochs is damaged, and is being rebuilt: ${message}`);
        removeStore(storeFile);
      } else if (this.#error === '') log('error', `the log of epochs is stalled: ${message}`);
      this.#error = message;
      return false;
    }
  }

  close(): void {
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

/** Counts the epochs of one step. */
function stepOf(units: UnitStores): number {
  return Math.ceil(HEADS_A_STEP / Math.max(1, units.filter(Boolean).length));
}

function open(store: AuditStore): { readonly store: AuditStore; readonly log: EpochsLog } {
  try {
    return { store, log: new EpochsLog(store) };
  } catch (error) {
    store.close();
    throw error;
  }
}
