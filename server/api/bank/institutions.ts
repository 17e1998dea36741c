import { inParallel } from '../../../bank/basics/in-parallel.ts';
import { BankError, Institution } from '../../../bank/index.ts';
import { ClientError, type EvenkeelClient, type Ledger } from '../../../client/index.ts';
import { EvenkeelError } from '../../core/error.ts';

/**
 * Capacity of the institution cache. Each institution counts 1, plus 1 for each closed day that it
 * has in memory. The least recently used are evicted.
 */
const CACHE_DAYS_MAX = 32_768;
const LEDGERS_AT_ONCE = 32;

/**
 * An LRU cache of institutions across calls. Each holds its settings and closed days, which saves
 * reading them again.
 */
export class Institutions {
  readonly client: EvenkeelClient;
  readonly #cache = new Map<number, { institution: Institution; days: number }>();
  readonly #daysMax: number;
  #days = 0;

  constructor(client: EvenkeelClient, daysMax = CACHE_DAYS_MAX) {
    this.#daysMax = daysMax;
    this.client = client;
  }

  /**
   * Returns the institution of a ledger. Rejects with `institution_unknown`, which is not cached.
   */
  async get(number: number): Promise<Institution> {
    const cached = this.#cache.get(number);
    if (cached !== undefined) return this.#touch(cached.institution);
    const ledger = (await this.client.ledgers()).find((one) => one.number === number);
    if (ledger !== undefined) return this.#touch(await Institution.load(this.client, ledger));
    throw new BankError(
      'institution_unknown',
      `ledger: there is no ledger ${number}; ListInstitutions returns the institutions' ledgers`,
    );
  }

  /**
   * Maps the first `count` institutions among these ledgers with `rowOf`. A ledger whose control
   * records can't be read is listed in `unreadable`, so that it doesn't fail the whole listing.
   */
  async describe<Row>(
    ledgers: readonly Ledger[],
    count: number,
    rowOf: (institution: Institution, ledger: Ledger) => Promise<Row>,
  ): Promise<{ readonly rows: Row[]; readonly unreadable: number[] }> {
    const { units } = await this.client.topology();
    const rows: (Row | undefined)[] = [];
    const unreadable: number[] = [];
    let found = 0;
    await inParallel([...ledgers.entries()], LEDGERS_AT_ONCE, async ([i, ledger]) => {
      if (found >= count) return;
      try {
        const institution =
          this.#cache.get(ledger.number)?.institution ??
          (await Institution.find(this.client, ledger, units));
        if (institution === null) return;
        rows[i] = await rowOf(this.#touch(institution), ledger);
        found += 1;
      } catch (error) {
        const isOfCall = error instanceof ClientError && error.code !== 'archived';
        if (isOfCall || error instanceof EvenkeelError) throw error;
        unreadable.push(ledger.number);
      }
    });
    unreadable.sort((a, b) => a - b);
    return { rows: rows.filter((row) => row !== undefined).slice(0, count), unreadable };
  }

  /**
   * Caches an institution as the most recently used, and evicts others to fit. Closed days that a
   * call reads later are counted at the institution's next use.
   */
  #touch(institution: Institution): Institution {
    const { number } = institution.ledger;
    const days = 1 + institution.controlRecords.keptDays;
    this.#drop(number);
    for (const oldest of this.#cache.keys()) {
      if (this.#days + days <= this.#daysMax) break;
      this.#drop(oldest);
    }
    this.#cache.set(number, { institution, days });
    this.#days += days;
    return institution;
  }

  #drop(number: number): void {
    this.#days -= this.#cache.get(number)?.days ?? 0;
    this.#cache.delete(number);
  }
}
