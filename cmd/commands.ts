import type { Register } from './command-line.ts';

type Entry = readonly [usage: string, summary: string, load: () => Promise<{ register: Register }>];

/**
 * The subcommands as `evenkeel --help` lists them. Loading all of them takes seconds, so usage and
 * summary are repeated here. program.test.ts checks that they are the commands' own.
 */
export const COMMANDS: readonly Entry[] = [
  [
    'demo [options]',
    "book a bank's year over three zones, lose one, get it back, and compare every balance",
    () => import('./demo/demo.ts'),
  ],
  [
    'up [options]',
    'run three zones on this machine until Ctrl-C; gRPC on 7401, 7402 and 7403',
    () => import('./servers/up.ts'),
  ],
  [
    'init [options] <folder>',
    "write a new cluster's id, secret, certificates, configurations and systemd units, a folder for each machine",
    () => import('./init/init.ts'),
  ],
  [
    'doctor [options]',
    "check this machine for a server, before or while it runs; run it as the server's user",
    () => import('./servers/doctor.ts'),
  ],
  [
    'server [options]',
    'run one server; a flag overrides the environment, which overrides the file',
    () => import('./servers/server.ts'),
  ],
  ['cert', 'make and inspect certificates for TLS', () => import('./cert/cert.ts')],
  ['access', 'who may do what, and who did', () => import('./access/access.ts')],
  [
    'status [options]',
    'zones, units, leaders, and how far each replica is',
    () => import('./cluster/status.ts'),
  ],
  ['member', 'the servers of the cluster', () => import('./cluster/member.ts')],
  [
    'zone',
    'the data centres: add and remove them, take one out of service, and back',
    () => import('./cluster/zone.ts'),
  ],
  [
    'unit',
    'the shards of the books: where they live, and the money between them',
    () => import('./cluster/unit.ts'),
  ],
  [
    'survive [options] [loss]',
    'what a commit must outlive: the loss of a zone, or of a whole city',
    () => import('./cluster/survive.ts'),
  ],
  ['ledger', 'add ledgers, list them', () => import('./ledger/ledger.ts')],
  ['account', 'create accounts, show their balances', () => import('./ledger/account.ts')],
  [
    'transfer [options] [debit] [credit] [amount]',
    "book a transfer; the amount is in the currency's form, such as 12.34. Or post or void a pending one",
    () => import('./ledger/transfer.ts'),
  ],
  [
    'statement [options] <account>',
    "an account's latest transfers, each with the balance after it, oldest first",
    () => import('./ledger/statement.ts'),
  ],
  [
    'balance [options] <account>',
    "an account's balances, as of now or of any time since it was created",
    () => import('./ledger/balance.ts'),
  ],
  [
    'trial-balance [options]',
    'sums over all accounts of all units, as of one consistent moment',
    () => import('./ledger/trial-balance.ts'),
  ],
  [
    'query',
    'transfers or accounts that meet every condition, over all units, by time',
    () => import('./ledger/query.ts'),
  ],
  [
    'watch [options]',
    'what happens, as it happens, until Ctrl-C; each unit in its own order',
    () => import('./ledger/watch.ts'),
  ],
  [
    'feed [options] <target>',
    "hand on every event once, in each unit's order, and go on where the target stands",
    () => import('./feed/feed.ts'),
  ],
  ['bank', "open an institution, or see a bank's year", () => import('./bank/bank.ts')],
  [
    'day',
    "close business days, book their interest, check an institution's books",
    () => import('./bank/day.ts'),
  ],
  ['loan', 'open a loan, draw, repay, show, correct, cost', () => import('./bank/loan.ts')],
  [
    'replay [options] <file>',
    "book a bank's book into a running cluster and compare every balance",
    () => import('./replay/replay.ts'),
  ],
  [
    'compare [options] <file...>',
    "compare an old core's daily balances, in CSV files, with the ledger",
    () => import('./compare/compare.ts'),
  ],
  [
    'generate-bank [options]',
    "write a made-up bank's book as CSV: the same seed gives the same bytes",
    () => import('./replay/generate-bank.ts'),
  ],
  [
    'verify-books [options] <file>',
    "work out a unit's books anew from its transfers alone, and name the first difference (reads only, also under a running server)",
    () => import('./servers/verify-books.ts'),
  ],
  [
    'backup [options] <place>',
    'add a consistent cut of all units to a backup, while all serve; only what is new is copied',
    () => import('./backup/backup.ts'),
  ],
  [
    'restore [options] <place>',
    'found a new cluster from a cut of a backup',
    () => import('./backup/restore.ts'),
  ],
  [
    'audit',
    'what auditors take away: bundles, and what their own tools read; and the keys behind it',
    () => import('./audit/audit.ts'),
  ],
  [
    'bench [options]',
    'durable transfers a second and their latency, on servers that it starts itself',
    () => import('./bench/bench.ts'),
  ],
  [
    'drill',
    'rehearse failures: simulated from a seed, or on real processes',
    () => import('./drill/drill.ts'),
  ],
  [
    'completion <shell>',
    'print a script by which your shell completes commands and options',
    () => import('./completion/completion.ts'),
  ],
];
