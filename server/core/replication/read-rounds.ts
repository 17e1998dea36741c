import type { RaftGroup } from './group.ts';

/**
 * Batches linearizable reads into Raft ReadIndex rounds. Reads wait until a majority confirms that
 * this server still leads, and many reads share one round.
 */
export class ReadRounds<Read> {
  readonly #drop: (read: Read) => void;
  #waiting: Read[] = [];
  readonly #rounds = new Map<number, readonly Read[]>();

  /**
   * `drop` is called for each read that can't be served because this server no longer leads the
   * unit.
   */
  constructor(drop: (read: Read) => void) {
    this.#drop = drop;
  }

  /** Whether some reads have not joined a round yet. */
  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  add(read: Read): void {
    this.#waiting.push(read);
  }

  ask(group: RaftGroup): void {
    if (this.#waiting.length === 0) return;
    const reads = this.#waiting;
    this.#waiting = [];
    this.askFor(group, reads);
  }

  /** Starts a ReadIndex round for these reads only. Queued reads keep waiting. */
  askFor(group: RaftGroup, reads: readonly Read[]): void {
    const context = group.requestRead();
    if (context !== null) this.#rounds.set(context, reads);
    else reads.forEach(this.#drop);
  }

  /** Ends a confirmed round, and returns its reads, which may now be served. */
  confirmed(context: number): readonly Read[] {
    const reads = this.#rounds.get(context) ?? [];
    this.#rounds.delete(context);
    return reads;
  }

  dropped(context: number): void {
    this.confirmed(context).forEach(this.#drop);
  }

  /**
   * Drops the reads that have not joined a round. Call it when this server loses leadership; Raft
   * reports the rounds in progress itself.
   */
  dropWaiting(): void {
    this.#waiting.splice(0).forEach(this.#drop);
  }

  /**
   * Drops all reads. Call it when the replica is closed, because Raft then reports nothing more.
   */
  dropAll(): void {
    this.dropWaiting();
    for (const context of [...this.#rounds.keys()]) this.dropped(context);
  }
}
