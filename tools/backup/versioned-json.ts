import type { z } from 'zod';
import { parseJson } from '../../server/core/json-text.ts';
import { backupChanged, backupForeign } from './errors.ts';

/**
 * Parses a JSON file of a backup that has a `format` number. Throws `backup_foreign` for a format
 * above `formatMax`, and `backup_changed` if it is malformed or has more than `valuesMax` values.
 */
export function parseVersioned<Content>(
  folder: string,
  bytes: Uint8Array,
  file: { name: string; schema: z.ZodType<Content>; formatMax: number; valuesMax: number },
): Content {
  const path = `${folder}/${file.name}`;
  let value: { format?: unknown } | null;
  try {
    value = parseJson(Buffer.from(bytes).toString(), file.valuesMax) as typeof value;
  } catch (error) {
    throw backupChanged(`${path} can't be read as JSON: ${(error as Error).message}`, error);
  }
  if (typeof value?.format === 'number' && value.format > file.formatMax) {
    const what = `${folder} has format ${value.format}, and this release knows ${file.formatMax}`;
    throw backupForeign(what, 'use a release as new as the one that made it');
  }
  const { data, error } = file.schema.safeParse(value);
  if (data === undefined) throw backupChanged(`${path} is malformed`, error);
  return data;
}
