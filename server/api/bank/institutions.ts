import { inParallel } from '../../../bank/basics/in-parallel.ts';
import { BankError, Institution } from '../../../bank/index.ts';
import { ClientError, type EvenkeelClient, type Ledger } from '../../../client/index.ts';
import { EvenkeelError } from '../../core/error.ts';

/**
 * Each kept institution counts 1, and each of its closed days 1 more. Beyond this, those that were
 * used least recently are dropped, and read again when they are needed.
 */
const DAYS_KEPT = 32_768;
const LEDGERS_AT_ONCE = 32;

/** Keeps institutions between calls, because each remembers what its diary has fixed for good. */
export class Institutions {
  readonly client: EvenkeelClient;
  readonly #kept = new Map<number, { institution: Institution; days: number }>();
  readonly #daysMax: number;
  #days = 0;

  constructor(client: EvenkeelClient, daysMax = DAYS_KEPT) {
    this.#daysMax = daysMax;
    this.client = client;
  }

  /** Rejects with `institution_unknown`, which is not remembered. */
  async get(number: number): Promise<Institution> {
    const kept = this.#kept.get(number);
    if (kept !== undefined) return this.#keep(kept.institution);
    const ledger = (await this.client.ledgers()).find((one) => one.number === number);
    if (ledger !== undefined) return this.#keep(await Institution.load(this.client, ledger));
    throw new BankError(
      'institution_unknown',
      `ledger: there is no ledger ${number}; ListInstitutions gives those of the institutions`,
    );
  }

  /**
   * Describes the first `count` institutions among these ledgers. One whose control records can't
   * be read is only named, so that it can't hide the others.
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
          this.#kept.get(ledger.number)?.institution ??
          (await Institution.find(this.client, ledger, units));
        if (institution === null) return;
        rows[i] = await rowOf(this.#keep(institution), ledger);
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

  /** The days that a call reads are counted when its institution is next used. */
  #keep(institution: Institution): Institution {
    const { number } = institution.ledger;
    const days = 1 + institution.controlRecords.keptDays;
    this.#drop(number);
    for (const oldest of this.#kept.keys()) {
      if (this.#days + days <= this.#daysMax) break;
      this.#drop(oldest);
    }
    this.#kept.set(number, { institution, days });
    this.#days += days;
    return institution;
  }

  #drop(number: number): void {
    this.#days -= this.#kept.get(number)?.days ?? 0;
    this.#kept.delete(number);
  }
}
