import { baseDiffers, restoreFailed } from '../errors.ts';
import { BuildThread, transferListOf } from './build-thread.ts';
import type { BuiltUnit, UnitPart, UnitTask } from './unit.ts';

/** Replayed batches that may wait for the writer, which pauses whenever it merges its indexes. */
const QUEUED_BATCHES_MAX = 8;

/**
 * Builds one unit's database at a time on two threads. One checks and replays the backup's records
 * while the other writes the results. Then each verifies a part of the database.
 */
export class BuildPipeline {
  readonly #replayer = new BuildThread();
  readonly #writer = new BuildThread();

  /**
   * Writes a unit's database, which must then be verified. `onWritten` gets the number of records
   * whose changes have been written.
   */
  async build(
    task: UnitTask,
    parts: AsyncGenerator<UnitPart>,
    onWritten: (records: number) => void,
  ): Promise<BuiltUnit> {
    const { unit, file } = task;
    const writes: Promise<void>[] = [];
    let [next] = await Promise.all([parts.next(), this.#replayer.call(unit, 'begin', task)]);
    while (!next.done) {
      const replaying = this.#replayer.call(unit, 'replay', next.value);
      [next] = await Promise.all([parts.next(), replaying]);
      const replayed = await replaying;
      if (replayed === null) continue;
      const { batch, records } = replayed;
      const write = Promise.resolve(writes.at(-1))
        .then(() => this.#writer.call(unit, 'write', { file, batch }, transferListOf(batch)))
        .then(() => onWritten(records));
      // A failure is thrown where the write is awaited.
      write.catch(() => {});
      if (writes.push(write) > QUEUED_BATCHES_MAX) await writes.shift();
    }
    await writes.at(-1);
    await this.#writer.call(unit, 'endWriting');
    return this.#replayer.call(unit, 'finish');
  }

  async close(): Promise<void> {
    await Promise.all([this.#replayer.close(), this.#writer.close()]);
  }

  /** Verifies a database that `build` has written, unless it only serves to make a new base backup. */
  async verify({ unit, file, base, goal }: UnitTask): Promise<void> {
    if (goal !== null && 'plan' in goal) return;
    const [storageMismatch, contentsMismatch] = await Promise.all([
      this.#writer.call(unit, 'verify', { file, scope: 'storage' }),
      this.#replayer.call(unit, 'verify', { file, scope: 'contents' }),
    ]);
    const difference = storageMismatch ?? contentsMismatch;
    if (difference === null) return;
    const { table, row, expected, found } = difference;
    const why = `${table} ${row} should be ${expected}, and is ${found}`;
    if (goal === null) throw baseDiffers(base!.folder, `unit ${unit}: ${why}`);
    throw restoreFailed(`the books of unit ${unit} don't verify`, new Error(why));
  }
}
