import { join } from 'node:path';
import { ArchivedError, type EvenkeelClient } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { startTimed } from '../command.ts';
import { type OnClusterOptions, SETTLE_MS_MAX } from '../on-cluster.ts';

export interface ArchiveFigures {
  readonly horizons: number;
  /** So many ordinary payments were made, and so many of them the servers have deleted. */
  readonly payments: number;
  readonly deleted: number;
}

/** Backs a cluster up after every so many days, and archives up to the cut before, as an operator would. */
export class Archiving {
  readonly #days: number;
  readonly #command: readonly string[];
  readonly #place: string;
  readonly #servers: string;
  readonly #signal: AbortSignal;
  /** These are the epochs of the cuts. */
  readonly #epochs: string[] = [];

  constructor(days: number, addresses: readonly string[], options: OnClusterOptions) {
    this.#days = days;
    // The last word makes the program a server.
    this.#command = options.command.slice(0, -1);
    this.#place = join(options.dataDir, 'backup');
    this.#servers = addresses.join();
    this.#signal = options.signal;
  }

  async afterDays(days: number): Promise<void> {
    if (days % this.#days !== 0) return;
    const before = this.#epochs.at(-1);
    this.#epochs.push(`${(await this.#run('backup', this.#place)).epoch}`);
    if (before === undefined) return;
    await this.#run('backup', this.#place, '--base', '--before', before);
    const archive = ['archive', '--before', before, '--backup', this.#place];
    const { confirmation } = await this.#run(...archive, '--dry-run');
    await this.#run(...archive, '--confirm', `${confirmation}`);
  }

  /** Waits until all servers have deleted what is archived, and counts the payments that are gone. */
  async finish(client: EvenkeelClient, payments: readonly bigint[]): Promise<ArchiveFigures> {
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
