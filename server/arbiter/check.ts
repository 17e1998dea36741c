import type { ArbiterView } from '../core/arbiter/arbiter.ts';
import { type ArbiterRecord, ArbiterRecords } from '../core/arbiter/records.ts';
import type { LogLine } from '../core/log-line.ts';
import type { ArbiterSetting } from '../core/topology.ts';
import { UNCONDITIONAL } from './fitness.ts';
import { type ArbiterStore, bucketOf } from './objects.ts';

export const CHECK_MS = 30_000;
export const RECHECK_MS = 5_000;

/**
 * Periodic health check of the arbiter (the bucket that decides which of two cities may go on
 * alone). While both cities are up, the protocol only polls for the next record, which is absent.
 * That also succeeds in a bucket that refuses writes or was emptied, so each server tests for these
 * faults here. The result is only reported: a server that needs a record tries to create it
 * regardless.
 */
export class ArbiterCheck {
  /** The error message of the last check, or null if it passed or none has run. */
  problem: string | null = null;
  readonly #objects: ArbiterStore;
  readonly #clusterId: string;
  readonly #self: number;
  readonly #log: LogLine;
  #setting: ArbiterSetting | undefined;
  #dueMs = 0;

  constructor(objects: ArbiterStore, clusterId: string, self: number, log: LogLine) {
    this.#objects = objects;
    this.#clusterId = clusterId;
    this.#self = self;
    this.#log = log;
  }

  /**
   * Checks the bucket if a check is due, and updates `problem`. Call it regularly. Never rejects.
   */
  async poll(view: Pick<ArbiterView, 'setting' | 'newest'> | null): Promise<void> {
    // Once a promotion is recorded, the bucket is not needed any more.
    const setting = view?.newest?.says === 'promoted' ? undefined : view?.setting;
    if (setting !== this.#setting) [this.#setting, this.problem, this.#dueMs] = [setting, null, 0];
    if (setting === undefined || performance.now() < this.#dueMs) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    let problem: string | null = null;
    try {
      if (view?.newest) await this.#assertStored(setting, view.newest);
      await this.#assertWritable(setting.url);
    } catch (error) {
      problem = (error as Error).message;
    }
    if (setting !== this.#setting) return;
    const fields = { arbiter: setting.url };
    if (problem !== null && this.problem === null)
      this.#log('warn', `arbiter_silent: the arbiter has failed its check: ${problem}`, fields);
    if (problem === null && this.problem !== null)
      this.#log('info', 'the arbiter passes its check again', fields);
    this.problem = problem;
    this.#dueMs = performance.now() + (problem === null ? CHECK_MS : RECHECK_MS);
  }

  async #assertStored(setting: ArbiterSetting, { number, says }: ArbiterRecord): Promise<void> {
    const records = new ArbiterRecords(bucketOf(this.#objects), this.#clusterId, setting);
    const found = await new Promise<ArbiterRecord | null>((resolve, reject) =>
      records.read(number, (error, record) => (error === null ? resolve(record) : reject(error))),
    );
    if (found?.says === says) return;
    throw new Error(
      `it has lost record ${number}; give another bucket or prefix to 'evenkeel survive city --arbiter'`,
    );
  }

  /**
   * Throws unless the bucket accepts a create and refuses to overwrite it. A store checks write
   * permission before it finds that a name is taken, but may check its quota only for a new object.
   * One new name an hour detects both faults, and leaves few objects.
   */
  async #assertWritable(url: string): Promise<void> {
    const hour = new Date().toISOString().slice(0, 'YYYY-MM-DDTHH'.length);
    const name = `${this.#clusterId}/probes/${hour}-server-${this.#self}`;
    const create = (): Promise<boolean> => this.#objects.create(url, name, 'check\n');
    if ((await create()) && (await create())) throw new Error(UNCONDITIONAL);
  }
}
