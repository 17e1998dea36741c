/**
 * The requests that an export sends to a unit's replicas. The exporting server has the cluster-wide
 * audit log, but perhaps none of the units. The requests are stateless, so any replica can serve
 * the next one. Between servers they are sent as compressed JSON.
 */

import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { z } from 'zod';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import type { CrossingRows } from '../../../ledger/state/channels.ts';
import { invalid } from '../../core/codec/reader.ts';
import type { ArchiveReach } from '../log/base.ts';
import type { CutAbout } from './cut-about.ts';

/**
 * Limit on an export's request from another server, after decompression. It must fit the largest
 * request, which lists every transfer whose remittance information is exported.
 */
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

/**
 * Builds the schema of one kind of request. Each names a cluster-wide snapshot (`epoch`): a replica
 * responds only once it has a signed checkpoint that covers that snapshot.
 */
const kind = <Kind extends string, Shape extends z.ZodRawShape>(name: Kind, shape: Shape) =>
  z.strictObject({ kind: z.literal(name), epoch: count, ...shape });

const requestSchema = z.discriminatedUnion('kind', [
  kind('survey', { fromNs: big.optional(), toNs: big.optional() }),
  kind('head', {}),
  // `bound` lists the snapshots whose entries of the cluster-wide audit log are exported, and
  // `since` the auditor's older checkpoints.
  kind('folder', {
    scope,
    clusterId: z.string(),
    fromEpoch: count,
    toEpoch: count,
    bound: counts,
    since: texts,
    // Numbers of older balance snapshots that must be proved in the folder.
    linked: counts.optional(),
    // Whether to add the content of the seal at `fromEpoch`.
    withOpening: z.literal(true).optional(),
    frontiers: z.literal(true).optional(),
    archived: z.object({ leaf: count, entry: z.base64(), tile: z.base64() }).optional(),
  }),
  // Ids, keys and entries are Latin-1 strings, with 1 character per byte.
  kind('holds', { ids: texts }),
  kind('sequences', { keys: texts }),
  // Both lists are delta-encoded ascending numbers, which compress well.
  kind('notes', { holdLeaves: counts, sequences: counts }),
  kind('cutEnd', { fromEpoch: count }),
  kind('blocks', { fromEpoch: count, blockBytes: count }),
]);

/** A request that an export sends to a replica of one unit. */
export type UnitRequest = z.output<typeof requestSchema>;
export type UnitRequestOf<Kind> = Extract<UnitRequest, { kind: Kind }>;

/**
 * The result of each kind of request to a unit's replica. It follows any files that the request
 * produces.
 */
export interface UnitResults {
  /**
   * What a replica reports so that an export can be planned. `covered` is the number of its newest
   * snapshot under a signed checkpoint. `from` and `to` are the snapshots just before and after the
   * requested period, and `base` is how far the replica has archived.
   */
  survey: {
    covered: number;
    generation: number;
    from: number | null;
    to: number | null;
    base: ArchiveReach | null;
  };
  /**
   * The audit log's size and root at the requested balance snapshot. `time` is the snapshot's
   * timestamp, and `row` the time at which the unit booked its last transfer before it.
   */
  head: { size: number; root: string; time: string; row: string };
  /**
   * Metadata of the unit's folder in an audit export. `transfer` is the log entry of the requested
   * transfer, if any. The result is null if the unit has nothing to export, and an `ArchiveReach`
   * (how far it has archived) if the transfer may be among its archived ones.
   */
  folder:
    | { fromTime: string; toTime: string; hasMoreClearing: boolean; transfer: string }
    | ArchiveReach
    | null;
  holds: { leaf: number; entry: string }[];
  /**
   * For each requested note (a transfer's remittance information): its sequence number in the unit,
   * or null if the unit does not have it.
   */
  sequences: (number | null)[];
  notes: null;
  cutEnd: { end: CutAbout['units'][number]; timeMs: number; generation: number; hasNotes: boolean };
  blocks: null;
}

/** The response to a request to a unit's replica: yields file chunks, and returns the result. */
export type UnitStream<Kind extends keyof UnitResults = keyof UnitResults> = Generator<
  BundlePart,
  UnitResults[Kind]
>;
/** Sends a request to some replica of `unit`, and streams the response. */
export type RequestUnit = <Kind extends keyof UnitResults>(
  unit: number,
  request: UnitRequest & { kind: Kind },
) => UnitStream<Kind>;

/**
 * Returns a unit's in-flight cross-unit transfers at one of its newest balance snapshots (number
 * `epoch`), or undefined if they are not known. Only a running server has them.
 */
export type CrossingsOf = (unit: number, epoch: number) => CrossingRows | undefined;

/**
 * Runs a streamed response to its end. Returns its result, and the concatenated bytes of its
 * chunks.
 */
export function collect<Result>(stream: Generator<BundlePart, Result>): [Result, Buffer] {
  const parts: Uint8Array[] = [];
  for (;;) {
    const { done, value } = stream.next();
    if (done === true) return [value, Buffer.concat(parts)];
    parts.push(value.bytes);
  }
}

/** Passes a stream's chunks and result through, and calls `onChunk` for each chunk first. */
export function* tapChunks<Result>(
  stream: Generator<BundlePart, Result>,
  onChunk: (part: BundlePart) => void,
): Generator<BundlePart, Result> {
  try {
    for (;;) {
      const { done, value } = stream.next();
      if (done === true) return value;
      onChunk(value);
      yield value;
    }
  } finally {
    stream.return(undefined as Result);
  }
}

export function toJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? `${one}` : one), indent);
}

export function encodeRequest(request: UnitRequest): Uint8Array {
  return zstdCompressSync(toJson(request));
}

/** Decodes another server's request about a unit. Throws `invalid_request` if it is malformed. */
export function decodeRequest(bytes: Uint8Array): UnitRequest {
  try {
    const json = zstdDecompressSync(bytes, { maxOutputLength: JSON_BYTES_MAX });
    return requestSchema.parse(JSON.parse(json.toString()));
  } catch {
    throw invalid('question: it is malformed, or of a later release than this server');
  }
}
