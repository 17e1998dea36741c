import dns, { type LookupOptions } from 'node:dns';
import { resolver } from '../../../proto/resolver.ts';

const systemLookup = dns.promises.lookup;

/**
 * Makes the caching resolver answer for `dns.lookup` in this thread, and so for every socket that
 * connects or listens. An option on each socket would miss grpc-js, HTTP proxies and the feeds'
 * drivers. Only programs call this: a library must leave its host's `dns` alone.
 */
export function installResolver(): void {
  const lookup = (host: string, options: LookupOptions = {}): Promise<unknown> =>
    options.all && !options.family ? resolver.resolve(host) : systemLookup(host, options);
  Object.assign(dns, { lookup: resolver.lookup });
  Object.assign(dns.promises, { lookup });
}
