import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { z } from 'zod';
import { EvenkeelError } from '../../server/core/error.ts';
import { parseJson } from '../../server/core/json-text.ts';
import { Outcome, type RequestLog } from '../load/request-log.ts';
import { BOUNDS } from '../plan/bounds.ts';
import { parsePlan } from '../plan/parse.ts';
import type { RunRecord } from '../run/record.ts';
import type { RunCriteria } from './report.ts';

/**
 * Format tag of a saved run. Later releases must still be able to make a report from such a file.
 */
const FORMAT = 'evenkeel run 1';
/**
 * Limit on the number of JSON values in a saved run. The requests are packed into a few strings,
 * and don't count.
 */
const VALUES_MAX = 10_000_000;

/** Thrown if a file is not a valid saved run. The message says why. */
export class SavedRunError extends EvenkeelError {
  constructor(why: string, cause?: unknown) {
    super('saved_run_invalid', `this is not a saved run: ${why}`, { cause });
    this.name = 'SavedRunError';
  }
}

type Column = Float64Array | Uint16Array | Uint8Array;

/** Serializes a run as JSON, with each column of the request log deflated and in base64. */
export function saveRun(record: RunRecord, { hypothesis, bounds, again }: RunCriteria): string {
  const { count, ...columns } = record.requests;
  const packed = Object.fromEntries(Object.entries(columns).map(([name, of]) => [name, pack(of)]));
  const saved = {
    format: FORMAT,
    hypothesis,
    bounds,
    again,
    record: { ...record, requests: { count, ...packed } },
  };
  return JSON.stringify(saved, (_, value) => (typeof value === 'bigint' ? `${value}` : value));
}

/** Parses a run that `saveRun` of this or an earlier release wrote. Throws `SavedRunError`. */
export function loadRun(text: string): {
  readonly record: RunRecord;
  readonly criteria: RunCriteria;
} {
  const { record, hypothesis, bounds, again } = parse(text);
  const { count, ...columns } = record.requests;
  const column = <T extends Column>(name: keyof typeof columns, make: (bytes: ArrayBuffer) => T) =>
    unpack(name, columns[name] ?? '', count, make);
  const isOlder = columns.client === undefined;
  const base = {
    count,
    dueMs: column('dueMs', (bytes) => new Float64Array(bytes)),
    answeredMs: column('answeredMs', (bytes) => new Float64Array(bytes)),
    unit: column('unit', (bytes) => new Uint16Array(bytes)),
    zone: column('zone', (bytes) => new Uint8Array(bytes)),
    client: isOlder ? new Uint16Array(count) : column('client', (bytes) => new Uint16Array(bytes)),
    retries: column('retries', (bytes) => new Uint8Array(bytes)),
    transfers: column('transfers', (bytes) => new Uint8Array(bytes)),
    outcome: column('outcome', (bytes) => new Uint8Array(bytes)),
  };
  const sentAgainMs =
    columns.sentAgainMs === undefined
      ? base.answeredMs.map((ms, row) => (base.retries[row]! > 0 ? ms : Number.NaN))
      : column('sentAgainMs', (bytes) => new Float64Array(bytes));
  const sentMs =
    columns.sentMs === undefined
      ? base.dueMs
      : column('sentMs', (bytes) => new Float64Array(bytes));
  const requests: RequestLog = { ...base, sentMs, sentAgainMs };
  const plan = planOf(record.plan);
  checkRequests(requests, plan.units);
  // Earlier releases wrote null for a fault that lasted until the load ended.
  const faults = record.faults.map((fault) => ({
    ...fault,
    endedMs: fault.endedMs ?? record.loadEndedMs,
  }));
  return { record: { ...record, plan, requests, faults }, criteria: { hypothesis, bounds, again } };
}

function pack(column: Column): string {
  const bytes = new Uint8Array(column.buffer, column.byteOffset, column.byteLength);
  return deflateRawSync(bytes, { level: 1 }).toString('base64');
}

/**
 * Inflates one column of `count` values. The output is capped at that size, as a guard against
 * decompression bombs.
 */
function unpack<T extends Column>(
  name: string,
  packed: string,
  count: number,
  make: (bytes: ArrayBuffer) => T,
): T {
  const length = count * make(new ArrayBuffer(0)).BYTES_PER_ELEMENT;
  let bytes: Buffer;
  try {
    const maxOutputLength = Math.max(1, length);
    bytes = inflateRawSync(Buffer.from(packed, 'base64'), { maxOutputLength });
  } catch (error) {
    throw new SavedRunError(`requests.${name} cannot be unpacked to ${count} rows`, error);
  }
  if (bytes.length !== length) {
    throw new SavedRunError(`requests.${name} has ${bytes.length} bytes instead of ${length}`);
  }
  return make(new Uint8Array(bytes).buffer);
}

function checkRequests({ count, dueMs, unit, outcome }: RequestLog, units: number): void {
  for (let row = 0; row < count; row++) {
    const ascends = dueMs[row]! >= (dueMs[row - 1] ?? 0);
    if (!ascends) throw new SavedRunError(`request ${row} was due before the previous request`);
    if (unit[row]! < 1 || unit[row]! > units) {
      throw new SavedRunError(`request ${row} names unit ${unit[row]}, outside 1 to ${units}`);
    }
    if (outcome[row]! > Outcome.unapplied) {
      throw new SavedRunError(`request ${row} has the unknown outcome ${outcome[row]}`);
    }
  }
}

function parse(text: string): z.infer<typeof SAVED> {
  let value: unknown;
  try {
    value = parseJson(text, VALUES_MAX);
  } catch (error) {
    throw new SavedRunError((error as Error).message, error);
  }
  const parsed = SAVED.safeParse(value);
  if (parsed.success) return parsed.data;
  const { path, message } = parsed.error.issues[0]!;
  throw new SavedRunError(`${path.join('.')}: ${message}`, parsed.error);
}

function planOf(plan: unknown): RunRecord['plan'] {
  try {
    return parsePlan(plan);
  } catch (error) {
    throw new SavedRunError((error as Error).message, error);
  }
}

const MS = z.number();
/** Limit on the requests in a saved run: more than a day at 10,000 per second. */
const REQUESTS_MAX = 1_000_000_000;
const minor = z
  .string()
  .regex(/^\d{1,39}$/)
  .transform((digits) => BigInt(digits));
const change = z.object({ atMs: MS, unit: z.int(), server: z.int(), term: z.number() });

const RECORD = z.object({
  mode: z.enum(['simulated', 'live']),
  plan: z.unknown(),
  runHash: z.string().nullable(),
  loadEndedMs: MS,
  endedMs: MS,
  servers: z.array(z.object({ id: z.int(), zone: z.string() })),
  requests: z.object({
    count: z.int().min(0).max(REQUESTS_MAX),
    dueMs: z.string(),
    answeredMs: z.string(),
    unit: z.string(),
    zone: z.string(),
    /** Packed column of each request's client. Missing in files of earlier releases. */
    client: z.string().optional(),
    retries: z.string(),
    /**
     * Packed column of send times. Missing in files of earlier releases, whose requests count as
     * sent on schedule.
     */
    sentMs: z.string().optional(),
    /**
     * Packed column of first retry times. Missing in files of earlier releases, whose retries count
     * at the time of the final answer.
     */
    sentAgainMs: z.string().optional(),
    transfers: z.string(),
    outcome: z.string(),
  }),
  leaders: z.array(change),
  candidacies: z.array(change),
  faults: z.array(
    z.object({
      atMs: MS,
      endedMs: MS.nullable(),
      text: z.string(),
      bit: z.boolean(),
      unitsHit: z.array(z.int()),
    }),
  ),
  log: z.array(
    z.object({
      atMs: MS,
      server: z.int(),
      level: z.enum(['info', 'warn', 'error']),
      text: z.string(),
    }),
  ),
  findings: z.array(z.object({ check: z.string(), text: z.string() })),
  checksMade: z.record(z.string(), z.int()),
  coverage: z.record(z.string(), z.int()),
  acknowledged: z.object({ acknowledged: z.int(), found: z.int(), lost: z.array(z.string()) }),
  money: z.array(
    z.object({
      ledger: z.int(),
      unit: z.int(),
      debitsPosted: minor,
      creditsPosted: minor,
      debitsPending: minor,
      creditsPending: minor,
    }),
  ),
  cities: z
    .object({
      promotedMs: MS.nullable(),
      refusal: z.string().nullable(),
      lost: z.int(),
      rpoMs: MS,
      sentAgain: z.int(),
      refusedAgain: z.int(),
      twoBanksMs: MS,
      unfenced: z.int(),
    })
    .optional(),
} satisfies Record<keyof RunRecord, z.ZodType>);

const SAVED = z.object({
  format: z.literal(FORMAT),
  hypothesis: z.string(),
  bounds: BOUNDS,
  again: z.string(),
  record: RECORD,
});
