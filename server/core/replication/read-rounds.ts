import type { Group } from './group.ts';

/**
 * Reads wait until a majority has confirmed that this server still leads their unit, because only
 * then does the leader hold the newest state. Many reads share one round of messages.
 */
export class ReadRounds<Read> {
  readonly #drop: (read: Read) => void;
  #waiting: Read[] = [];
  readonly #asked = new Map<number, readonly Read[]>();

  /** `drop` gets each read that this server can't serve because it no longer leads the unit. */
  constructor(drop: (read: Read) => void) {
    this.#drop = drop;
  }

  /** True if some reads have not joined a round yet. */
  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  add(read: Read): void {
    this.#waiting.push(read);
  }

  ask(group: Group): void {
    if (this.#waiting.length === 0) return;
    const reads = this.#waiting;
    this.#waiting = [];
    this.askFor(group, reads);
  }

  /** Begins a round for these reads alone. Those that wait go on waiting. */
  askFor(group: Group, reads: readonly Read[]): void {
    const context = group.requestRead();
    if (context !== null) this.#asked.set(context, reads);
    else reads.forEach(this.#drop);
  }

  /** The result holds the reads that may be served now. */
  confirmed(context: number): readonly Read[] {
    const reads = this.#asked.get(context) ?? [];
    this.#asked.delete(context);
    return reads;
  }

  dropped(context: number): void {
    this.confirmed(context).forEach(this.#drop);
  }

  /**
   * Call this when this server no longer leads the unit. Consensus reports the rounds under way by
   * itself.
   */
  dropWaiting(): void {
    this.#waiting.splice(0).forEach(this.#drop);
  }

  /** Call this when the replica ends, so that consensus reports nothing more. */
  dropAll(): void {
    this.dropWaiting();
    for (const context of [...this.#asked.keys()]) this.dropped(context);
  }
}
