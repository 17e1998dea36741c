import { z } from 'zod';
import { BackupFormat } from '../../../ledger/backup/cut.ts';
import { ROLES } from '../../core/access/grant.ts';
import type { ClusterHorizon } from '../../core/registry/horizon.ts';

const count = z.int().min(0);
const hash = z.base64().length(44);
const list = <Item extends z.ZodType>(item: Item) => z.array(item).readonly();

const unitSchema = z.strictObject({
  saltKey: hash,
  /** Number of leaves in the unit's audit log at the previous backup increment (cut). */
  fromSize: count,
  /** Roots of the largest full Merkle subtrees that cover the first `fromSize` leaves. */
  frontier: list(hash),
  /**
   * Number of leaves in the unit's audit log, up to and including this increment's epoch seal.
   * `root` is its Merkle root at that size.
   */
  size: count,
  root: hash,
});

const grantSchema = z.strictObject({
  name: z.string(),
  role: z.enum(ROLES),
  ledger: count,
  codes: list(z.strictObject({ first: count, last: count })),
  transfersPerSecond: count,
  connections: count,
});

const digits = z.string().regex(/^\d{1,19}$/);
const hex = z.hex().length(64);

export const horizonSchema = z.strictObject({
  epoch: count,
  time: digits,
  idsFromMs: count,
  idsToMs: count,
  rules: list(
    z.strictObject({
      accountFrom: count,
      accountTo: count,
      codeFrom: count,
      codeTo: count,
      since: digits,
    }),
  ),
  units: list(z.strictObject({ row: digits, root: hex })),
  baseHash: hex,
}) satisfies z.ZodType<ClusterHorizon>;

/** Schema of cut.json, the metadata file of a backup increment (cut). */
export const cutAboutSchema = z.strictObject({
  format: z.literal([
    BackupFormat.first,
    BackupFormat.notes,
    BackupFormat.horizon,
    BackupFormat.overdrawer,
    BackupFormat.reserved,
  ]),
  cluster: z.string(),
  /** Epoch of the previous backup increment, or 0 if there is none. */
  fromEpoch: count,
  epoch: count,
  /** When the last unit sealed the epoch, to the millisecond. */
  time: z.iso.datetime({ precision: 3 }),
  /**
   * Merkle inclusion proof from the epoch's entry in the log of epochs to the root in this
   * increment's checkpoint.
   */
  proof: list(hash),
  units: list(unitSchema),
  /**
   * Ledgers, access rights and archive horizon from the cluster registry. No audit log covers them,
   * so only the signed manifest authenticates them.
   */
  registry: z.strictObject({
    ledgers: list(
      z.strictObject({
        ledger: count,
        currency: z.string(),
        scale: count,
        currencyCode: z.string().optional(),
      }),
    ),
    fourEyes: z.boolean(),
    grants: list(grantSchema),
    reserved: list(count).optional(),
    horizon: horizonSchema.optional(),
  }),
});

export type CutAbout = z.output<typeof cutAboutSchema>;
