import { FeedError } from '../error.ts';
import type { EventRun, FedEvent, FeedSource, OpenTarget, TargetPosition } from '../target.ts';

export const STORE_BATCH_EVENTS = 50;
/** Delay after which a 'late' call takes effect, long after the feed's timeout. */
export const LATE_MS = 300_000;

/** How a call to the fake target behaves. An `unanswered` call takes effect, but still fails. */
export type Fate = 'works' | 'fails' | 'unanswered' | 'late' | 'hangs';

/** An in-memory feed target, whose calls succeed or fail as `fate` decides. */
export class FakeStore {
  readonly events = new Map<number, FedEvent[]>();
  fate: (call: 'open' | 'write' | 'close') => Fate = () => 'works';
  gatherMs = 200;
  writes = 0;
  #first: FeedSource | null = null;
  #owner = 0;

  get count(): number {
    return [...this.events.values()].reduce((sum, { length }) => sum + length, 0);
  }

  readonly open: OpenTarget = (source) =>
    this.#call('open', () => {
      this.#first ??= source;
      this.#owner += 1;
      const owner = this.#owner;
      const last = [...this.events].map(([unit, all]): [number, TargetPosition] => [
        unit,
        all.at(-1)!,
      ]);
      return {
        positions: new Map(last),
        after: this.#first.after,
        batchEvents: STORE_BATCH_EVENTS,
        gatherMs: this.gatherMs,
        write: (runs) => this.#call('write', () => this.#store(owner, runs)),
        close: () => this.#call('close', () => {}),
      };
    });

  #store(owner: number, runs: readonly EventRun[]): void {
    if (owner !== this.#owner) throw new FeedError('superseded', 'a later feed has taken over');
    this.writes += 1;
    for (const { unit, events } of runs) {
      if (!this.events.has(unit)) this.events.set(unit, []);
      this.events.get(unit)!.push(...events);
    }
  }

  async #call<T>(call: 'open' | 'write' | 'close', effect: () => T): Promise<T> {
    const fate = this.fate(call);
    if (fate === 'fails') throw new Error('connection refused');
    await new Promise((resolve) => {
      if (fate !== 'hangs') setTimeout(resolve, fate === 'late' ? LATE_MS : 10);
    });
    const result = effect();
    if (fate === 'unanswered') throw new Error('connection reset');
    return result;
  }
}
