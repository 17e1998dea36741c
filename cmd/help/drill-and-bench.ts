import type { HelpText } from './help-text.ts';

/** Help texts of `drill` (failure rehearsals) and `bench`, with their subcommands. */
export const TESTING_HELP: Readonly<Record<string, HelpText>> = {
  drill: [
    'rehearse failures, simulated or on real processes',
    'A drill injects faults into a cluster under load, and checks its guarantees and recovery times. It starts its own cluster and never changes yours.',
    'drill list',
    'drill run zone-loss-and-return --report drill.html',
  ],
  'drill list': [
    'list the drills',
    'List the drills, what each one expects, and whether it can also run on real processes.',
    'drill list',
  ],
  'drill run': [
    'run one drill in the simulator',
    "Run a drill or a plan file in the simulator, on a built-in topology or on your cluster's layout. The same seed gives the same run. Exits with 0 only if all checks pass.",
    'drill run zone-loss-and-return --seed 7 --report drill.html',
    'drill run zone-loss --config config.json --round-trip paris:milan=18ms',
    'drill run zone-loss --running --plan ours.json',
  ],
  'drill live': [
    'run one drill on real processes',
    'Run a drill or a plan file on real server processes on this machine. By default, a drill sends at most 1000 requests a second; --rate changes that. A drill with an arbiter needs a bucket (--arbiter), and leaves a few small objects in the bucket.',
    'drill live zone-loss-and-return --duration 30s',
    'drill live ours.json --rate 500',
  ],
  'drill all': [
    'run every drill once',
    "Run every drill once in the simulator. On your cluster's layout, drills that do not apply are skipped, and the reason is printed. Exits with 0 only if all checks pass.",
    'drill all --jobs 4',
    'drill all --config config.json --duration 15s --rate 800',
  ],
  'drill swarm': [
    'search for bugs with random faults',
    'Run many short simulations with random faults, one for each seed. A run that fails is saved as a plan, and the command that replays it is printed.',
    'drill swarm --seeds 1000 --jobs 4',
  ],
  'drill replay': [
    'repeat a seed or a saved plan',
    "Repeat the simulation that 'evenkeel drill swarm' ran for a seed, or run a plan file.",
    'drill replay 42',
    'drill replay drill-failures/swarm-42.json',
  ],
  'drill shrink': [
    'reduce a failing plan',
    'Search for the smallest plan that still fails the same check.',
    'drill shrink drill-failures/swarm-42.json --output small.json',
  ],
  'drill report': [
    'write reports of recorded runs',
    'Check runs that were saved with --record, and write an HTML report of each.',
    'drill report run.json',
  ],
  'drill capacity': [
    'find the highest simulated rate',
    'Find the highest rate of transfers that simulated servers sustain within a latency limit.',
    'drill capacity --topology 3-3-3 --units 16',
  ],
  bench: [
    'measure throughput and latency',
    'Measure durable transfers a second, and their latency, on servers that the command starts on this machine. Each subcommand is a separate benchmark.',
    'bench --seconds 10',
    'bench --batch 8190',
  ],
  'bench access': [
    'the cost of TLS and access control',
    'Measure the throughput lost to TLS, to checking grants, and to grants that are limited to ranges of codes. Also measure how soon a revocation takes effect.',
    'bench access --rounds 4',
  ],
  'bench audit': [
    'the speed of the audit log',
    'Measure how fast the audit log hashes and stores what a unit has committed, on one core.',
    'bench audit --accounts 1000000',
  ],
  'bench backup': [
    'the effect of backups on latency',
    'Measure the latency of clients during backups. Then delete all servers, restore the backup and check it.',
    'bench backup --rounds 3',
  ],
  'bench calibrate': [
    "this machine's costs, for the simulator",
    "Measure the CPU and disk time of a server's operations on this machine, and write them as the simulator's cost model.",
    'bench calibrate --out costs.json',
  ],
  'bench catch-up': [
    'the time that a server needs to catch up',
    'Stop a server, book transfers without it, and measure how long it takes to catch up under load.',
    'bench catch-up --transfers 200000',
  ],
  'bench day': [
    'the speed and effect of closing a business day',
    'Measure how fast days are closed and interest is charged, and what that does to the latency of clients.',
    'bench day --borrowers 20000',
  ],
  'bench disbursements': [
    'loan payouts while a zone is lost',
    'Pay out loans as linked transfers over three units while a zone is killed. Measure their latency, and check that none is partly booked.',
    'bench disbursements --rate 200',
  ],
  'bench export': [
    'the time to export and verify books',
    'Measure the time and memory needed to export books with their proofs, and to verify them.',
    'bench export --transfers 100000',
  ],
  'bench failover': [
    'recovery from crashes and partitions',
    'Kill, pause and partition real servers under load. Measure what clients see, and check that nothing is lost.',
    'bench failover --rounds 5 --report failover.html',
  ],
  'bench feed': [
    'the speed and lag of a feed',
    'Measure the speed, lag and CPU time of a feed, and the effect of a stalled target on the ledger.',
    'bench feed ./lake',
  ],
  'bench growth': [
    'performance with large books',
    'Measure throughput, reads, memory and start time with large books (many stored transfers). Compare the results with empty books, or with another checkout of Evenkeel.',
    'bench growth --transfers 2000000',
  ],
  'bench institutions': [
    'closing the day for many institutions',
    'Open many institutions in a cluster of three zones. Measure how long it takes to close a day for one institution, and then for all.',
    'bench institutions --institutions 100',
  ],
  'bench loans': [
    'the CPU time of instalment loans',
    'Compare end-of-day processing for instalment loans with the same number of credit lines. Also compare reading a loan in its last month with reading it in its first month.',
    'bench loans --loans 50000',
  ],
  'bench machine': [
    "the ledger's logic alone, on one core",
    "Measure how fast the ledger's state machine applies batches of 8,190 transfers, without network or disk.",
    'bench machine',
  ],
  'bench overload': [
    'throughput under overload',
    'Send several times the highest rate that the cluster can sustain. Measure the throughput that remains, and the latency of a small client.',
    'bench overload --times 3',
  ],
  'bench peers': [
    'a comparison with other ledgers',
    'Run the same workloads on Evenkeel and on other systems, alternately, on this machine.',
    'bench peers --postgres --sqlite --seconds 10',
  ],
  'bench rooms': [
    'growing from three zones to five',
    'Take real servers from three zones to five and back under load. Measure what clients see, and check that nothing is lost.',
    'bench rooms --report zones.html',
  ],
  'bench shares': [
    'fairness between clients',
    'Measure the latency of a small client: alone, and while a greedy client keeps 24 requests in flight.',
    'bench shares --rounds 2',
  ],
  'bench versus': [
    'a comparison with another checkout',
    "Compare this checkout of Evenkeel with another checkout, by throughput and by the servers' CPU time per transfer.",
    'bench versus --checkout ../other',
  ],
  'bench years': [
    'disk and recovery time as history grows',
    'Book several periods of history (windows), and archive each window once the next one is booked. After each window, measure disk use and the cost of a new replica, of verify-books and of a restore. At the end, prove a transfer of the first window from the archive.',
    'bench years --report years.html',
  ],
};
