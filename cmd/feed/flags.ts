import { MisuseError } from '../../tools/terminal/exit.ts';
import { afterOf } from '../ledger/watch.ts';

export interface FeedFlags {
  readonly name: string;
  readonly from?: string;
  readonly notes?: true;
  readonly until?: 'now';
  readonly metricsListen?: string;
  readonly acceptLost?: readonly string[];
}

/** Such a name can stand as it is in the name of a schema, a topic and a file. */
const NAME = /^[a-z][a-z0-9_]{0,39}$/;
const PORT_MAX = 65_535;
/** A target keeps its beginning for good, so a mistyped year would leave it empty, with no lag. */
const AHEAD_DAYS_MAX = 31;
const MS_PER_DAY = 86_400_000;

/** Checks the flags that all targets share, and gives the time after which a new one begins. */
export function checkFlags({ name, from, metricsListen }: FeedFlags): { readonly after: bigint } {
  if (!NAME.test(name)) {
    throw new MisuseError(
      `--name takes a small letter, then up to 39 small letters, digits and _, got '${name}'`,
    );
  }
  if (metricsListen !== undefined && !(Number(/^.+:(\d+)$/.exec(metricsListen)?.[1]) <= PORT_MAX))
    throw new MisuseError(`--metrics-listen takes host:port, got '${metricsListen}'`);
  const after = afterOf(from === 'now' ? undefined : (from ?? '0'));
  if (after / 1_000_000n > Date.now() + AHEAD_DAYS_MAX * MS_PER_DAY)
    throw new MisuseError(`--from may lie up to ${AHEAD_DAYS_MAX} days ahead, got '${from}'`);
  return { after };
}

export function addFormerCluster(id: string, before: readonly string[] = []): string[] {
  if (/^[0-9a-f]{32}$/.test(id)) return [...before, id];
  throw new MisuseError(`--accept-lost takes the id of a former cluster, got '${id}'`);
}

/** Commander's own refusal would repeat the arguments, and with them a password in the address. */
export function checkOneTarget(args: readonly string[]): void {
  if (args.length === 1) return;
  throw new MisuseError(
    `a feed takes one target, got ${args.length} arguments: run a feed for each, and put quotes around an address with spaces`,
  );
}
