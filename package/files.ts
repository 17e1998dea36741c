// All files that the program reaches by URL, where neither the compiler nor a bundler sees that
// they are needed. The build puts those into the installed package that the compiler didn't.

const ROOT = new URL('../', import.meta.url);

/** A checkout runs its sources; the installed package has JavaScript made of them. */
const ENDING = import.meta.url.slice(import.meta.url.lastIndexOf('.'));

/** The bundler defines this. */
declare const IN_SERVER_BUNDLE: true | undefined;

const code = (path: string) => new URL(`${path}${ENDING}`, ROOT);

/** A server that runs from its bundle takes the threads from there too. */
const thread = (name: string, path: string) =>
  typeof IN_SERVER_BUNDLE === 'undefined' ? code(path) : new URL(`${name}.js`, SERVER_BUNDLE);

/** The command itself, which runs its servers as processes of their own. */
export const MAIN = code('cmd/main');
export const PLAN_CHILD = code('tools/swarm/plan-child');

export const SERVER_MAIN = code('cmd/servers/main');
export const SERVER_BUNDLE = new URL('.server-bundle/', ROOT);
export const BUNDLER = code('package/bundler');

export const FLUSH_WORKER = code('server/system/files/flush-worker');
export const STORAGE_WORKER = thread('storage', 'server/books/storage/worker');
export const SNAPSHOT_WORKER = thread('copy', 'server/books/snapshot/worker');
export const VERIFY_WORKER = code('server/books/verify/worker');
export const AUDIT_WORKER = thread('audit', 'server/audit/thread/worker');
export const EXPORT_WORKER = code('server/audit/export/worker');
export const RESTORE_WORKER = code('tools/backup/replay/worker');
export const OPENING_WORKER = code('server/node/process/opening-worker');
export const JOBS_WORKER = code('server/node/process/jobs-worker');
export const ARBITER_WORKER = code('server/arbiter/worker');
export const SMALL_CLIENT_WORKER = code('bench/runner/small-client-worker');
export const CUSTOMERS_WORKER = code('bench/day/customers-worker');
export const WORK_WORKER = code('bench/day/work-worker');

/** Each bundle for auditors gets a copy of these two. */
export const VERIFIER = new URL('ledger/audit/bundle/verify.mjs', ROOT);
export const BUNDLE_README = new URL('ledger/audit/bundle/README.txt', ROOT);

/** `init` gives each machine a copy of this file. */
export const SYSTEMD_UNIT = new URL('deploy/systemd/evenkeel.service', ROOT);

/** `bank demo` has its interest worked out by a copy of this program, and of its modules. */
export const INTEREST_PROGRAM = new URL('bench/bank/interest.py', ROOT);
export const INSTALMENTS_PROGRAM = new URL('bench/bank/instalments.py', ROOT);
export const DEPOSITS_PROGRAM = new URL('bench/bank/deposits.py', ROOT);

/** Servers hand these to browsers, with the modules that lie beside them. */
export const CONSOLE_MAIN = code('server/console/main');
export const CONSOLE_STYLE = new URL('server/console/style.css', ROOT);

/** The OpenAPI document takes its descriptions from the comments of these files. */
export const LEDGER_PROTO = new URL('proto/evenkeel/v1/ledger.proto', ROOT);
export const BANK_PROTO = new URL('proto/evenkeel/v1/bank.proto', ROOT);

/** `bench calibrate` writes this file anew. */
export const COSTS = new URL('sim/world/costs.json', ROOT);
