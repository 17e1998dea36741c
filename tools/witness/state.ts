import { appendFileSync, createReadStream, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { parseCheckpoint } from '../../ledger/audit/bundle/verify.mjs';
import {
  parseOrNull,
  writeAtomic,
  writeAtomicText,
} from '../../server/system/files/atomic-file.ts';
import { lockFolder } from '../../server/system/files/data-folder.ts';
import { FailedError } from '../terminal/exit.ts';

/**
 * Schema of a map from each audit log's origin (name) to a checkpoint, without the witness's
 * cosignatures.
 */
const checkpoints = z.record(
  z.string(),
  z.string().refine((note) => parseCheckpoint(Buffer.from(note)).size > 0),
);

const hashes = z.array(z.base64());

/** How a former cluster's log was closed, as an item of the file for auditors. */
const closing = z.object({
  /** The number of leaves that the witness had seen, and the roots of their full subtrees. */
  size: z.int().min(0),
  frontier: hashes,
  successor: z.string(),
  /** The closed log's checkpoint with the witness's cosignature. Absent until that has arrived. */
  checkpoint: z.string().optional(),
});

export type LogClosing = z.infer<typeof closing>;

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
  /**
   * The roots of the full subtrees of each checkpoint above, by `frontierKey`. A successor that lacks
   * the log's last records needs them to close it.
   */
  frontiers: z.record(z.string(), hashes).default({}),
  /** The logs of former clusters that are closed, or being closed, by origin. */
  closings: z.record(z.string(), closing).default({}),
  /** The seed, in hex, of the keys that sign closed logs. It is drawn when first needed. */
  closingSeed: z.hex().length(64).optional(),
  /** When the first and the last round were added to the history, in ms since 1970. */
  historyMs: z.object({ first: z.int(), last: z.int() }).optional(),
});

export type WitnessState = z.infer<typeof schema>;

/**
 * The closed logs have a file of their own, because a job of release 0.5.0 would drop them from the
 * state. Any file for auditors has the same field, and can replace a lost one.
 */
const closedSchema = z.object({ closed: z.array(closing.required()).default([]) });

export function closedIn({ closings }: WitnessState): LogClosing[] {
  return Object.values(closings).filter(({ checkpoint }) => checkpoint !== undefined);
}

export const frontierKey = (origin: string, size: number): string => `${origin} ${size}`;

/**
 * The interval between the rounds that are added to the history: this fraction of the history's age, up to
 * an hour.
 */
const HISTORY_INTERVAL = { msMax: 3_600_000, fractionOfHistoryAge: 1 / 100 };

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
    const state = this.#parse(this.#name, schema, {
      version: 1,
      cosignedMs: 0,
      cosigned: {},
      offered: {},
    });
    for (const one of this.#parse(this.#closedName, closedSchema, {}).closed)
      state.closings[one.checkpoint.split('\n', 1)[0]!] = one;
    return state;
  }

  #parse<Value>(name: string, form: z.ZodType<Value>, ifMissing: object): Value {
    const file = join(this.#folder, name);
    if (!existsSync(file)) return form.parse(ifMissing);
    const value = parseOrNull(form, readFileSync(file, 'utf8').trim());
    if (value !== null) return value;
    const hint =
      'restore the file from a copy. If you delete it, the logs of former clusters may become impossible to close';
    throw new FailedError(`${file} is corrupt, or of a later release`, {
      code: 'witness_state_corrupt',
      hint,
    });
  }

  write(state: WitnessState): void {
    const closed = closedIn(state);
    if (closed.length > 0) writeAtomic(this.#folder, this.#closedName, { closed });
    writeAtomicText(this.#folder, this.#name, `${JSON.stringify(state, null, 2)}\n`, 0o600);
  }

  /**
   * Appends a round's cosigned checkpoints to the history, if one is due. The history shows auditors
   * how regularly the witness saw the logs.
   */
  addToHistory(state: WitnessState, checkpoints: readonly string[], nowMs: number): void {
    const { first, last } = state.historyMs ?? { first: nowMs, last: 0 };
    const intervalMs = Math.min(
      HISTORY_INTERVAL.msMax,
      (nowMs - first) * HISTORY_INTERVAL.fractionOfHistoryAge,
    );
    if (Math.abs(nowMs - last) < intervalMs) return;
    // The line break comes first, so that a line that a crash has torn spoils no other.
    appendFileSync(this.#historyFile, `\n${JSON.stringify(checkpoints)}`);
    state.historyMs = { first, last: nowMs };
  }

  /** Yields the checkpoints of each round in the history, oldest first. */
  async *history(): AsyncGenerator<string[]> {
    if (!existsSync(this.#historyFile)) return;
    for await (const line of createInterface(createReadStream(this.#historyFile))) {
      const round = parseOrNull(z.array(z.string()), line);
      if (round !== null) yield round;
    }
  }

  get #closedName(): string {
    return `${this.#name}.closed`;
  }

  get #historyFile(): string {
    return join(this.#folder, `${this.#name}.history`);
  }
}
