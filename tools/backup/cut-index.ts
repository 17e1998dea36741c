import { z } from 'zod';
import { CutFile } from '../../ledger/backup/cut.ts';
import { parseJson } from '../../server/core/json-text.ts';
import { changed, foreign } from './errors.ts';

/** This is the only file of an encrypted cut that is in the clear. It is written last. */
export const INDEX_FILE = 'index.json';
export const ENCRYPTED_ENDING = '.age';
const FORMAT = 2;
/** The manifest of a cut with so many files would be too large as well. */
const VALUES_MAX = 1_000_000;

/** A run needs to know no more of the cut before its own. The roots are hashes of salted records. */
export interface CutEnd {
  readonly cluster: string;
  readonly epoch: number;
  readonly units: readonly { readonly size: number; readonly root: string }[];
}

export interface CutIndex extends CutEnd {
  /** These recipients can decrypt this cut and all before it. */
  readonly readers: readonly string[];
  /** Hashes are left out, because a small file could be guessed from its hash. */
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
  const files = paths.map((path) => path + ENCRYPTED_ENDING);
  const index = { format: FORMAT, cluster, epoch, units, readers, files };
  return Buffer.from(`${JSON.stringify(index, null, 2)}\n`);
}

/** Throws `backup_foreign` for the index of a later release, and `backup_changed` for nonsense. */
export function parseIndex(folder: string, bytes: Buffer): CutIndex {
  let value: { format?: unknown } | null;
  try {
    value = parseJson(bytes.toString(), VALUES_MAX) as typeof value;
  } catch (error) {
    throw changed(
      `${folder}/${INDEX_FILE} can't be read as JSON: ${(error as Error).message}`,
      error,
    );
  }
  if (typeof value?.format === 'number' && value.format > FORMAT) {
    const what = `${folder} has format ${value.format}, and this release knows ${FORMAT}`;
    throw foreign(what, 'use a release as new as the one that made it');
  }
  const { data, error } = indexSchema.safeParse(value);
  if (data === undefined) throw changed(`${folder}/${INDEX_FILE} is malformed`, error);
  return data;
}
