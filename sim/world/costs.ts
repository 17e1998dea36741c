import { z } from 'zod';
import measured from './costs.json' with { type: 'json' };

const us = z.number().min(0).max(1_000_000);
/** Schema of a distribution of times, given as equally spaced quantiles from minimum to maximum. */
const quantilesUs = z
  .array(us)
  .min(2)
  .refine((all) => all.every((value, i) => i === 0 || value >= all[i - 1]!), 'must ascend');

export const costsSchema = z.strictObject({
  measured: z.strictObject({
    date: z.iso.date(),
    cpu: z.string().min(1),
    cores: z.int().min(1),
    node: z.string().min(1),
    /**
     * The machine's 1-minute load average before the measurement. Other work inflates all CPU
     * costs.
     */
    loadAverage: z.number().min(0),
    /**
     * Factor by which all measured CPU times were multiplied, to estimate those of an idle machine.
     */
    scale: z.number().gt(0),
    /** Free-text remark about the measurement. */
    note: z.string().optional(),
  }),
  /**
   * CPU costs of a server's main thread, in µs. They include all other threads of the process
   * except the storage thread, such as those for garbage collection and disk I/O.
   */
  logic: z.strictObject({
    /** Cost of one iteration of the server's core, including the event loop around it. */
    turnUs: us,
    /** Cost of a timer tick, per unit on the server. */
    tickUnitUs: us,
    /** Fixed cost of sending or receiving a frame of peer messages. */
    frameUs: us,
    /** Additional cost of a frame of peer messages, per KiB. */
    frameKibUs: us,
    /** Fixed cost of a client's request, including its response. */
    requestUs: us,
    /** Additional cost of a client's request, per transfer. */
    requestTransferUs: us,
    /** A leader's cost per sub-batch (one request's share) of a log entry. */
    leaderPartUs: us,
    /** A leader's cost per transfer in a log entry. */
    leaderTransferUs: us,
    followerTransferUs: us,
    /** Fixed cost of a log entry, on the leader and on each follower. */
    entryUs: us,
    flushUs: us,
  }),
  /** CPU costs of the thread that writes to SQLite: per commit, and per KiB of rows. */
  storage: z.strictObject({ commitUs: us, rowKibUs: us }),
  /** CPU costs of a client process: per request with its response, and per transfer. */
  client: z.strictObject({ requestUs: us, transferUs: us }),
  /**
   * Latencies of an otherwise idle disk: quantiles for writes and syncs, and extra time per KiB
   * written.
   */
  disk: z.strictObject({ writeUs: quantilesUs, writeKibUs: us, syncUs: quantilesUs }),
});

/**
 * The simulator's cost model: CPU and disk times per operation. An iteration of a server's event
 * loop takes the sum of the costs of its inputs and outputs. `evenkeel bench calibrate` measures
 * the costs and writes costs.json.
 */
export type SimCosts = z.infer<typeof costsSchema>;

export const COSTS: SimCosts = costsSchema.parse(measured);
