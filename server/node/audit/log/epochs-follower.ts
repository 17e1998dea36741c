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
  readonly log: (level: 'warn' | 'error', text: string) => void;
}

/**
 * Keeps the log of epochs level with the seals of all units, and makes it anew from them if it is
 * damaged.
 */
export class EpochsFollower {
  readonly #options: EpochsFollowerOptions;
  #open: { readonly store: AuditStore; readonly log: EpochsLog } | null = null;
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

  /**
   * Takes in new seals of the units, whose stores begin with unit 1. Gives false if it must be
   * tried again, for example after a full disk.
   */
  follow(units: readonly AuditStore[]): boolean {
    const { storeFile, firstKey, log } = this.#options;
    try {
      this.#open ??= open(AuditStore.openToWrite(storeFile, firstKey));
      this.#open.log.follow(units);
      this.#error = '';
      return true;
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
}

function open(store: AuditStore): { readonly store: AuditStore; readonly log: EpochsLog } {
  try {
    return { store, log: new EpochsLog(store) };
  } catch (error) {
    store.close();
    throw error;
  }
}
