import { accessSync, constants, statSync } from 'node:fs';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { type Command, Option } from 'commander';
import { parseKey } from '../../../ledger/audit/bundle/verify.mjs';
import { KEY_TYPE, parseVerifierKey, type VerifierKey } from '../../../ledger/audit/key.ts';
import { DAY_MS } from '../../../proto/time.ts';
import { writeAtomic } from '../../../server/system/files/atomic-file.ts';
import { MisuseError, misuseOnError } from '../../../tools/terminal/exit.ts';
import { interruptible } from '../../../tools/terminal/interrupt.ts';
import { checkListen, parseDuration } from '../../../tools/terminal/parse.ts';
import type { RoundOptions } from '../../../tools/witness/round.ts';
import { type ConnectionFlags, withConnection } from '../../cluster/connect.ts';
import { EXPORT_WAIT_SECONDS, fromEpochOf, readCheckpoint } from '../export/export-flags.ts';

interface Flags extends ConnectionFlags {
  readonly state: string;
  readonly key?: string;
  readonly every?: string;
  readonly metricsListen?: string;
  readonly bundle?: string;
  readonly output?: string;
  readonly close?: readonly string[];
}

const EVERY_MS_MIN = 1_000;
const EVERY_MS_MAX = DAY_MS;

export function register(audit: Command): void {
  const command = audit
    .command('witness <url>')
    .option('--state <dir>', 'where to keep what witnesses have seen', 'witness-state')
    .option('--key <key>', "the witness's verifier key, to check its cosignatures")
    .option('--every <time>', 'repeat at this interval, from 1s to 24h, also after failures')
    .option(
      '--metrics-listen <host:port>',
      'with --every: serve metrics for Prometheus at /metrics',
    )
    .addOption(
      new Option(
        '--bundle <folder>',
        'prove to auditors that the witness has seen this bundle',
      ).conflicts('every'),
    )
    .option('-o, --output <file>', 'with --bundle: the file for that proof')
    .addOption(
      new Option(
        '--close <cluster>',
        'after a restore or promotion: close the logs of this former cluster at the witness, permanently; repeatable',
      )
        .argParser((text, before?: string[]) => [...(before ?? []), clusterIdOf(text)])
        .conflicts('every'),
    );
  withConnection(command, EXPORT_WAIT_SECONDS).action(run);
}

async function run(address: string, flags: Flags): Promise<void> {
  const { output, metricsListen } = flags;
  const [url, key, everyMs, bundle] = [
    urlOf(address),
    keyOf(flags),
    intervalOf(flags),
    bundleOf(flags),
  ];
  const { WitnessJob } = await import('./job.ts');
  await interruptible(async (signal) => {
    const job = new WitnessJob({ url, key, signal, timeoutMs: flags.wait.ms }, flags.state, flags);
    if (everyMs !== null) return job.repeat(everyMs, metricsListen);
    const round = await job.once({ bundle, close: flags.close });
    if (output !== undefined) writeAtomic(dirname(output), basename(output), round.evidence);
    job.print(round);
  });
}

/**
 * Validates a witness's URL, and returns it without a trailing `/add-checkpoint` or slash. It may
 * contain no credentials or query, because it is printed and used as a metric label.
 */
function urlOf(address: string): string {
  const url = URL.parse(address);
  if (url === null || !/^https?:$/.test(url.protocol) || url.href !== url.origin + url.pathname)
    throw new MisuseError(
      'a witness has a URL such as https://witness.example.com, without a user or a query',
    );
  return url.href.replace(/(\/add-checkpoint)?\/*$/, '');
}

function keyOf({ key }: Flags): VerifierKey | null {
  if (key === undefined) return null;
  return misuseOnError('--key', () => {
    if (parseKey(key).type === KEY_TYPE.cosignature) return parseVerifierKey(key);
    throw new Error("this is a log's key, and not a witness's");
  });
}

function intervalOf({ every, metricsListen }: Flags): number | null {
  checkListen('--metrics-listen', metricsListen);
  if (every === undefined) {
    if (metricsListen !== undefined) throw new MisuseError('--metrics-listen needs --every');
    return null;
  }
  const ms = parseDuration('--every', every);
  if (ms >= EVERY_MS_MIN && ms <= EVERY_MS_MAX) return ms;
  throw new MisuseError(`--every takes 1s to 24h, got '${every}'`);
}

function clusterIdOf(text: string): string {
  if (/^[0-9a-f]{32}$/.test(text)) return text;
  throw new MisuseError(
    `--close takes a cluster's id of 32 hex digits, as in its policy, got '${text}'`,
  );
}

function bundleOf({ bundle, output }: Flags): RoundOptions['bundle'] {
  if (bundle === undefined && output === undefined) return undefined;
  if (bundle === undefined || output === undefined)
    throw new MisuseError('--bundle and --output need each other');
  if ((resolve(output) + sep).startsWith(resolve(bundle) + sep))
    throw new MisuseError('--output must be outside the bundle, which allows no extra files');
  misuseOnError(`--output ${output}`, () => {
    accessSync(dirname(output), constants.W_OK);
    if (statSync(output, { throwIfNoEntry: false })?.isFile() === false)
      throw new Error('it is not a file');
  });
  const checkpoint = readCheckpoint(join(bundle, 'epochs', 'checkpoint'), '--bundle');
  return { checkpoint, fromEpoch: misuseOnError(`--bundle ${bundle}`, () => fromEpochOf(bundle)) };
}
