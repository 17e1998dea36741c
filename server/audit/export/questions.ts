/**
 * The server that is asked for an export has the log of epochs, but perhaps none of the units. All
 * that it needs of a unit it gets by one of these questions. They leave nothing behind at the
 * holder, so that any replica can answer the next one. Servers send them to each other as JSON.
 */
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { z } from 'zod';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { invalid } from '../../core/codec/reader.ts';
import type { Reach } from '../log/base.ts';
import type { CutAbout } from './cut-about.ts';

/** The largest question lists the notes of a bundle. */
const JSON_BYTES_MAX = 16 << 20;

const count = z.int().min(0);
const counts = z.array(count);
const texts = z.array(z.string()).readonly();
const big = z.coerce.bigint().min(0n);
const scope = z.union([
  z.object({ kind: z.enum(['all', 'trial-balance', 'consistency']) }),
  z.object({ kind: z.literal('ledger'), ledger: count }),
  z.object({ kind: z.enum(['account', 'balance']), account: big }),
  z.object({ kind: z.literal('transfer'), transfer: big }),
]);

/** A replica answers only if it has a checkpoint over the seal of `epoch`. */
const kind = <Kind extends string, Shape extends z.ZodRawShape>(name: Kind, shape: Shape) =>
  z.strictObject({ kind: z.literal(name), epoch: count, ...shape });

const questionSchema = z.discriminatedUnion('kind', [
  kind('survey', { fromNs: big.optional(), toNs: big.optional() }),
  kind('head', {}),
  // `bound` are the epochs whose entries the bundle has, and `since` the auditor's checkpoints.
  kind('folder', {
    scope,
    clusterId: z.string(),
    fromEpoch: count,
    toEpoch: count,
    bound: counts,
    since: texts,
    // The folder must be linked to the seals of these older epochs.
    linked: counts.optional(),
    archived: z.object({ leaf: count, entry: z.base64(), tile: z.base64() }).optional(),
  }),
  // Ids, keys and entries have one character for each byte.
  kind('holds', { ids: texts }),
  kind('sequences', { keys: texts }),
  // Both lists have the differences between ascending numbers, which compress well.
  kind('notes', { holdLeaves: counts, sequences: counts }),
  kind('cutEnd', { fromEpoch: count }),
  kind('blocks', { fromEpoch: count, blockBytes: count }),
]);

export type Question = z.output<typeof questionSchema>;
export type Asked<Kind> = Extract<Question, { kind: Kind }>;

/** An answer follows the files that its question asks for. */
export interface Answers {
  /** `covered` is the newest epoch under a checkpoint. `from` and `to` are as of `epochAround`. */
  survey: {
    covered: number;
    generation: number;
    from: number | null;
    to: number | null;
    base: Reach | null;
  };
  /** `time` is that of the seal, and `row` that of the last row before it. */
  head: { size: number; root: string; time: string; row: string };
  /**
   * A unit that has nothing in the scope gives null, and no file. `transfer` is its entry. A unit
   * that may have archived the transfer gives its base, for another one may still have it.
   */
  folder:
    | { fromTime: string; toTime: string; hasMoreClearing: boolean; transfer: string }
    | Reach
    | null;
  holds: { leaf: number; entry: string }[];
  /** A note that the unit lacks has null. */
  sequences: (number | null)[];
  notes: null;
  cutEnd: { end: CutAbout['units'][number]; timeMs: number; generation: number; hasNotes: boolean };
  blocks: null;
}

export type Answering<Kind extends keyof Answers = keyof Answers> = Generator<
  BundlePart,
  Answers[Kind]
>;
export type Ask = <Kind extends keyof Answers>(
  unit: number,
  question: Question & { kind: Kind },
) => Answering<Kind>;

/** Gives an answer, and the bytes of the file that came before it, if any. */
export function whole<Answer>(answering: Generator<BundlePart, Answer>): [Answer, Buffer] {
  const parts: Uint8Array[] = [];
  for (;;) {
    const { done, value } = answering.next();
    if (done === true) return [value, Buffer.concat(parts)];
    parts.push(value.bytes);
  }
}

/** Passes the parts on, and shows each to `look` before. */
export function* looking<Answer>(
  answering: Generator<BundlePart, Answer>,
  look: (part: BundlePart) => void,
): Generator<BundlePart, Answer> {
  try {
    for (;;) {
      const { done, value } = answering.next();
      if (done === true) return value;
      look(value);
      yield value;
    }
  } finally {
    answering.return(undefined as Answer);
  }
}

export function toJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? `${one}` : one), indent);
}

export function encodeQuestion(question: Question): Uint8Array {
  return zstdCompressSync(toJson(question));
}

/** Throws `invalid_request`. */
export function decodeQuestion(bytes: Uint8Array): Question {
  try {
    const json = zstdDecompressSync(bytes, { maxOutputLength: JSON_BYTES_MAX });
    return questionSchema.parse(JSON.parse(json.toString()));
  } catch {
    throw invalid('question: it is malformed, or of a later release than this server');
  }
}
