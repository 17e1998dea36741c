import { join } from 'node:path';
import { ArchivedError, type EvenkeelClient } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { startTimed } from '../command.ts';
import { type OnClusterOptions, SETTLE_MS_MAX } from '../on-cluster.ts';

export interface ArchiveStats {
  /** Number of times that the archive horizon was set or advanced. */
  readonly horizons: number;
  /** Number of ordinary payments that were made. */
  readonly payments: number;
  /** Number of ordinary payments that the servers have deleted as archived. */
  readonly deleted: number;
}

/**
 * Plays the operator in the bank demo: takes a backup every `days` business days, and archives
 * everything up to the previous backup.
 */
export class Archiving {
  readonly #days: number;
  readonly #command: readonly string[];
  readonly #backupDir: string;
  readonly #servers: string;
  readonly #signal: AbortSignal;
  /** Epoch numbers of the backups taken so far, oldest first. */
  readonly #epochs: string[] = [];

  constructor(days: number, addresses: readonly string[], options: OnClusterOptions) {
    this.#days = days;
    // Drop the last argument, `server`, to get the `evenkeel` command itself.
    this.#command = options.command.slice(0, -1);
    this.#backupDir = join(options.dataDir, 'backup');
    this.#servers = addresses.join();
    this.#signal = options.signal;
  }

  async afterDays(days: number): Promise<void> {
    if (days % this.#days !== 0) return;
    const before = this.#epochs.at(-1);
    this.#epochs.push(`${(await this.#run('backup', this.#backupDir)).epoch}`);
    if (before === undefined) return;
    await this.#run('backup', this.#backupDir, '--base', '--before', before);
    const archive = ['archive', '--before', before, '--backup', this.#backupDir];
    const { confirmation } = await this.#run(...archive, '--dry-run');
    await this.#run(...archive, '--confirm', `${confirmation}`);
  }

  /**
   * Waits until the archived rows are deleted, and counts how many of `payments` (transfer ids) are
   * gone.
   */
  async finish(client: EvenkeelClient, payments: readonly bigint[]): Promise<ArchiveStats> {
    await until('the end of deleting', SETTLE_MS_MAX, async () => {
      const { archive, units } = await client.topology();
      const isAdopted = archive?.adoptedUnitIds.length === units.length;
      return isAdopted && archive.deletingUnitIds.length === 0;
    });
    let deleted = 0;
    for (const payment of payments) {
      await client.lookupTransfers([payment]).catch((error: unknown) => {
        if (!(error instanceof ArchivedError)) throw error;
        deleted += 1;
      });
    }
    return { horizons: this.#epochs.length - 1, payments: payments.length, deleted };
  }

  async #run(...words: string[]): Promise<{ epoch?: number; confirmation?: string }> {
    const command = [...this.#command, ...words, '--json', '--servers', this.#servers];
    const { stdout } = await startTimed(command, this.#signal).ended;
    return JSON.parse(stdout);
  }
}
