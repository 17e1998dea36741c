import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { parseCheckpoint } from '../../ledger/audit/bundle/verify.mjs';
import { lock } from '../../server/system/files/data-folder.ts';
import { parseWhole, writeWhole } from '../../server/system/files/whole-file.ts';
import { readTextFile } from '../../server/system/text/text-file.ts';
import { FailedError } from '../terminal/exit.ts';

/** Checkpoints by their origins, without the witness's cosignatures. */
const checkpoints = z.record(
  z.string(),
  z.string().refine((note) => parseCheckpoint(Buffer.from(note)).size > 0),
);

const schema = z.object({
  version: z.literal(1),
  /** The witness has last cosigned all logs at this time, or never if it is 0. */
  cosignedMs: z.int(),
  /** The last that the witness has cosigned of each log. Nothing else keeps those of former clusters. */
  cosigned: checkpoints,
  /** These are stored before they are sent, since the witness may take one whose answer is lost. */
  offered: checkpoints,
});

export type WitnessState = z.infer<typeof schema>;

/** Keeps what one witness has seen, in a folder that the jobs for several witnesses may share. */
export class StateFile {
  readonly #folder: string;
  readonly #name: string;

  constructor(folder: string, url: string) {
    mkdirSync(folder, { recursive: true });
    this.#folder = folder;
    this.#name = `${encodeURIComponent(url.replace(/^\w+:\/\//, ''))}.json`;
  }

  /** Waits for another process's round. The result ends the lock. */
  lock(waitMs: number): () => void {
    return lock(this.#folder, `${this.#name}.lock`, waitMs);
  }

  read(): WitnessState {
    const file = join(this.#folder, this.#name);
    if (!existsSync(file)) return { version: 1, cosignedMs: 0, cosigned: {}, offered: {} };
    const state = parseWhole(schema, readTextFile(file));
    if (state !== null) return state;
    const hint =
      'put back a copy or delete it; only the checkpoints of former clusters are lost with it';
    throw new FailedError(`${file} is corrupt, or of a later release`, {
      code: 'witness_state_corrupt',
      hint,
    });
  }

  write(state: WitnessState): void {
    writeWhole(this.#folder, this.#name, state);
  }
}
