import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync } from 'node:fs';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { Institution, Loan, openInstitution, parseCharter, standingOf } from '../../bank/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { checkoutFiles } from '../sources.ts';
import { connect, UNITS } from './support/cluster.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { guard } from './support/guard.ts';
import { groupMembers } from './support/processes.ts';

/** With empty caches nearly all of this goes into downloads and compilers. */
const BUDGET_MS = 400_000;
const ROOT = join(import.meta.dirname, '../..');
const PAGE = readFileSync(join(ROOT, 'docs/develop/clients.md'), 'utf8');
const ADDRESSES_OF_UP = /127\.0\.0\.1:7401\S*/g;

/** Each language has a line of shell that succeeds if the machine has what the page asks for. */
const LANGUAGES = [
  ['Python', `python3 -c 'import ensurepip, sys; assert sys.version_info >= (3, 11)'`],
  ['Go', `go list -f '{{context.ReleaseTags}}' runtime | grep -F go1.26`],
  ['Java', 'command -v mvn && javac --release 17 --version'],
] as const;

const succeeds = (line: string) => spawnSync('sh', ['-c', line]).status === 0;

/** Gives a block of code below a heading of the page, by default the first. */
function blockOf(heading: string, index = 0, page = PAGE): string {
  return [...page.split(`# ${heading}\n`)[1]!.matchAll(/```\w+\n(.*?)\n```/gs)][index]![1]!;
}

/** Starts three zones of which the first leads all units, so that its loss hits any account. */
async function start() {
  const cluster = await LocalCluster.create({
    dataDir: tempFolder(onTestFinished),
    units: UNITS,
    zones: 3,
    leaderWeights: [1, 0, 0],
    command: SERVER_COMMAND,
    overrides: { consensus: TOLERANT },
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  return { cluster, client: connect(onTestFinished, cluster.addresses) };
}

/** Passes connections on to a server. While `losesAnswers` is set, only requests get through. */
async function linkTo(address: string) {
  const link = { address: '', losesAnswers: false };
  const listener = createServer((near) => {
    const far = createConnection(Number(address.split(':')[1]), '127.0.0.1');
    near.pipe(far);
    far.on('data', (bytes) => link.losesAnswers || near.write(bytes));
    near.on('error', () => {}).on('close', () => far.destroy());
    far.on('error', () => {}).on('close', () => near.destroy());
  });
  onTestFinished(() => void listener.close());
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  link.address = `127.0.0.1:${(listener.address() as AddressInfo).port}`;
  return link;
}

/** The examples of a language share a copy of the files that they need, where nothing is built yet. */
const copies = new Map<string, string>();
const afterFile = forFile();

function copyFor(language: string): string {
  if (copies.has(language)) return copies.get(language)!;
  const folder = tempFolder(afterFile);
  for (const path of checkoutFiles(ROOT, 'all')) {
    if (/^(docs\/clients|proto)\//.test(path)) cpSync(join(ROOT, path), join(folder, path));
  }
  copies.set(language, folder);
  return folder;
}

/** Runs the page's commands, without the line of the other program. */
function runExample(language: string, program: 'pay' | 'lend', addresses: readonly string[]) {
  const cwd = copyFor(language);
  const other = program === 'pay' ? /^.*\blend\b.*$/im : /^.*\bpay\b.*$/im;
  const script = blockOf(language).replace(other, '').replace(ADDRESSES_OF_UP, addresses.join(','));
  const child = spawn('sh', ['-ec', script], { cwd, detached: true });
  const guarded = guard('kill -9 "-$1"', String(child.pid));
  onTestFinished(() => {
    if (groupMembers(child.pid!).length > 0) process.kill(-child.pid!, 'SIGKILL');
    guarded.release();
  });
  const closed = once(child, 'close');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (bytes: Buffer) => {
      output += bytes.toString();
    });
  }
  const says = async (start: string): Promise<string> => {
    for (let line = await lines.next(); !line.done; line = await lines.next()) {
      if (line.value.includes(start)) return line.value.slice(line.value.indexOf(start));
    }
    await closed;
    throw new Error(`the example ended before it said "${start}":\n${output}`);
  };
  const pay = (cents: number) => {
    child.stdin.write(`${cents}\n`);
    return says(program === 'pay' ? 'pay ' : 'repay ');
  };
  const end = async () => {
    child.stdin.end();
    await closed;
    return { code: child.exitCode, output };
  };
  return { says, pay, end };
}

/** On a busy machine servers repeat requests too, so any transfer may be found booked already. */
const byAnyTry = (line: string) =>
  line.replace(' by an earlier try', '').replace('ID_ALREADY_FAILED', 'EXCEEDS_CREDITS');

test.for(LANGUAGES)(
  'the example in %s books each payment once, through a lost answer and a killed leader',
  { timeout: BUDGET_MS },
  async ([language, probe], { skip }) => {
    skip(
      !succeeds(probe),
      `this machine lacks the ${language} that docs/develop/clients.md asks for`,
    );
    const { cluster, client } = await start();
    const link = await linkTo(cluster.addresses[0]!);
    const example = runExample(language, 'pay', [link.address, ...cluster.addresses]);
    const wallet = BigInt((await example.says('wallet 0x')).split(' ')[1]!);
    const said = [await example.says('deposit'), await example.pay(2500), await example.pay(9000)];

    link.losesAnswers = true;
    said.push(await example.pay(1000));
    expect(said.at(-1)).toContain('booked by an earlier try');

    await until('server 1 to lead all units', 60_000, async () =>
      (await client.topology()).units.every(({ leaderServerId }) => leaderServerId === 1),
    );
    cluster.kill(1, 'SIGKILL', { hold: true });
    said.push(await example.pay(500));

    expect(said.map(byAnyTry)).toEqual(blockOf('The examples').split('\n').slice(1).map(byAnyTry));
    const wentOn = expect.stringContaining(`${cluster.addresses[0]}: `);
    expect(await example.end()).toEqual({ code: 0, output: wentOn });
    expect(await client.lookupAccounts([wallet])).toMatchObject([
      { creditsPosted: 10_000n, debitsPosted: 4_000n },
    ]);
  },
);

test.for(LANGUAGES)(
  'the example in %s opens a loan, draws with a note, and repays once though its server is killed',
  { timeout: BUDGET_MS },
  async ([language, probe], { skip }) => {
    skip(
      !succeeds(probe),
      `this machine lacks the ${language} that docs/develop/clients.md asks for`,
    );
    const { cluster, client } = await start();
    const tutorial = readFileSync(join(ROOT, 'docs/start.md'), 'utf8');
    const charter = parseCharter(JSON.parse(blockOf('Open a bank', 0, tutorial)));
    await openInstitution(client, charter);
    const link = await linkTo(cluster.addresses[0]!);
    // A slow answer sends the example to its next address, so the first few all lead to server 1.
    const example = runExample(language, 'lend', [
      ...new Array<string>(5).fill(link.address),
      cluster.addresses[1]!,
    ]);
    const borrower = BigInt((await example.says('borrower ')).split(' ')[1]!);
    const said = [await example.says('draw'), await example.pay(10_000)];
    expect(said[1]).toContain('owes 350000');
    const institution = await Institution.load(client, charter.ledger);
    const standing = async () => standingOf(await Loan.load(institution, borrower));

    link.losesAnswers = true;
    const unanswered = example.pay(20_000);
    await until('the repayment', 60_000, async () => (await standing()).principal === 330_000n);
    cluster.kill(1, 'SIGKILL', { hold: true });
    said.push(await unanswered, await example.pay(30_000));

    expect(said[2]).toContain('booked by an earlier try');
    const printed = blockOf('The examples', 1).split('\n').slice(1);
    expect(said.map(byAnyTry)).toEqual(printed.map(byAnyTry));
    expect(await example.end()).toEqual({ code: 0, output: expect.stringContaining(link.address) });
    expect(await standing()).toMatchObject({ principal: 300_000n, current: 300_000n });
    const { rows } = await client.transferPage({ reference: 'INV-1042', notes: true });
    expect(rows).toMatchObject([{ amount: 360_000n, note: { text: 'Delivery van' } }]);
  },
);

test('grpcurl opens an account by reflection alone', { timeout: 60_000 }, async ({ skip }) => {
  skip(!succeeds('command -v grpcurl'), 'this machine has no grpcurl');
  const { cluster, client } = await start();
  const script = blockOf('Reflection').replace(ADDRESSES_OF_UP, cluster.addresses[0]!);
  const ran = spawnSync('sh', ['-ec', script], { encoding: 'utf8', timeout: 30_000 });
  expect([ran.status, ran.stderr]).toEqual([0, '']);
  expect(ran.stdout).toMatch(/evenkeel\.v1\.Ledger\n.*bytes debit_account_id.*"id": /s);
  expect(await client.lookupAccounts([1n])).toMatchObject([{ ledger: 978 }]);
});
