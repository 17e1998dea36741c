import { SWARM_BUGS } from './bugs-for-swarm.ts';
import { makeCopies } from './copy.ts';
import {
  chosenBugs,
  type MutantsFlags,
  mutantsCommand,
  numberAbove0,
  wholeNumber,
} from './flags.ts';
import { editsInCheckout } from './locate.ts';
import { type HuntOutcome, huntNone, huntOne } from './swarm.ts';

interface Flags extends MutantsFlags {
  readonly minutes: number;
  readonly calm: number;
}

const command = mutantsCommand(
  'plants bugs that a tired engineer could write, one at a time, and fails if the swarm of random runs does not find one',
)
  .option('--swarm', 'these bugs, instead of those that tests must find')
  .option('--minutes <n>', 'processor time until a bug counts as not found', numberAbove0, 10)
  .option('--calm <n>', 'how many seeds are first run without their faults', wholeNumber, 2)
  .parse();
const flags = command.opts<Flags>();

function line({ bug, verdict, caught, run, runs, cpuMs }: HuntOutcome): string {
  const seconds = (cpuMs / 1_000).toFixed(1);
  const end = verdict === 'caught' ? (caught?.check ?? '') : verdict.replaceAll('_', ' ');
  const where = run === null ? `${runs} runs | ` : `${run.seed} | ${run.calm ? 'without' : 'with'}`;
  return `| ${bug?.name ?? 'the unbroken tree'} | ${bug?.topic ?? ''} | ${end} | ${where} | ${seconds} |`;
}

const quick = SWARM_BUGS.filter((bug) => bug.quick === true);
const chosen = chosenBugs(command, flags, SWARM_BUGS, quick);
const places = editsInCheckout(chosen);
// The unbroken tree must survive for as long as a bug may take, but a sample or a few chosen bugs
// don't need that.
const isAll = flags.only === undefined && flags.sample === undefined;
const options = { budgetMs: flags.minutes * 60_000, firstSeed: 1, calmSeeds: flags.calm };
const outcomes: HuntOutcome[] = [];
const tell = (outcome: HuntOutcome) => {
  outcomes.push(outcome);
  process.stderr.write(`${line(outcome)}\n`);
  if (outcome.caught !== null) process.stderr.write(`    ${outcome.caught.text}\n`);
};
const { copies, remove } = makeCopies(1);
const copy = copies[0]!;
try {
  for (const bug of chosen) tell(await huntOne(copy, bug, places.get(bug)!, options));
  if (isAll) tell(await huntNone(copy, options));
} finally {
  remove();
}

const bugs = outcomes.filter(({ bug }) => bug !== null);
const caught = bugs.filter(({ verdict }) => verdict === 'caught').length;
const calm = bugs.filter(({ run }) => run?.calm === true).length;
const failed = outcomes.filter(
  ({ bug, verdict }) => verdict !== (bug === null ? 'survived' : 'caught'),
);
if (flags.json) process.stdout.write(`${JSON.stringify(outcomes, null, 2)}\n`);
else {
  console.log('| bug | topic | caught by | seed | faults | processor seconds |');
  console.log('|---|---|---|---|---|---|');
  for (const outcome of outcomes) console.log(line(outcome));
  console.log(
    `${bugs.length} bugs: ${caught} caught, ${calm} of them within ${flags.calm} runs without faults`,
  );
}
process.exitCode = failed.length > 0 ? 1 : 0;
