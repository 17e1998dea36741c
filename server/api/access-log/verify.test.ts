import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { folderSource, type LogSource, NoAccessLog } from './source.ts';
import { editLines, firstFile, openLog, record, relinked } from './testing/logs.ts';
import { verifyAccessLogs } from './verify.ts';

/** Server 1 has seven lines, of which server 2 has noted the second, fourth and sixth. */
async function twoServers() {
  const [one, two] = [openLog(), openLog()];
  for (let line = 1; line <= 7; line += 1) {
    await one.log.write(record());
    if (line % 2 === 0) await two.log.recordHead('calls', 1, (await one.log.heads()).calls);
  }
  const sources = [folderSource(1, one.folder), folderSource(2, two.folder)] as const;
  const found = async () => {
    const { chains, sound } = await verifyAccessLogs(sources);
    const all = chains.flatMap(({ findings }) =>
      findings.map(({ code, line }) => `${code} ${line}`),
    );
    expect(sound).toBe(all.length === 0);
    return all;
  };
  return { one, two, sources, found };
}

const changeThird = (lines: string[]) => lines.with(2, lines[2]!.replace('ann', 'bob'));
const failing = (server: number, error: Error): LogSource => ({
  server,
  page: () => Promise.reject(error),
});

it('reports what no peer has witnessed, whatever a server records of itself', async () => {
  const { one, sources } = await twoServers();
  await one.log.recordHead('calls', 1, (await one.log.heads()).calls);
  const { sound, chains } = await verifyAccessLogs(sources);
  expect(sound).toBe(true);
  expect(chains.find(({ chain }) => chain === 'calls')).toMatchObject({
    lastLine: 7,
    notedLine: 6,
  });
});

it.each<[string, (lines: string[]) => string[], string[]]>([
  ['a changed line', changeThird, ['line_changed 3']],
  ['a rewritten chain', (lines) => relinked(changeThird(lines)), ['chain_rewritten 3']],
  ['a removed line', (lines) => lines.toSpliced(2, 1), ['lines_missing 3']],
  ['a doubled line', (lines) => lines.toSpliced(2, 0, lines[2]!), ['lines_out_of_order 3']],
  ['a cut beginning', (lines) => lines.slice(2), ['lines_missing 1']],
  ['a cut tail', (lines) => lines.slice(0, 5), ['tail_cut 6']],
  [
    'a cut after damage',
    (lines) => lines.with(2, '{}').slice(0, 4),
    ['line_damaged 3', 'tail_cut 5'],
  ],
])('finds %s', async (_what, edit, expected) => {
  const { one, found } = await twoServers();
  editLines(firstFile(one.folder), edit);
  expect(await found()).toEqual(expected);
});

it('finds a deleted log, also after a new one has outgrown it and was witnessed', async () => {
  const { one, two, found } = await twoServers();
  rmSync(join(one.folder, 'access-log'), { recursive: true });
  expect(await found()).toEqual(['log_deleted 1']);
  const { log } = openLog(one.folder);
  await Promise.all(Array.from({ length: 9 }, () => log.write(record({ who: 'cert:bob' }))));
  await two.log.recordHead('calls', 1, (await log.heads()).calls);
  expect(await found()).toEqual(['chain_rewritten 1']);
});

it('finds that a witnessed head was removed', async () => {
  const { two, found } = await twoServers();
  editLines(firstFile(two.folder, 'noted-calls'), (lines) => lines.toSpliced(1, 1));
  expect(await found()).toEqual(['lines_missing 2']);
});

it('excuses an older release only if no log of it was ever witnessed', async () => {
  const { sources } = await twoServers();
  const withWitness = (source: LogSource) => verifyAccessLogs([sources[1], source]);
  expect(await withWitness(failing(3, new NoAccessLog()))).toMatchObject({
    sound: true,
    withoutLog: [3],
    notAsked: [1],
  });
  for (const source of [failing(1, new NoAccessLog()), failing(3, new Error('down'))])
    expect(await withWitness(source)).toMatchObject({
      sound: false,
      unread: [{ server: source.server }],
    });
});
