import { z } from 'zod';
import measured from './costs.json' with { type: 'json' };

const us = z.number().min(0).max(1_000_000);
/** Quantiles stand at equal shares, from the least to the most. */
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
     * Others on the machine make all CPU dearer, so its load is told as a minute's average from
     * before.
     */
    loadAverage: z.number().min(0),
    /**
     * All CPU was multiplied by this: what it costs on the idle machine, in parts of what it cost
     * on the busy one.
     */
    scale: z.number().gt(0),
    /** People may have to know more of these figures. */
    note: z.string().optional(),
  }),
  /**
   * The logic thread's CPU includes all else that its process spends besides the storage thread:
   * the collector's threads and those that wait for the disk.
   */
  logic: z.strictObject({
    /** A turn of the core comes with the round of the event loop around it. */
    turnUs: us,
    /** Each unit adds this to a tick. */
    tickUnitUs: us,
    /** A frame costs this when it is sent or received, and so does each KiB of it. */
    frameUs: us,
    frameKibUs: us,
    /** A client's message costs this with its answer, and each transfer in it more. */
    requestUs: us,
    requestTransferUs: us,
    /**
     * A unit's leader spends this on each part of an entry, as it was asked for, and on each
     * transfer.
     */
    leaderPartUs: us,
    leaderTransferUs: us,
    followerTransferUs: us,
    /** Leaders and followers spend this on an entry. */
    entryUs: us,
    flushUs: us,
  }),
  /** The thread that writes the books spends this on a commit, and on each KiB of rows in it. */
  storage: z.strictObject({ commitUs: us, rowKibUs: us }),
  /** A client's process spends this on a request with its answer, and on each transfer in it. */
  client: z.strictObject({ requestUs: us, transferUs: us }),
  /** The disk takes these times, as quantiles, while nothing else uses it. */
  disk: z.strictObject({ writeUs: quantilesUs, writeKibUs: us, syncUs: quantilesUs }),
});

/**
 * The model is told here alone what things cost on a server. `evenkeel bench calibrate` measures it
 * and writes costs.json. A round of a server's event loop costs the sum over what it took in and
 * what it said.
 */
export type Costs = z.infer<typeof costsSchema>;

export const COSTS: Costs = costsSchema.parse(measured);
