import { createRequire } from 'node:module';
import { dirname, resolve } from 'node:path';
import type * as Zod from 'zod';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';

/** zod has a hundred modules, so only a command that is given such a file loads it. */
const loadZod = () => createRequire(import.meta.url)('zod') as typeof Zod;

/** Paths count from the file's own folder, so that it can be handed on with its certificates. */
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

/** What a client has to know of its cluster, in the file that EVENKEEL_CLIENT names. */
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

/** `up` writes this file into its folder. It names the cluster, so that any other refuses its user. */
export const LOCAL_CLIENT_FILE = 'client.json';

/** Gives the line that points a shell's commands at the cluster of `up` in this folder. */
export function switchLine(folder: string): string {
  const file = resolve(folder, LOCAL_CLIENT_FILE).replaceAll("'", "'\\''");
  return `unset EVENKEEL_SERVERS; export EVENKEEL_CLIENT='${file}'`;
}
