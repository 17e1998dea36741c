import type { Command } from 'commander';
import { FeedError } from '../../tools/feed/error.ts';
import type { OpenTarget } from '../../tools/feed/target.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseDuration } from '../../tools/terminal/parse.ts';

/** The flags that belong to one kind of target. */
export interface TargetFlags {
  readonly passwordFile?: string;
  readonly gather?: string;
}

interface Kind {
  /** The help shows this form of the address, and what the target is. */
  readonly form: string;
  readonly what: string;
  readonly matches: RegExp;
  /** Adds the flags of this kind to the command. */
  readonly addFlags: (command: Command) => void;
  /**
   * Checks address and flags, and throws `MisuseError`; it opens nothing yet. The target's library
   * is imported here, so that no other command loads it.
   */
  readonly prepare: (address: string, flags: TargetFlags) => Promise<OpenTarget>;
}

/** A file holds one day, so a longer wait would not make it larger. */
const GATHER_MS_MAX = 86_400_000;

const KINDS: readonly Kind[] = [
  {
    form: 'postgres://USER@HOST:PORT/DATABASE',
    what: 'tables in the schema that --name gives',
    matches: /^postgres(ql)?:\/\//,
    addFlags: (command) =>
      command.option(
        '--password-file <file>',
        "the target's password (PostgreSQL's default: PGPASSWORD)",
      ),
    prepare: async (address, flags) =>
      (await import('./postgres.ts')).preparePostgres(address, flags),
  },
  {
    form: 'kafka[+tls]://[USER@]HOST:PORT[/TOPIC]',
    what: 'messages keyed by account, as JSON or protobuf',
    matches: /^kafka(\+tls)?:\/\//,
    addFlags: () => {},
    prepare: async (address, { passwordFile }) =>
      (await import('../../tools/feed/kafka/target.ts')).kafkaTarget(address, {
        passwordFile,
        env: process.env,
      }),
  },
  {
    form: './FOLDER or s3://BUCKET/PREFIX',
    what: 'Parquet files, in the folder that --name gives there',
    // A word alone is more likely a mistake than a folder, and `kafka//host` lacks its colon.
    matches: /^(\.{0,2}\/|\.{1,2}$|[\w-]+\/(?!\/)[^@:]*$|s3:\/\/[^/@:]+(\/|$))/,
    addFlags: (command) =>
      command.option('--gather <time>', 'how long events may wait for their Parquet file', '5m'),
    prepare: async (address, { gather }) =>
      (await import('../../tools/feed/parquet/target.ts')).parquetTarget(address, {
        gatherMs: parseGather(gather!),
      }),
  },
];

export function withTargets(command: Command): Command {
  for (const { addFlags } of KINDS) addFlags(command);
  const width = Math.max(...KINDS.map(({ form }) => form.length));
  const lines = KINDS.map(({ form, what }) => `  ${form.padEnd(width)}  ${what}`);
  return command.addHelpText('after', `\nTargets:\n${lines.join('\n')}`);
}

export function prepareTarget(address: string, flags: TargetFlags): Promise<OpenTarget> {
  const kind = KINDS.find(({ matches }) => matches.test(address));
  if (kind !== undefined) return kind.prepare(address, flags);
  // The rest of the address may hold a password.
  const scheme = /^[\w+.-]+:(\/\/)?/.exec(address)?.[0];
  const what = scheme === undefined ? 'this address' : `'${scheme}'`;
  const forms = KINDS.map(({ form }) => form).join(', ');
  throw new FeedError('unknown_target', `${what} names no kind of target: write one of ${forms}`);
}

function parseGather(text: string): number {
  const ms = parseDuration('--gather', text);
  if (ms > GATHER_MS_MAX) throw new MisuseError(`--gather takes 24h at most, got '${text}'`);
  return ms;
}
