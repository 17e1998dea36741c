// Every file that the program loads by URL, where neither the compiler nor a bundler can see the
// dependency. The build copies into the package those that it does not compile.

const ROOT = new URL('../', import.meta.url);

/** The extension of code files: `.ts` in a checkout, `.js` in the installed package. */
const EXTENSION = import.meta.url.slice(import.meta.url.lastIndexOf('.'));

/** Defined by the bundler, and so only in code that runs from the server bundle. */
declare const IN_SERVER_BUNDLE: true | undefined;

const code = (path: string) => new URL(`${path}${EXTENSION}`, ROOT);

/**
 * Returns a worker thread's entry point: `name`.js in the server bundle if this code runs from that
 * bundle, and otherwise the module at `path`.
 */
const thread = (name: string, path: string) =>
  typeof IN_SERVER_BUNDLE === 'undefined' ? code(path) : new URL(`${name}.js`, SERVER_BUNDLE);

/** Entry point of the `evenkeel` command, for starting it as a child process, such as a server. */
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

/** The standalone verifier, which is copied into every audit bundle. */
export const VERIFIER = new URL('ledger/audit/bundle/verify.mjs', ROOT);
/** The instructions for auditors, which are copied into every audit bundle. */
export const BUNDLE_README = new URL('ledger/audit/bundle/README.txt', ROOT);

/** The systemd unit that `init` writes for each machine. */
export const SYSTEMD_UNIT = new URL('deploy/systemd/evenkeel.service', ROOT);
/** The script that installs a server or a job under systemd. */
export const INSTALL_SCRIPT = new URL('deploy/systemd/install.sh', ROOT);
/** The files that `init` writes for the day's runner, the backup and Prometheus. */
export const DAY_CLOSE_SERVICE = new URL('deploy/systemd/evenkeel-day-close.service', ROOT);
export const DAY_CLOSE_TIMER = new URL('deploy/systemd/evenkeel-day-close.timer', ROOT);
export const BACKUP_SERVICE = new URL('deploy/systemd/evenkeel-backup.service', ROOT);
export const BACKUP_TIMER = new URL('deploy/systemd/evenkeel-backup.timer', ROOT);
export const ALERT_RULES = new URL('docs/prometheus-rules.yml', ROOT);

/**
 * The Python program with which `bank demo` recomputes interest independently. It is copied into
 * the demo's output folder, with its modules.
 */
export const INTEREST_PROGRAM = new URL('bench/bank/interest.py', ROOT);
export const INSTALMENTS_PROGRAM = new URL('bench/bank/instalments.py', ROOT);
export const DEPOSITS_PROGRAM = new URL('bench/bank/deposits.py', ROOT);

/**
 * The web console's main module, which servers send to browsers along with the modules beside it.
 */
export const CONSOLE_MAIN = code('server/console/main');
export const CONSOLE_STYLE = new URL('server/console/style.css', ROOT);

/** The ledger API's definition, whose comments become the descriptions of the OpenAPI document. */
export const LEDGER_PROTO = new URL('proto/evenkeel/v1/ledger.proto', ROOT);
export const BANK_PROTO = new URL('proto/evenkeel/v1/bank.proto', ROOT);

/** The simulator's cost model, which `bench calibrate` rewrites. */
export const COSTS = new URL('sim/world/costs.json', ROOT);
