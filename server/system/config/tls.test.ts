import { expect, it } from 'vitest';
import { changedTopology, changeProblem } from '../../core/registry/cluster-change.ts';
import { decodeRegistryEntry, encodeRegistryEntry } from '../../core/registry/entry.ts';
import { checkConfig, warningsOf } from './config.ts';
import { certNameOf, serversOf } from './servers.ts';

function configOf(hosts: readonly string[], plaintext?: string, access: object = {}) {
  const servers = ['hz1', 'hz2', 'sh1'].map((zone, i) => ({
    id: i + 1,
    zone,
    address: `${hosts[i]}:740${i}`,
    peerAddress: `${hosts[i]}:750${i}`,
  }));
  const tls = { certFile: 'a.crt', keyFile: 'a.key', caFile: 'ca.crt', plaintext };
  const own = { clusterId: 'a'.repeat(32), server: 1, dataDir: 'data', audit: { enabled: false } };
  return checkConfig({ ...own, servers, tls, access }, 'test');
}

const HOSTS = ['one.example', '192.0.2.2', '[2001:db8::3]'];

it('with tls a server may have any address, and warns only while it takes plaintext', () => {
  expect(warningsOf(configOf(HOSTS))).toEqual([]);
  expect(warningsOf(configOf(HOSTS, 'all'))).toEqual([expect.stringMatching(/^tls.plaintext/)]);
});

it('servers on one host need names of their own', () => {
  expect(() => configOf(['a', 'A', 'b'])).toThrow('certName a is there twice');
});

const FILE = { tokenIssuer: 'id', tokenAudience: 'ledger', tokenKeysFile: 'keys.json' };
const PODS = { label: 'pods', tokenIssuer: 'k8s', tokenAudience: 'l', tokenKeysUrl: 'https://k/' };

it('administrators may be of any provider, and of any kind of certificate', () => {
  const administrators = ['token:ann', 'token.pods:a:b', 'dn:CN=Bob,CN=Users', 'uri:a:b', 'dns:a'];
  const access = { ...FILE, administrators, otherIssuers: [PODS] };
  expect(configOf(HOSTS, 'off', access).access).toEqual(access);
});

it.each<[object, string]>([
  [{ tokenNameClaim: 'upn' }, 'access.tokenKeysFile: missing'],
  [{ ...FILE, tokenKeysUrl: 'https://k/' }, 'not both'],
  [{ ...FILE, tokenKeysCaFile: 'ca.crt' }, 'only with tokenKeysUrl'],
  [{ tokenKeysUrl: 'http://k/' }, 'must be an https:// URL'],
  [{ tokenKeysUrl: 'https://a:secret@k/' }, 'without a user or password'],
  [{ otherIssuers: [{ label: 'pods' }] }, 'access.otherIssuers.0.tokenIssuer: missing'],
  [{ otherIssuers: [{ ...PODS, label: 'a:b' }] }, 'access.otherIssuers.0.label'],
  [{ otherIssuers: [PODS, { ...FILE, label: 'pods' }] }, 'label pods is there twice'],
  [{ ...FILE, otherIssuers: [{ ...FILE, label: 'b' }] }, 'tokenIssuer id is there twice'],
  [{ ...FILE, administrators: ['token.pods:a'] }, 'needs its label'],
  [{ otherIssuers: [PODS], administrators: ['token:a'] }, 'needs access.tokenKeysFile'],
  [{ administrators: ['dns:Cards'] }, 'in lower case'],
])('access %j is refused', (access, problem) => {
  expect(() => configOf(HOSTS, 'off', access)).toThrow(problem);
});

it('a server that is added later has its name from the registry', () => {
  const config = configOf(HOSTS);
  const server = { id: 4, zone: 'hz1', address: 'a:1', peerAddress: 'a:2', certName: 'four' };
  const change = { change: 'addServer', server } as const;
  const entry = { entry: 'cluster', change } as const;
  expect(decodeRegistryEntry(encodeRegistryEntry(entry))).toEqual(entry);
  const names = serversOf(config, changedTopology(config, change)).map(certNameOf);
  expect(names).toEqual(['one.example', '192.0.2.2', '2001:db8::3', 'four']);
  expect(changeProblem({ ...change, server: { ...server, certName: '*.a' } })).toMatch(/^certName/);
});
