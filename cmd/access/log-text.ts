import { linesText } from '../../server/api/access-log/chain-check.ts';
import { escaped } from '../../server/api/access-log/format.ts';
import type { ServerRecord } from '../../server/api/access-log/records.ts';
import type { AccessLogVerdict, ChainVerdict } from '../../server/api/access-log/verify.ts';
import { table } from '../../tools/terminal/show.ts';

export const RECORD_HEADER = [
  'time',
  'server',
  'who',
  'from',
  'call',
  'outcome',
  'count',
  'detail',
];

export async function* recordRows(records: AsyncIterable<ServerRecord>): AsyncGenerator<string[]> {
  for await (const { time, server, who, from, call, outcome, count, detail } of records)
    yield [time, `${server}`, ...[who, from, call, outcome].map(cell), `${count}`, escaped(detail)];
}

/**
 * Formats a table cell: `-` if empty, and quoted if it contains whitespace, quotes or backslashes,
 * so that a hostile name cannot pose as several columns.
 */
function cell(text: string): string {
  if (text === '') return '-';
  return escaped(/[\s"\\]/.test(text) ? JSON.stringify(text) : text);
}

export function unreadText(server: number, { message }: Error): string {
  return `server ${server} was not read in full: ${escaped(message)}`;
}

export function verdictText({ chains, unread, withoutLog, notAsked }: AccessLogVerdict): string {
  const rows = chains.filter(({ chain }) => !chain.startsWith('noted-')).map(chainRow);
  const findings = chains.flatMap(({ server, chain, findings: found }) =>
    found.map(({ code, message }) => `server ${server}, ${chain}: ${code}: ${message}`),
  );
  return [
    table([['server', 'chain', 'has', 'noted by no other server'], ...rows]),
    '',
    ...withoutLog.map((server) => `server ${server} runs a release that keeps no access log`),
    ...notAsked.map((server) => `server ${server} was noted by peers, but its log was not given`),
    ...unread.map(({ server, error }) => unreadText(server, error)),
    ...findings,
    conclusion(findings.length, unread.length),
  ].join('\n');
}

function chainRow({
  server,
  chain,
  firstLine,
  lastLine,
  notedLine,
  unnotedSince,
}: ChainVerdict): string[] {
  const has = lastLine === 0 ? 'no lines' : linesText(firstLine, lastLine);
  const unnoted = linesText(Math.max(firstLine, notedLine + 1), lastLine);
  return [
    `${server}`,
    chain,
    has,
    unnotedSince === null ? '-' : `${unnoted}, since ${unnotedSince}`,
  ];
}

function conclusion(findings: number, unread: number): string {
  if (findings > 0)
    return 'The access logs fail the check. Preserve the logs of all servers as evidence.';
  return unread > 0 ? 'Not all access logs could be checked.' : 'The access logs are intact.';
}
