import { z } from 'zod';
import { CutFile } from '../../ledger/backup/cut.ts';
import { parseVersioned } from './versioned-json.ts';

/**
 * The only plaintext file of an encrypted backup increment. It is written last, and lets the next
 * run continue without a secret key.
 */
export const INDEX_FILE = 'index.json';
export const ENCRYPTED_SUFFIX = '.age';
const FORMAT = 2;
/**
 * Limit on the number of JSON values in index.json. An increment with more files would exceed the
 * manifest's size limit too.
 */
const VALUES_MAX = 1_000_000;

/**
 * Where a backup increment (cut) ends: the size and Merkle root of each unit's audit log. It is all
 * that the next run needs, and safe in plaintext because the records are salted.
 */
export interface CutEnd {
  readonly cluster: string;
  readonly epoch: number;
  readonly units: readonly { readonly size: number; readonly root: string }[];
}

/** The content of index.json, the plaintext summary of an encrypted backup increment (cut). */
export interface CutIndex extends CutEnd {
  /** The public keys (recipients) that can decrypt this increment and all earlier ones. */
  readonly readers: readonly string[];
  /**
   * Paths of the increment's files. Their hashes are left out, because a small file could be
   * guessed from its hash.
   */
  readonly files: readonly string[];
}

const indexSchema = z.strictObject({
  format: z.literal(FORMAT),
  cluster: z.string(),
  epoch: z.int().min(1),
  units: z.array(z.strictObject({ size: z.int().min(0), root: z.base64().length(44) })),
  readers: z.array(z.string()),
  files: z.array(z.string()),
});

export function encodeIndex(
  cut: { readonly about: CutEnd; readonly files: ReadonlyMap<string, string> },
  readers: readonly string[],
  paths: readonly string[] = [...cut.files.keys(), CutFile.manifest],
): Buffer {
  const { cluster, epoch } = cut.about;
  const units = cut.about.units.map(({ size, root }) => ({ size, root }));
  const files = paths.map((path) => path + ENCRYPTED_SUFFIX);
  const index = { format: FORMAT, cluster, epoch, units, readers, files };
  return Buffer.from(`${JSON.stringify(index, null, 2)}\n`);
}

/**
 * Parses an encrypted increment's index.json. Throws `backup_foreign` for a later release's format,
 * and `backup_changed` if it is malformed.
 */
export function parseIndex(folder: string, bytes: Buffer): CutIndex {
  const file = { name: INDEX_FILE, schema: indexSchema, formatMax: FORMAT, valuesMax: VALUES_MAX };
  return parseVersioned(folder, bytes, file);
}
