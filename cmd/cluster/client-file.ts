import { createRequire } from 'node:module';
import { dirname, resolve } from 'node:path';
import type * as Zod from 'zod';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';

/** Loads zod on demand. It has about 100 modules, and is needed here only to read a client file. */
const loadZod = () => createRequire(import.meta.url)('zod') as typeof Zod;

/**
 * Returns the client file's schema. Paths are resolved against `folder`, the file's own, so that it
 * can be moved together with its certificates.
 */
function schemaIn(folder: string) {
  const z = loadZod();
  const file = z
    .string()
    .min(1)
    .transform((path) => resolve(folder, path))
    .optional();
  const serverName = z.string().optional();
  return z.strictObject({
    servers: z.array(z.string()).min(1),
    tls: z.strictObject({ caFile: file, certFile: file, keyFile: file, serverName }).optional(),
    tokenFile: file,
    clusterId: z
      .string()
      .regex(/^[0-9a-f]{32}$/, 'must be 32 hex digits, lower case')
      .optional(),
  });
}

/** A client's connection settings, from the JSON file that EVENKEEL_CLIENT names. */
export type ClientFile = Zod.infer<ReturnType<typeof schemaIn>>;

export function readClientFile(file: string): ClientFile {
  const wrong = (why: string, cause?: unknown) =>
    new MisuseError(`EVENKEEL_CLIENT ${file}: ${why}`, { cause });
  let value: unknown;
  try {
    value = readJsonFile(file);
  } catch (error) {
    throw wrong((error as Error).message, error);
  }
  const parsed = schemaIn(dirname(file)).safeParse(value);
  if (!parsed.success) throw wrong(loadZod().prettifyError(parsed.error));
  return parsed.data;
}

/**
 * Name of the client file that `evenkeel up` writes into its data folder. It contains the cluster
 * id, so that commands which use it cannot act on another cluster.
 */
export const LOCAL_CLIENT_FILE = 'client.json';

/** Returns a shell line that points later commands at the `evenkeel up` cluster in `folder`. */
export function switchLine(folder: string): string {
  const file = resolve(folder, LOCAL_CLIENT_FILE).replaceAll("'", "'\\''");
  return `unset EVENKEEL_SERVERS; export EVENKEEL_CLIENT='${file}'`;
}
