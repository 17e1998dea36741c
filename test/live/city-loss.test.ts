import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { parseId } from '../../client/index.ts';
import { readReport } from '../../tools/promote/report.ts';
import type { CityAnswer, CityLookup } from './support/city-programs.ts';
import { CityRunbook, KILL } from './support/city-runbook.ts';
import { Command } from './support/command.ts';
import { mayOverlay } from './support/machines.ts';
import { MACHINES, mayIsolate, on } from './support/networks.ts';

const SOON = { timeout: 90_000, interval: 200 };
const NEAR = MACHINES.slice(0, 2).map(({ folder }) => folder);
/** With equal lines the far server's logs would end almost at a cut. */
const SLOW_LINE = { from: 'hz1', to: 'sh1', delayMs: 400 };

function startPrograms({ root }: CityRunbook, ...args: string[]): Command {
  const program = [
    ...on('office'),
    process.execPath,
    join(import.meta.dirname, 'support/city-programs.ts'),
  ];
  return new Command(onTestFinished, args, {}, root, program);
}

function jsonLines<T>(text: string): T[] {
  return (text.match(/^\{.*\}(?=\n)/gm) ?? []).map((line) => JSON.parse(line) as T);
}

async function find(runbook: CityRunbook, answers: readonly CityAnswer[]): Promise<CityLookup> {
  writeFileSync(join(runbook.root, 'answers.json'), JSON.stringify(answers));
  const finder = startPrograms(runbook, 'find', 'answers.json');
  await finder.says('stdout', /\}\n/, SOON.timeout);
  return JSON.parse(finder.stdout) as CityLookup;
}

/** The books must hold these transfers, each once, and nothing else. */
function expectExactly({ timestamps, totals }: CityLookup, answers: readonly CityAnswer[]): void {
  const once = [...new Map(answers.map((answer) => [answer.id, answer])).values()];
  expect(once.filter(({ id }) => !(id in timestamps))).toEqual([]);
  const sum = (side: 'debit' | 'credit', account: string): string =>
    `${once.reduce((all, one) => (one[side] === account ? all + BigInt(one.amount) : all), 0n)}`;
  expect(Object.keys(totals)).toHaveLength(4);
  for (const [account, posted] of Object.entries(totals))
    expect(posted).toEqual([sum('debit', account), sum('credit', account)]);
}

const idsOf = (some: readonly { readonly id: string }[]): string[] =>
  some.map(({ id }) => `${parseId(id)}`).sort();

test('a bank outlives its first city, and accounts for every acknowledged transfer', async ({
  skip,
}) => {
  skip(
    !mayIsolate() || !mayOverlay(),
    'it needs root, overlayfs, ip, curl, useradd and util-linux',
  );
  const runbook = await CityRunbook.boot();
  const { root, office, far, near } = runbook;
  const inOffice = (...lines: string[]) => runbook.type(office, lines);
  await runbook.deploy(() => {
    const file = join(root, 'retail/hz1-1/config.json');
    writeFileSync(
      file,
      JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), links: [SLOW_LINE] }),
    );
  });
  await inOffice(
    ...['operator', 'reader', 'writer', 'auditor'].map(
      (role) => `evenkeel access grant cert:ann ${role}`,
    ),
  );

  // Under load, an auditor takes the policy and keeps a checkpoint.
  const programs = startPrograms(runbook, 'book');
  const answers = () => jsonLines<CityAnswer>(programs.stdout);
  await programs.says('stdout', /"isOfChain":true/, SOON.timeout);
  await inOffice('evenkeel audit policy > policy.txt', 'evenkeel audit export before');
  await inOffice(
    'evenkeel audit verify before --policy policy.txt',
    'cp before/epochs/checkpoint kept',
  );
  await expect
    .poll(async () => (await office('evenkeel status')).said, SOON)
    .toMatch(/server 3 can be promoted; about the last \d{3,} ms/);
  await sleep(2_000);

  // The first city goes dark, and its disks are put aside.
  await inOffice(NEAR.map((line) => `ip link set ${line} down`).join('; '));
  const lostMs = Date.now();
  await runbook.typeNear(KILL);
  const places = NEAR.map(
    (name) => [join(root, name, 'lib/evenkeel'), join(root, 'aside', name)] as const,
  );
  const putAside = () => places.map(([mounted, aside]) => renameSync(mounted, aside));
  mkdirSync(join(root, 'aside'));
  putAside();

  const [stop, look, confirm, start] = runbook.promoting;
  const code = /--confirm (\w+)/.exec(await runbook.type(far, [stop!, look!]))![1]!;
  const confirmedMs = Date.now();
  await runbook.type(far, [confirm!.replace('CODE', code), start!]);
  await inOffice("scp 'root@10.1.0.1:/var/lib/evenkeel/former-cluster-*/report.json' .");
  const report = readReport(join(root, 'report.json'));
  for (const isCareful of [true, false])
    await programs.says(
      'stdout',
      new RegExp(`"isCareful":${isCareful},"bySuccessor":true`),
      SOON.timeout,
    );

  // The old servers come back while the programs still book and know their addresses.
  for (const [mounted, aside] of places) renameSync(aside, mounted);
  await inOffice(...NEAR.map((line) => `ip link set ${line} up`));
  const returnedMs = Date.now();
  await runbook.typeNear(['systemctl start evenkeel']);
  for (const shell of near) {
    await expect
      .poll(async () => (await shell('cat /var/log/journal')).said, SOON)
      .toContain(`succeeded by cluster ${report.clusterId}`);
    const runs = 'grep -qs evenkeel "/proc/$(cat /run/server.pid)/cmdline"';
    await expect.poll(async () => (await shell(runs)).code, SOON).not.toBe(0);
  }
  const fencedMs = Date.now();
  putAside();
  programs.signal('SIGTERM');
  expect(await programs.ended, programs.stderr).toMatchObject({ code: 0 });

  // A transfer is kept if it has the timestamp that was acknowledged.
  const all = answers();
  const former = all.filter(({ bySuccessor }) => !bySuccessor);
  const promoted = await find(runbook, all);
  const lost = former.filter(({ id, timestamp }) => promoted.timestamps[id] !== timestamp);
  const missing = former.filter(({ id }) => !(id in promoted.timestamps));
  expect(report.isLossless).toBe(false);
  expect(lost.filter(({ timestamp }) => BigInt(timestamp) < BigInt(report.resendFrom))).toEqual([]);
  expect(missing.filter(({ isCareful }) => isCareful)).toEqual([]);
  expect(new Set(lost.map(({ isCareful }) => isCareful)).size).toBe(2);
  expect(new Set(lost.map(({ isOfChain }) => isOfChain)).size).toBe(2);
  expectExactly(
    promoted,
    all.filter(({ id }) => id in promoted.timestamps),
  );

  // Salvage names exactly what the careless program has lost, and books it.
  const salvage = `evenkeel salvage ${places.map(([, aside]) => aside).join(' ')} --report report.json --json`;
  type Line = { id: string; kind: string; state?: string; committed?: boolean };
  const listed = jsonLines<Line>(await inOffice(salvage));
  expect(idsOf(listed.filter(({ state, committed }) => state === 'missing' && committed))).toEqual(
    idsOf(missing),
  );
  expect(listed.at(-1)).toMatchObject({ missing: missing.length, different: 0, warnings: [] });
  expect(jsonLines(await inOffice(`${salvage} --book`)).at(-1)).toMatchObject({
    ok: true,
    booked: missing.length,
  });

  await runbook.takeWayBack();
  await inOffice('evenkeel audit export after --since kept');
  const verdict = await inOffice(
    'evenkeel audit verify after --policy new-policy.txt --former-policy policy.txt --since kept',
  );
  expect(verdict).toMatch(/are unchanged at the start of evenkeel\/.*^VERIFIED$/ms);

  // The new servers have everything without the promoted one.
  await runbook.type(far, KILL);
  expectExactly(await find(runbook, all), all);

  const count = (some: readonly CityAnswer[]) => new Set(some.map(({ id }) => id)).size;
  const servedMs = all.find(({ bySuccessor }) => bySuccessor)!.atMs;
  const figures = {
    'transfers acknowledged': count(all),
    'of these, by the former cluster': count(former),
    'of these, in chains': count(former.filter(({ isOfChain }) => isOfChain)),
    'entries cut off': report.units.reduce((sum, unit) => sum + unit.entriesCutOff, 0),
    'crossings open at the cut': report.units.reduce((sum, unit) => sum + unit.openCrossings, 0),
    'acknowledged and lost': lost.length,
    'sent again': count(all.filter(({ isRepeat }) => isRepeat)),
    salvaged: missing.length,
    'delay of the slow line, ms': SLOW_LINE.delayMs,
    'RPO, ms': former.at(-1)!.atMs - lost[0]!.atMs,
    'RTO, ms': servedMs - lostMs,
    'from the confirmation to the first transfer, ms': servedMs - confirmedMs,
    'until the old servers had stopped, ms': fencedMs - returnedMs,
  };
  console.log(
    Object.entries(figures)
      .map(([name, value]) => `${name}: ${value}`)
      .join('\n'),
  );
}, 600_000);
