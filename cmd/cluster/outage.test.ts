import { expect, test } from 'vitest';
import type { Topology } from '../../client/index.ts';
import type { TopologyResult } from '../../tools/health/topology-result.ts';
import { outageText } from './outage.ts';

function answersOf(members: number, answering: readonly number[]): TopologyResult[] {
  const servers = Array.from({ length: members }, (_, i) => ({ id: i + 1 }));
  const views = answering.map((serverId) => ({ serverId, servers }) as unknown as Topology);
  return [
    { address: 'a:1', error: 'silent' },
    ...views.map((topology) => ({ address: 'b:1', topology })),
  ];
}

test.each([
  [3, [], /^no server answers at a:1$/],
  [3, [2], /^most servers are gone: only 1 of 3 answers.*server 1, 3/],
  [3, [2, 2], /only 1 of 3 answers/],
  [4, [1, 2], /^half of the servers are gone: only 2 of 4 answer,/],
])('of %i members, responses from %j are an outage', (members, answering, text) => {
  expect(outageText(answersOf(members, answering))).toMatch(text);
});

test('a majority is no outage', () => {
  expect(outageText(answersOf(3, [1, 3]))).toBeNull();
  expect(outageText(answersOf(1, [1]))).toBeNull();
});

test('through a forwarded port, the leaders that the server knows decide', () => {
  const servers = [1, 2, 3].map((id) => ({ id, address: `inside-${id}:1` }));
  const forwarded = (leaderServerId: number): TopologyResult[] => [
    {
      address: 'localhost:1',
      topology: { serverId: 1, servers, units: [{ leaderServerId }] } as unknown as Topology,
    },
    ...servers.map(({ address }) => ({ address, error: 'no such name' })),
  ];
  expect(outageText(forwarded(2))).toBeNull();
  expect(outageText(forwarded(0))).toMatch(/^most servers are gone/);
});
