import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { parseCheckpoint } from '../../ledger/audit/bundle/verify.mjs';
import { parseOrNull, writeAtomic } from '../../server/system/files/atomic-file.ts';
import { lockFolder } from '../../server/system/files/data-folder.ts';
import { readTextFile } from '../../server/system/text/text-file.ts';
import { FailedError } from '../terminal/exit.ts';

/**
 * Schema of a map from each audit log's origin (name) to a checkpoint, without the witness's
 * cosignatures.
 */
const checkpoints = z.record(
  z.string(),
  z.string().refine((note) => parseCheckpoint(Buffer.from(note)).size > 0),
);

const schema = z.object({
  version: z.literal(1),
  /** When the witness last cosigned all logs, in ms since 1970, or 0 if never. */
  cosignedMs: z.int(),
  /**
   * The last checkpoint of each log that the witness cosigned. It includes the logs of earlier
   * clusters that this one replaced after a disaster, whose cosigned checkpoints are kept nowhere
   * else.
   */
  cosigned: checkpoints,
  /**
   * The checkpoints being submitted. They are saved first, because the witness may accept one and
   * its response be lost.
   */
  offered: checkpoints,
});

export type WitnessState = z.infer<typeof schema>;

/**
 * The file that records which checkpoints one witness has cosigned. The jobs for several witnesses
 * may share its folder.
 */
export class WitnessStateFile {
  readonly #folder: string;
  readonly #name: string;

  constructor(folder: string, url: string) {
    mkdirSync(folder, { recursive: true });
    this.#folder = folder;
    this.#name = `${encodeURIComponent(url.replace(/^\w+:\/\//, ''))}.json`;
  }

  /**
   * Locks the file, waiting up to `waitMs` for another process's round. Returns the function that
   * unlocks it.
   */
  lock(waitMs: number): () => void {
    return lockFolder(this.#folder, `${this.#name}.lock`, waitMs);
  }

  read(): WitnessState {
    const file = join(this.#folder, this.#name);
    if (!existsSync(file)) return { version: 1, cosignedMs: 0, cosigned: {}, offered: {} };
    const state = parseOrNull(schema, readTextFile(file));
    if (state !== null) return state;
    const hint =
      'put back a copy or delete it; only the checkpoints of former clusters are lost with it';
    throw new FailedError(`${file} is corrupt, or of a later release`, {
      code: 'witness_state_corrupt',
      hint,
    });
  }

  write(state: WitnessState): void {
    writeAtomic(this.#folder, this.#name, state);
  }
}
