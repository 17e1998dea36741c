import type { RegisterCommand } from './command-line.ts';

type Loader = (args: readonly string[]) => Promise<{ register: RegisterCommand }>;

/**
 * Lazy loaders of the top-level commands, grouped by heading in the order of `evenkeel --help`.
 * Loading all commands takes seconds, so only the one that is run gets loaded. Their help texts are
 * in help/.
 */
export const COMMAND_GROUPS: Readonly<Record<string, Readonly<Record<string, Loader>>>> = {
  'Start here:': {
    demo: () => import('./demo/demo.ts'),
    up: () => import('./servers/up.ts'),
    status: () => import('./cluster/status.ts'),
  },
  'Accounts and transfers:': {
    ledger: () => import('./ledger/ledger.ts'),
    account: () => import('./bank/account.ts'),
    transfer: () => import('./ledger/transfer.ts'),
    block: () => import('./ledger/block.ts'),
    note: () => import('./note/note.ts'),
    statement: () => import('./ledger/statement.ts'),
    balance: () => import('./ledger/balance.ts'),
    'trial-balance': () => import('./ledger/trial-balance.ts'),
    query: () => import('./ledger/query.ts'),
    watch: () => import('./ledger/watch.ts'),
  },
  'Deposits and lending:': {
    bank: () => import('./bank/bank.ts'),
    // `loan plan` and `deposit plan` need no cluster, and start faster without loading the client.
    loan: ([, second]) =>
      second === 'plan' ? import('./bank/loan-plan.ts') : import('./bank/loan.ts'),
    deposit: ([, second]) =>
      second === 'plan' ? import('./bank/deposit-plan.ts') : import('./bank/deposit.ts'),
    day: () => import('./bank/day.ts'),
    report: () => import('./bank/report.ts'),
  },
  'Set up a cluster:': {
    init: () => import('./init/init.ts'),
    doctor: () => import('./servers/doctor.ts'),
    server: () => import('./servers/server.ts'),
    cert: () => import('./cert/cert.ts'),
    access: () => import('./access/access.ts'),
  },
  'Change a cluster:': {
    member: () => import('./cluster/member.ts'),
    zone: () => import('./cluster/zone.ts'),
    unit: () => import('./cluster/unit.ts'),
    survive: () => import('./cluster/survive.ts'),
  },
  'Backup, audit and feeds:': {
    backup: () => import('./backup/backup.ts'),
    restore: () => import('./backup/restore.ts'),
    archive: () => import('./backup/archive.ts'),
    promote: () => import('./servers/promote.ts'),
    salvage: () => import('./salvage/salvage.ts'),
    'verify-books': () => import('./servers/verify-books.ts'),
    audit: () => import('./audit/audit.ts'),
    feed: () => import('./feed/feed.ts'),
  },
  'Migrate from another system:': {
    replay: () => import('./replay/replay.ts'),
    compare: () => import('./compare/compare.ts'),
    'generate-bank': () => import('./replay/generate-bank.ts'),
  },
  'Test and measure:': {
    drill: () => import('./drill/drill.ts'),
    bench: () => import('./bench/bench.ts'),
  },
  'Shell and help:': {
    completion: () => import('./completion/completion.ts'),
  },
};
