// Preloaded with `--import`, this replaces the system's resolver in a process and its threads. It
// answers from the JSON file that MOCK_DNS names, which the test may change at any time.
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { isIP, type LookupFunction } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface MockDns {
  readonly delayMs: number;
  /** The IP addresses of each host name. Any other name is not found. */
  readonly hosts: Readonly<Record<string, readonly string[]>>;
}

async function lookUpAll(host: string): Promise<LookupAddress[]> {
  if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }];
  const { delayMs, hosts } = JSON.parse(readFileSync(process.env.MOCK_DNS!, 'utf8')) as MockDns;
  await sleep(delayMs);
  const found = hosts[host]?.map((address) => ({ address, family: isIP(address) }));
  if (found !== undefined) return found;
  throw Object.assign(new Error(host), { code: 'ENOTFOUND', syscall: 'getaddrinfo' });
}

const lookup: LookupFunction = (host, options, done) => {
  lookUpAll(host).then(
    (all) => (options.all ? done(null, all) : done(null, all[0]!.address, all[0]!.family)),
    (error: Error) => done(error, []),
  );
};

Object.assign(dns, { lookup });
Object.assign(dns.promises, {
  lookup: (host: string, options?: LookupOptions) =>
    lookUpAll(host).then((all) => (options?.all ? all : all[0])),
});
syncBuiltinESMExports();
