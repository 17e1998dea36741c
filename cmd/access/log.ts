import { type Command, Option } from 'commander';
import { NS_PER_MS } from '../../proto/time.ts';
import { escaped } from '../../server/api/access-log/format.ts';
import { type RecordFilter, readRecords } from '../../server/api/access-log/records.ts';
import type { LogSource } from '../../server/api/access-log/source.ts';
import { verifyAccessLogs } from '../../server/api/access-log/verify.ts';
import { archivedSources } from '../../tools/backup/archived-access-log.ts';
import { openStore } from '../../tools/backup/store/open-store.ts';
import { EXIT_FAILED, FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { printing, printLine, printTable } from '../../tools/terminal/output.ts';
import { parseId } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { parseTimestamp } from '../../tools/terminal/time.ts';
import { withServers } from '../cluster/connect.ts';
import { withTimes } from '../ledger/filter.ts';
import { type IdentityFlags, identitiesIn, identityOption } from '../options/backup-keys.ts';
import { asList } from '../options/list.ts';
import { type SourceFlags, withSources } from './log-sources.ts';
import { RECORD_HEADER, recordRows, unreadText, verdictText } from './log-text.ts';

interface Flags extends SourceFlags, IdentityFlags {
  readonly transfer?: string;
  readonly account?: string;
  readonly customer?: string;
  readonly backup?: string;
  readonly from?: string;
  readonly to?: string;
  readonly who?: readonly string[];
  readonly verify?: true;
}

/**
 * Exit code of `access log --verify` when no tampering was found, but some logs were unreadable.
 */
const EXIT_UNREAD = 3;

export function register(access: Command): void {
  const log = access.command('log');
  withTimes(asList(withServers(log)))
    .option('--who <names...>', 'only calls by these callers, such as cert:cards')
    .option('--transfer <id>', 'only calls that sent this transfer, or erased its note')
    .option('--account <id>', 'only calls that read this account, or gave an order for it')
    .option('--customer <number>', "like --account, for a bank's customer and all their accounts")
    .option('--backup <place>', "also read the logs that 'backup --access-log' has archived there")
    .addOption(identityOption())
    .addOption(
      new Option(
        '--data <folders...>',
        'read these data folders instead of asking servers',
      ).conflicts('servers'),
    )
    .addOption(
      new Option(
        '--verify',
        "verify each log's hash chain, and compare it with what the other servers recorded of it",
      ).conflicts(['from', 'to', 'who', 'transfer', 'account', 'customer', 'backup']),
    )
    .action((flags: Flags) => {
      const filter = filterOf(flags);
      return withSources(flags, (sources) =>
        flags.verify
          ? verify(sources, flags)
          : withArchived(flags, (archived) => list([...archived, ...sources], filter, flags)),
      );
    });
}

async function withArchived(
  flags: Flags,
  use: (sources: readonly LogSource[]) => Promise<void>,
): Promise<void> {
  if (flags.backup === undefined) return use([]);
  const identities = await identitiesIn(flags);
  const store = await openStore(flags.backup, new AbortController().signal);
  try {
    if ((await store.names('')).length === 0)
      throw new MisuseError(`--backup: ${store.name} has no backup`);
    await use(await archivedSources(store, identities));
  } finally {
    store.close();
  }
}

function filterOf(flags: Flags): RecordFilter {
  const { from, to, who = [] } = flags;
  const ids = (['transfer', 'account', 'customer'] as const).flatMap((kind) =>
    flags[kind] === undefined ? [] : [[kind, parseId(`--${kind}`, flags[kind])] as const],
  );
  const subject = ids.length === 0 ? undefined : Object.fromEntries(ids);
  const toMillis = (ns: bigint) => Number(ns / NS_PER_MS);
  const fromMs = from === undefined ? 0 : toMillis(parseTimestamp('--from', from));
  const toMs = to === undefined ? Infinity : toMillis(parseTimestamp('--to', to, 'end'));
  if (fromMs > toMs) throw new MisuseError(`--from ${from} is after --to ${to}`);
  for (const name of who.filter((one) => !/:|^(local|nobody)$/.test(one)))
    console.error(`warning: --who ${name} matches no caller; write cert:${name} or token:${name}`);
  return { fromMs, toMs, names: who, subject };
}

async function list(
  sources: readonly LogSource[],
  filter: RecordFilter,
  { json }: Flags,
): Promise<void> {
  const unread = new Map<number, Error>();
  const records = readRecords(sources, filter, (server, error) => unread.set(server, error));
  await printing(async (signal) => {
    if (json) for await (const record of records) await printLine(escaped(toJson(record)), signal);
    else await printTable(RECORD_HEADER, recordRows(records), signal);
  });
  if (unread.size === 0) return;
  const reasons = [...unread].map(([server, error]) => unreadText(server, error));
  throw new FailedError(`the list is not complete: ${reasons.join('; ')}`, {
    code: 'access_log_unread',
  });
}

async function verify(sources: readonly LogSource[], { json }: Flags): Promise<void> {
  const progress = new ProgressLine();
  progress.step('checking the access logs');
  const verdict = await verifyAccessLogs(countingBytes(sources, progress));
  progress.stop();
  const unread = verdict.unread.map(({ server, error }) => ({ server, message: error.message }));
  console.log(
    json ? escaped(toJson({ ...verdict, unread, ok: verdict.sound })) : verdictText(verdict),
  );
  if (verdict.chains.some(({ findings }) => findings.length > 0)) process.exitCode = EXIT_FAILED;
  else if (unread.length > 0) process.exitCode = EXIT_UNREAD;
}

function countingBytes(sources: readonly LogSource[], progress: ProgressLine): LogSource[] {
  let bytes = 0;
  return sources.map((source) => ({
    server: source.server,
    page: async (...args) => {
      const page = await source.page(...args);
      bytes += page.lines.length;
      progress.update(
        `checking server ${source.server}, ${Math.round(bytes / 2 ** 20)} MiB so far`,
      );
      return page;
    },
  }));
}
