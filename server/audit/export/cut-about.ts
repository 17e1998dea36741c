import { z } from 'zod';
import { BackupFormat } from '../../../ledger/backup/cut.ts';
import { ROLES } from '../../core/access/grant.ts';
import type { ClusterHorizon } from '../../core/registry/horizon.ts';

const count = z.int().min(0);
const hash = z.base64().length(44);
const list = <Item extends z.ZodType>(item: Item) => z.array(item).readonly();

const unitSchema = z.strictObject({
  saltKey: hash,
  /** The unit's log had so many leaves at the cut before, and `frontier` were its subtrees. */
  fromSize: count,
  frontier: list(hash),
  /** The unit's log has this size and root with the seal of the cut. */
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

/** The file cut.json of a backup's cut. */
export const cutAboutSchema = z.strictObject({
  format: z.literal([
    BackupFormat.first,
    BackupFormat.notes,
    BackupFormat.horizon,
    BackupFormat.overdrawer,
    BackupFormat.reserved,
  ]),
  cluster: z.string(),
  /** The cut before this one has this epoch; 0 if there is none. */
  fromEpoch: count,
  epoch: count,
  /** The last of all units sealed the epoch in this millisecond. */
  time: z.iso.datetime({ precision: 3 }),
  /** These hashes lead from the epoch's entry to the root in the cut's checkpoint. */
  proof: list(hash),
  units: list(unitSchema),
  /** No audit log has what the registry holds, so only the manifest vouches for it. */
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
