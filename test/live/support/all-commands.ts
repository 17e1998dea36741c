/**
 * Runs each command that takes `--servers`, and prints how each has ended as the last line. It is
 * one process, because starting one for each takes minutes. A socket that a command leaves open keeps
 * this process from ending, as it would the command.
 *
 * Arguments: an empty folder, the servers, and the seconds for `--wait`.
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { inParallel } from '../../../bank/basics/in-parallel.ts';
import { errorJson } from '../../../cmd/exit-with.ts';
import { createProgram } from '../../../cmd/program.ts';
import { LOG_FORMAT_VERSION } from '../../../server/core/log/log.ts';
import { openDataFolder } from '../../../server/system/files/data-folder.ts';
import {
  confirmationOf,
  type PromotionFindings,
  signReport,
} from '../../../tools/promote/report.ts';
import { EVENKEEL } from './command.ts';

const AT_ONCE = 12;
/** These end the process or print their errors themselves, so each gets a process of its own. */
const APART = ['feed', 'compare'];
const [folder, servers, wait] = process.argv.slice(2) as [string, string, string];

/**
 * Required arguments get this, which names nothing in the cluster. So the cluster stays as it is.
 */
const NOTHING = '99';

/** These commands would refuse that before they ask a server. */
const ARGUMENTS: Readonly<Record<string, string>> = {
  'access grant': 'cert:cards reader',
  'access revoke': 'cert:cards reader',
  'access revoke-name': 'cert:cards',
  'account credit': '99 1 --value-day 2024-01-01',
  'member add': '2 --zone hz1 --address 127.0.0.1:1 --peer-address 127.0.0.1:2',
  'unit move': '99 --from 98 --to 99',
  'unit keepers': '98 99',
  'zone add': 'far --city far',
  'unit place': '99 --anywhere',
  'zone set': 'nowhere --city far',
  'ledger add': '978 EUR',
  transfer: '98 99 1 --ledger 99',
  'account claim': '99 DE89370400440532013000',
  'block add': '99 --debits --reason order',
  watch: '--from 0 --count 1',
  feed: './lake --until now',
  'bank open': 'bank.json',
  'bank close-year': '2024 --into 3000 --institution 99',
  'day close': '2024-01-01 --institution 99',
  'loan open': '99 --product 99 --limit 99',
  'loan correct': '99 --day 2024-01-01 --draw 1',
  'loan refund': '99 all --reason why',
  'loan waive': '99 --fees all --reason why',
  replay: 'book.csv',
  compare: 'balances.csv --ledger 99',
  backup: './backup',
  archive: '--before 2020-01-01 --backup ./nothing',
  salvage: 'old --report report.json',
  'audit export': './export',
  'audit prove consistency': './consistency --since checkpoint',
};

process.chdir(folder);
const terms = [{ product: 1, from: '2024-01-01', rate: '36%', dayCount: 'ACT/360' }];
const bank = {
  name: 'mini',
  ledger: 7001,
  scale: 2,
  timeZone: 'UTC',
  firstDay: '2024-01-01',
  terms,
};
writeFileSync('bank.json', JSON.stringify(bank));
writeFileSync('balances.csv', 'account,day,balance\n1,2024-01-01,0\n');
const base64 = (bytes: number): string => Buffer.alloc(bytes).toString('base64');
writeFileSync('checkpoint', `log\n1\n${base64(32)}\n\n— log ${base64(68)}\n`);
writeFormerCluster();
await run('generate-bank --seed 1 --rows 10 --output book.csv'.split(' '));

const ends: Record<string, string> = {};
await inParallel(linesOf(await createProgram(), []), AT_ONCE, async ([name, args]) => {
  ends[name] = await (APART.includes(name)
    ? runApart(args)
    : run(args).then(() => 'ok', errorJson));
});
console.log(`\n${JSON.stringify(ends)}`);
process.exitCode = 0;

/** Writes an empty data folder, and the report of a promotion that has left it behind. */
function writeFormerCluster(): void {
  const place = { server: 1, zone: 'hz1' };
  const identity = { ...place, clusterId: '0'.repeat(32), formatVersion: LOG_FORMAT_VERSION };
  openDataFolder('old', identity, [1]).release();
  const findings: PromotionFindings = {
    ...place,
    formerClusterId: identity.clusterId,
    city: 'hz',
    survives: 'zone',
    isLossless: false,
    resendFrom: '1',
    units: [],
    missingLedgers: [],
    partialAccounts: [],
    cutOff: { requests: 0, sha256: '' },
    formerServers: [],
    hasSecret: false,
    formerCheckpoint: null,
  };
  const promoted = { clusterId: '1'.repeat(32), promotedAt: '2024-01-01T00:00:00Z', reason: '' };
  const report = { ...findings, ...promoted, confirmation: confirmationOf(findings), keys: [] };
  writeFileSync('report.json', JSON.stringify(signReport(report, [])));
}

async function run(args: readonly string[]): Promise<void> {
  await (await createProgram()).parseAsync(args, { from: 'user' });
}

function runApart(args: readonly string[]): Promise<string> {
  const [file, ...before] = EVENKEEL;
  return new Promise((resolve) => {
    execFile(file!, [...before, ...args, '--json'], (error, _, stderr) =>
      resolve(error === null ? 'ok' : stderr),
    );
  });
}

function linesOf(command: Command, path: readonly string[]): [name: string, args: string[]][] {
  const below = command.commands.flatMap((one) => linesOf(one, [...path, one.name()]));
  const has = (flag: string) => command.options.some(({ long }) => long === flag);
  // With `--config` the flag is a server's setting, and names no servers to ask.
  if (!has('--servers') || has('--config')) return below;
  const name = path.join(' ');
  // This one asks servers only for what a bundle lacks, and there is no bundle here.
  if (name === 'audit camt053') return below;
  // This one needs a witness. It asks servers as `audit prove consistency` does.
  if (name === 'audit witness') return below;
  const own = ARGUMENTS[name]?.split(' ') ?? [
    ...command.registeredArguments
      .filter(({ required }) => required)
      .map((one) => (one.name() === 'folder' ? `./${path.join('-')}` : NOTHING)),
    ...command.options.filter(({ mandatory }) => mandatory).flatMap(({ long }) => [long!, NOTHING]),
  ];
  const waiting = has('--wait') ? ['--wait', wait] : [];
  return [[name, [...path, ...own, '--servers', servers, ...waiting]], ...below];
}
