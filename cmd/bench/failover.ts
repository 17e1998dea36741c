import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { failoverPage } from '../../bench/failover/page.ts';
import { FAULT_KINDS, FAULTS, type FaultKind } from '../../bench/failover/plan.ts';
import { isOk, summarize } from '../../bench/failover/report.ts';
import { benchFailover } from '../../bench/failover/run.ts';
import { reportText, roundLine } from '../../bench/failover/text.ts';
import { withDataFolder } from '../../live/cluster/data-folder.ts';
import { COMMAND } from '../../package/command.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import { SERVER_COMMAND } from '../servers/server-command.ts';

interface Flags {
  readonly rounds: string;
  readonly seed?: string;
  readonly from: string;
  readonly kinds: string;
  readonly units: string;
  readonly rate?: string;
  readonly keep?: string;
  readonly report?: string;
  readonly json?: true;
}

/**
 * Default transfers per second from each client to each unit. A client's default total is capped at
 * RATE_MAX.
 */
const RATE_PER_UNIT = 50;
const RATE_MAX = 500;

export function register(bench: Command): void {
  const kinds = FAULT_KINDS.map((kind) => `  ${kind.padEnd(17)} ${FAULTS[kind]}`).join('\n');
  bench
    .command('failover')
    .option('--rounds <n>', 'number of rounds, about 4 s each', '22')
    .option(
      '--seed <n>',
      'seed for the faults, their targets and times, and the load (default: a new one)',
    )
    .option('--from <n>', 'the first round; with --rounds 1, only that round runs', '1')
    .option('--kinds <list>', `kinds of fault, separated by commas, or all:\n${kinds}`, 'all')
    .option('--units <n>', 'number of units (shards)', '4')
    .option('--rate <n>', 'transfers a second from the client in each of the three zones')
    .option('--keep <dir>', "keep the servers' data and logs in this folder")
    .option('--report <file>', 'write an HTML report with charts')
    .option('--json', 'print one line of JSON')
    .action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const units = parseWhole('--units', flags.units, 256, 1);
  const rate = flags.rate ?? String(Math.min(RATE_MAX, units * RATE_PER_UNIT));
  const options = {
    units,
    rounds: parseWhole('--rounds', flags.rounds, 10_000, 1),
    from: parseWhole('--from', flags.from, 1_000_000, 1),
    seed: parseWhole('--seed', flags.seed ?? `${Date.now() % 1_000_000}`, Number.MAX_SAFE_INTEGER),
    perSecond: parseWhole('--rate', rate, 5_000, 1),
    kinds: parseKinds(flags.kinds),
  };
  const again = `${COMMAND} bench failover --seed ${options.seed} --kinds '${options.kinds.join()}' --units ${units} --rate ${rate}`;
  await withDataFolder(flags.keep, 'failover', async (dataDir) => {
    const report = await withProgress((progress) => {
      progress.step(`seed ${options.seed}`);
      return benchFailover({
        ...options,
        dataDir,
        command: SERVER_COMMAND,
        signal,
        progress: (text) => progress.step(text),
        onWait: (text) => progress.update(text),
        onRound: (round) => {
          progress.note(roundLine(round));
          if (round.wrong.length > 0)
            progress.note(`again: ${again} --from ${round.number} --rounds 1`);
        },
      });
    });
    const whole = `${again} --from ${options.from} --rounds ${options.rounds}`;
    const ok = isOk(report);
    const kinds = summarize(report.rounds);
    if (flags.report !== undefined) writeFileSync(flags.report, failoverPage(report, whole));
    if (flags.json) console.log(JSON.stringify({ ok, again: whole, kinds, ...report }));
    else console.log(colouredVerdicts(reportText(report, whole)));
    if (!ok) process.exitCode = EXIT_FAILED;
  });
}

function parseKinds(text: string): FaultKind[] {
  if (text === 'all') return [...FAULT_KINDS];
  return text.split(',').map((name) => {
    const kind = FAULT_KINDS.find((candidate) => candidate === name.trim());
    if (kind !== undefined) return kind;
    throw new MisuseError(`--kinds: '${name}' is none of ${FAULT_KINDS.join(', ')}`);
  });
}
