import { expect, it } from 'vitest';
import { isQuorum, parsePolicy } from '../../ledger/audit/bundle/verify.mjs';
import { formatVerifierKey, KEY_TYPE, signerKey } from '../../ledger/audit/key.ts';
import { fetchPolicy, policyText } from './policy-file.ts';

const key = (name: string, type: 1 | 4, byte: number) =>
  formatVerifierKey(signerKey(name, type, new Uint8Array(32).fill(byte)));
const server = (serverId: number, zone: string) => ({
  clusterId: 'c',
  serverId,
  zone,
  cosignerKey: key(`s${serverId}`, KEY_TYPE.cosignature, serverId),
  logKeys: [key('evenkeel/c/epochs', KEY_TYPE.ed25519, 100)],
  generations: 1,
  retiredKeys: [],
  signingGeneration: 0,
  checkpointSizes: [],
});

it("requires two zones, however many servers each has, and keeps servers that don't respond", () => {
  const whole = policyText([server(1, 'hz1'), server(2, 'hz1'), server(3, 'hz2')], '');
  const text = policyText([server(1, 'hz1')], whole);
  expect(text).toBe(whole);
  const policy = parsePolicy(Buffer.from(text));
  expect([policy.witnesses.size, policy.logs.length]).toEqual([3, 1]);
  const [one, two, three] = policy.witnesses.values();
  expect(isQuorum(new Set([one!, two!]), policy)).toBe(false);
  expect(isQuorum(new Set([two!, three!]), policy)).toBe(true);
});

it('accepts one zone if the cluster has only one', () => {
  const policy = parsePolicy(Buffer.from(policyText([server(1, 'hz1')], '')));
  expect(isQuorum(new Set(), policy)).toBe(false);
  expect(isQuorum(new Set(policy.witnesses.values()), policy)).toBe(true);
});

const SERVERS = [
  { id: 1, zone: 'hz1', address: 'a' },
  { id: 2, zone: 'hz1', address: 'b' },
  { id: 3, zone: 'hz2', address: 'c' },
];

const keysAt = (address: string) => ({
  clusterId: 'c0ffee',
  serverId: 7,
  zone: `zone-of-${address}`,
  cosignerKey: `key-${address}`,
  logKeys: ['log'],
  generations: 1,
  retiredKeys: [],
  signingGeneration: 0,
  checkpointSizes: [],
});

it('takes the zone of a server from the registry, not from the server', async () => {
  const { policy } = await fetchPolicy(SERVERS, async (address) => keysAt(address));
  expect(policy.match(/^(witness|group).*$/gm)).toEqual([
    'witness hz1/server-1 key-a',
    'witness hz1/server-2 key-b',
    'witness hz2/server-3 key-c',
    'group zone/hz1 any hz1/server-1 hz1/server-2',
    'group zone/hz2 any hz2/server-3',
    'group zones 2 zone/hz1 zone/hz2',
  ]);
});

it('fails if one server names another key for a log', async () => {
  const split = fetchPolicy(SERVERS, async (address) =>
    address === 'b' ? { ...keysAt(address), logKeys: ['log', 'own'] } : keysAt(address),
  );
  await expect(split).rejects.toThrow('server 2 reports different audit log keys');
});

const KEY_OF_D = 'evenkeel/c0ffee/hz3/server-4+key';

/** Server 4 is down. The others answer if `memories` has what they remember. */
const withFourthDown = (memories: Readonly<Record<string, string[]>>) =>
  fetchPolicy([...SERVERS, { id: 4, zone: 'hz3', address: 'd' }], async (address) => {
    const otherCosignerKeys = memories[address];
    if (otherCosignerKeys === undefined) throw new Error('gone');
    return { ...keysAt(address), otherCosignerKeys };
  });

it('includes a server that is down, with the key that two zones remember', async () => {
  const { policy, missingServerIds } = await withFourthDown({
    a: [KEY_OF_D],
    b: [],
    c: [KEY_OF_D],
  });
  expect(policy).toContain(`witness hz3/server-4 ${KEY_OF_D}\n`);
  expect(missingServerIds).toEqual([]);
});

it.each([
  ['nobody remembers it', { a: [], b: [], c: [] }],
  ['one zone alone remembers it', { a: [KEY_OF_D], b: [KEY_OF_D], c: [] }],
  ['a server remembers another', { a: [KEY_OF_D], b: [`${KEY_OF_D}2`], c: [KEY_OF_D] }],
])('leaves out the key of a server that is down, and says so, if %s', async (_, memories) => {
  const { policy, missingServerIds, notes } = await withFourthDown(memories);
  expect(policy).not.toContain('server-4');
  expect(policy).toContain('group zones 2 zone/hz1 zone/hz2\n');
  expect(policy).toContain('# Server 4 was down');
  expect(missingServerIds).toEqual([4]);
  expect(notes).toEqual([expect.stringContaining('its key is missing from the policy')]);
});

it('fails if one zone alone answers, and so never lets it sign alone', async () => {
  await expect(withFourthDown({ a: [KEY_OF_D], b: [KEY_OF_D] })).rejects.toThrow(
    'server 3 at c did not report its key: gone',
  );
});
