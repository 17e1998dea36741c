/**
 * A DNS resolver that serves stale addresses (as in RFC 8767) while the system's is slow or fails.
 *
 * When a machine's first name server is down, each lookup succeeds only after 5 s, which is longer
 * than most timeouts for connecting. Node caches nothing, so each new attempt would begin another
 * lookup, and time out too. `getaddrinfo` can't be cancelled either, and libuv runs it on at most
 * half of its thread pool, so the abandoned lookups would queue up without limit. Hence:
 *
 * - A name has one lookup at a time. All callers share it, and it outlives those that give up.
 * - Once a name has had addresses, no caller waits longer than FRESH_WAIT_MS.
 * - Using a name starts a new lookup, so a changed address is followed.
 */

import dns, { type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { promisify } from 'node:util';

/** Longest wait of `waitForAddresses`, counted from the start of a name's first lookup. */
export const FIRST_LOOKUP_MS_MAX = 15_000;
/**
 * Time from the start of a lookup after which its callers get the last good addresses. Those may be
 * days old, so a healthy name server gets the chance to answer first.
 */
export const FRESH_WAIT_MS = 50;
/** Duration from which a lookup is reported as slow. */
export const SLOW_LOOKUP_MS = 1_000;
/** How long a name's problem is still reported after its last lookup. */
export const PROBLEM_KEPT_MS = 60_000;
/** Maximum number of cached names. One more evicts the oldest. */
export const NAMES_MAX = 1_024;

/** Node's own `dns.lookup`, which a program may later replace by `Resolver.lookup`. */
const systemLookup = dns.lookup;
/** The `getaddrinfo` flags that `net.connect` uses. */
const HINTS = process.platform === 'win32' ? 0 : dns.ADDRCONFIG;

type LookUpAll = (host: string) => Promise<LookupAddress[]>;

/** A cached host name, with its lookups. */
class CachedName {
  /** The result of the last lookup that succeeded, or null if none has. */
  addresses: LookupAddress[] | null = null;
  /** The newest lookup, which may still be running. */
  lookup: Promise<LookupAddress[]> = Promise.resolve([]);
  /** Resolves when the newest lookup has ended, or has run for FRESH_WAIT_MS. */
  freshWait: Promise<void> = Promise.resolve();
  /** Resolves when the first lookup has ended, or has run for FIRST_LOOKUP_MS_MAX. */
  firstWait: Promise<void> | null = null;
  /** Monotonic time from which the next lookup may start. Infinity while one is running. */
  dueMs = 0;
  /** A sentence that says how lookups are slow or fail, or null if the last one went well. */
  problem: string | null = null;
}

export class Resolver {
  /** Called when the lookups of a name become slow or begin to fail. */
  onProblem: (problem: string) => void = () => {};
  readonly #names = new Map<string, CachedName>();
  readonly #lookUpAll: LookUpAll;

  constructor(lookUpAll: LookUpAll) {
    this.#lookUpAll = lookUpAll;
  }

  /**
   * Returns a host's addresses. If none is known yet, it waits for the lookup however long that
   * takes, and rejects with its error.
   */
  async resolve(host: string): Promise<LookupAddress[]> {
    if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }];
    const name = this.#refresh(host);
    await name.freshWait;
    return name.addresses ?? name.lookup;
  }

  /**
   * `resolve` as the `lookup` option of a socket. A request for only one address or one IP version,
   * which sockets don't make by default, goes to the system uncached.
   */
  readonly lookup: LookupFunction = (host, options, done) => {
    if (options?.all !== true || options.family) return systemLookup(host, options, done);
    this.resolve(host).then(
      (addresses) => done(null, addresses),
      (error: Error) => done(error, []),
    );
  };

  /**
   * Waits for the first lookup of the host in each host:port, for up to FIRST_LOOKUP_MS_MAX. Call
   * it before starting a timeout that is not meant to include DNS. Never rejects.
   */
  async waitForAddresses(addresses: readonly string[]): Promise<void> {
    const hosts = addresses.map((address) => address.replace(/^\[|\]?:\d+$/g, ''));
    const names = hosts.filter((host) => host !== '' && isIP(host) === 0);
    await Promise.all(names.map((host) => this.#refresh(host).firstWait!));
  }

  /**
   * Like `waitForAddresses`, for a caller that doesn't know which host its library dials: waits for
   * all names that are being looked up and have no address yet. Returns whether there were any.
   */
  async waitForUnresolved(): Promise<boolean> {
    const names = [...this.#names.values()].filter(
      ({ addresses, dueMs }) => addresses === null && dueMs === Number.POSITIVE_INFINITY,
    );
    await Promise.all(names.map(({ firstWait }) => firstWait!));
    return names.length > 0;
  }

  /** Returns a sentence for each name in use, or only for `host`, whose lookups are slow or fail. */
  problems(host?: string): string[] {
    const names = host === undefined ? [...this.#names.values()] : [this.#names.get(host)];
    const recentMs = performance.now() - PROBLEM_KEPT_MS;
    return names.flatMap((name) => (name?.problem && name.dueMs > recentMs ? name.problem : []));
  }

  /** Appends the current problems to the text of a failure that they may have caused. */
  explain(failure: string, host?: string): string {
    return [failure, ...this.problems(host)].join('; ');
  }

  /** Returns the cache entry of a name, after starting a lookup if one is due. */
  #refresh(host: string): CachedName {
    const name = this.#names.get(host) ?? new CachedName();
    this.#names.set(host, name);
    if (this.#names.size > NAMES_MAX) this.#names.delete(this.#names.keys().next().value!);
    if (performance.now() < name.dueMs) return name;
    name.lookup = this.#lookUp(host, name);
    name.freshWait = endOrTimeout(name.lookup, FRESH_WAIT_MS);
    name.firstWait ??= endOrTimeout(name.lookup, FIRST_LOOKUP_MS_MAX);
    return name;
  }

  async #lookUp(host: string, name: CachedName): Promise<LookupAddress[]> {
    const startMs = performance.now();
    const slow = `the DNS lookup of ${host} takes over ${SLOW_LOOKUP_MS / 1_000} s`;
    const timer = setTimeout(() => this.#report(name, name.problem ?? slow), SLOW_LOOKUP_MS);
    name.dueMs = Number.POSITIVE_INFINITY;
    try {
      name.addresses = await this.#lookUpAll(host);
      this.#report(name, performance.now() - startMs < SLOW_LOOKUP_MS ? null : slow);
      return name.addresses;
    } catch (cause) {
      const error = cause as NodeJS.ErrnoException;
      error.message = `the DNS lookup of ${host} fails (${error.code})`;
      this.#report(name, error.message);
      throw error;
    } finally {
      clearTimeout(timer);
      // Pause for as long as the lookup took, which leaves the pool's threads to other names.
      name.dueMs = performance.now() + (performance.now() - startMs);
    }
  }

  #report(name: CachedName, problem: string | null): void {
    if (problem !== null && problem !== name.problem) this.onProblem(problem);
    name.problem = problem;
  }
}

/** The resolver that everything in this thread shares. */
export const resolver: Resolver = new Resolver((host) =>
  promisify(systemLookup)(host, { all: true, hints: HINTS }),
);

/** Resolves when `work` has succeeded or failed, or after `limitMs`. */
function endOrTimeout(work: Promise<unknown>, limitMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMs);
    const end = (): void => {
      clearTimeout(timer);
      resolve();
    };
    work.then(end, end);
  });
}
