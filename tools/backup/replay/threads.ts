import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { booksFile, lockToWrite } from '../../../server/books/file/connection.ts';
import { horizonOfUnit } from '../../../server/core/registry/horizon.ts';
import type { BackupChain } from '../chain.ts';
import { BuildPipeline } from './pipeline.ts';
import type { BuiltUnit, UnitPart, UnitTask } from './unit.ts';

export interface BuildOptions {
  /** The folder in which the units' SQLite databases are created. */
  readonly folder: string;
  readonly clusterId?: string;
  /**
   * For each unit, the erasures of transfers' remittance information that the backup records. They
   * are applied during the replay, so that erased text is not restored.
   */
  readonly erasures?: readonly Uint32Array[][];
  /** Progress callback, in records. It may throw to cancel the work. */
  readonly onProgress: (done: number, total: number) => void;
  /** Work that only reads a unit's complete database, and runs while that is being verified. */
  readonly whileVerifying?: (file: string) => Promise<void>;
}

/**
 * Interval between calls of `onProgress`, which continue while a thread is busy with one long step.
 */
const TICK_MS = 200;
const WORK_PREFIX = 'evenkeel-base-';

/**
 * Builds every unit's SQLite database by replaying a chain of backups, with up to one unit per core
 * at a time. The calling thread reads the backup, one file ahead of each replay. Throws
 * `base_differs` if the base (full) backup is corrupt, `restore_failed`, and the errors of reading
 * a backup.
 */
export async function buildUnits(
  chain: BackupChain,
  {
    folder,
    clusterId = chain.last.about.cluster,
    erasures,
    onProgress,
    whileVerifying,
  }: BuildOptions,
  goalOf: (unit: number) => UnitTask['goal'],
): Promise<BuiltUnit[]> {
  const { base, units, last, records } = chain;
  const built: BuiltUnit[] = [];
  let done = 0;
  const taskOf = (unit: number): UnitTask => ({
    unit,
    clusterId,
    file: booksFile(folder, unit),
    end: last.about.units[unit - 1]!,
    erasures: erasures?.[unit - 1] ?? [],
    goal: goalOf(unit),
    base: base && {
      folder: base.cut.folder,
      end: base.cut.about.units[unit - 1]!,
      state: base.stateOf(unit),
      horizon: horizonOfUnit(base.horizon, unit).words,
    },
  });
  async function* partsOf(unit: number): AsyncGenerator<UnitPart> {
    if (base !== null) yield* base.filesOf(unit);
    yield* chain.partsOf(unit);
  }
  const work = async (pipeline: BuildPipeline): Promise<void> => {
    for (let unit = units.shift(); unit !== undefined; unit = units.shift()) {
      const task = taskOf(unit);
      built[unit - 1] = await pipeline.build(task, partsOf(unit), (written) => {
        done += written;
      });
      await Promise.all([pipeline.verify(task), whileVerifying?.(task.file)]);
      onProgress(done, records);
    }
  };
  const length = Math.min(units.length, availableParallelism());
  const pipelines = Array.from({ length }, () => new BuildPipeline());
  const { promise: stopped, reject } = Promise.withResolvers<never>();
  const tick = async () => onProgress(done, records);
  const timer = setInterval(() => void tick().catch(reject), TICK_MS);
  try {
    await Promise.race([Promise.all(pipelines.map(work)), stopped]);
    return built;
  } finally {
    clearInterval(timer);
    await Promise.all(pipelines.map((pipeline) => pipeline.close()));
  }
}

/**
 * Runs `work` with a temporary folder for SQLite databases, and deletes it afterwards. First
 * deletes any such folders that killed runs have left.
 */
export async function inWorkFolder<T>(work: (folder: string) => Promise<T>): Promise<T> {
  for (const name of readdirSync(tmpdir()).filter((name) => name.startsWith(WORK_PREFIX))) {
    const left = join(tmpdir(), name);
    try {
      // A run locks its folder before it creates any database, so a folder without one may be just
      // starting.
      if (!readdirSync(left).some((file) => file.endsWith('.sqlite'))) continue;
      lockToWrite(join(left, 'run')).close();
      rmSync(left, { recursive: true });
    } catch {
      // The folder is in use, or belongs to another user.
    }
  }
  const folder = mkdtempSync(join(tmpdir(), WORK_PREFIX));
  const lock = lockToWrite(join(folder, 'run'));
  try {
    return await work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
    lock.close();
  }
}
