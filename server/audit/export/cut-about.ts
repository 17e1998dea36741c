import { z } from 'zod';
import { BackupFormat } from '../../../ledger/backup/cut.ts';
import { LOGGINGS, ROLES } from '../../core/access/grant.ts';
import type { ClusterHorizon } from '../../core/registry/horizon.ts';

const count = z.int().min(0);
const hash = z.base64().length(44);
const list = <Item extends z.ZodType>(item: Item) => z.array(item).readonly();

const unitSchema = z.strictObject({
  saltKey: hash,
  /** Number of leaves in the unit's audit log at the end of the previous backup increment. */
  fromSize: count,
  /**
   * Roots of the largest full Merkle subtrees that cover the audit log up to the previous backup
   * increment. With them, this increment can be verified without the earlier records.
   */
  frontier: list(hash),
  /**
   * Number of leaves in the unit's audit log at the end of this backup increment. `root` is its
   * Merkle root at that size.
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
  logging: z.enum(LOGGINGS).optional(),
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
    BackupFormat.accessControls,
  ]),
  cluster: z.string(),
  /**
   * Number of the cluster-wide snapshot (epoch) at which the previous backup increment ends, or 0
   * if there is none.
   */
  fromEpoch: count,
  epoch: count,
  /**
   * When the last unit recorded the balance snapshot at which this backup increment ends, to the
   * millisecond.
   */
  time: z.iso.datetime({ precision: 3 }),
  /**
   * Merkle inclusion proof that the entry for this increment's snapshot is in the cluster-wide
   * audit log, under the increment's signed checkpoint.
   */
  proof: list(hash),
  units: list(unitSchema),
  /**
   * The cluster's metadata: ledgers, access rights, and the time up to which transfers are archived
   * (horizon). No audit log covers them, so only the signed manifest authenticates them.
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
    revokedNames: list(z.string()).optional(),
    horizon: horizonSchema.optional(),
  }),
});

export type CutAbout = z.output<typeof cutAboutSchema>;
