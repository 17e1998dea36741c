import { isIP } from 'node:net';
import { resolver } from '../../proto/resolver.ts';
import { isLoopback } from '../../server/system/config/checks.ts';
import { hostAndPort } from '../../server/system/net/host-and-port.ts';
import { type DoctorFinding, fail, warn } from './finding.ts';

const DNS_HINT = 'see docs/operate/troubleshoot.md#dns-is-slow-or-fails';

/**
 * Checks the host names of `addresses`, at which this server listens or dials its peers. Debian's and
 * Ubuntu's /etc/hosts often give the machine's own name a loopback address, where no peer reaches it.
 */
export async function nameFindings(
  addresses: readonly string[],
  names: Pick<typeof resolver, 'resolve' | 'problems'> = resolver,
): Promise<DoctorFinding[]> {
  const hosts = new Set(addresses.map((address) => hostAndPort(address).host));
  const resolved = await Promise.all(
    [...hosts].map(async (host) => {
      // A lookup that fails is among the resolver's problems.
      const [first] = await names.resolve(host).catch(() => []);
      const ip = first?.address;
      return { host, ip, isLocal: ip && isLoopback(isIP(ip) === 6 ? `[${ip}]:1` : `${ip}:1`) };
    }),
  );
  const isOnOneMachine = resolved.every(({ ip, isLocal }) => isLocal || isWildcard(ip));
  const loopbacks = resolved.filter(
    ({ host, isLocal }) => isLocal && !isOnOneMachine && isIP(host) === 0 && host !== 'localhost',
  );
  return [
    ...loopbacks.map(({ host, ip }) =>
      fail(
        'names',
        `${host} resolves to the loopback address ${ip} here, but other servers are on other machines`,
        "give the name its machine's real address in /etc/hosts, or remove it there",
      ),
    ),
    ...names.problems().map((problem) => warn('names', problem, DNS_HINT)),
  ];
}

function isWildcard(ip: string | undefined): boolean {
  return ip === '0.0.0.0' || ip === '::';
}
