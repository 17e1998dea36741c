import type { Command } from 'commander';
import { DAY_MS } from '../../proto/time.ts';
import { FeedError } from '../../tools/feed/error.ts';
import type { OpenTarget } from '../../tools/feed/target.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseDuration } from '../../tools/terminal/parse.ts';

/** Flags of `feed` that apply only to some kinds of target. */
export interface TargetFlags {
  readonly passwordFile?: string;
  readonly gather?: string;
}

interface TargetKind {
  /** The address syntax, as shown in the help. */
  readonly form: string;
  /** What the feed writes to such a target, as shown in the help. */
  readonly what: string;
  readonly matches: RegExp;
  /** Adds this kind of target's flags to the `feed` command. */
  readonly addFlags: (command: Command) => void;
  /**
   * Validates the address and flags, throwing `MisuseError`, and returns a function that opens the
   * target. It imports the target's library lazily, so that no other command loads it.
   */
  readonly prepare: (address: string, flags: TargetFlags) => Promise<OpenTarget>;
}

/**
 * Maximum `--gather`, the time for which events are buffered. A Parquet file holds only one day, so
 * a longer wait would not make it larger.
 */
const GATHER_MS_MAX = DAY_MS;

const KINDS: readonly TargetKind[] = [
  {
    form: 'postgres://USER@HOST:PORT/DATABASE',
    what: 'tables in the schema named by --name',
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
    what: 'Parquet files, in the subfolder named by --name',
    // Don't match a bare word or `kafka//host`, which are more likely typos than folders.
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
  // Show only the scheme, because the rest of the address may contain a password.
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
