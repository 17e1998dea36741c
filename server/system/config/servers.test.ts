import { expect, it } from 'vitest';
import { changedTopology } from '../../core/registry/cluster-change.ts';
import type { Topology } from '../../core/topology.ts';
import type { ConfigFields } from './schema.ts';
import { serversOf } from './servers.ts';

const at = (host: string) => ({ address: `${host}:7401`, peerAddress: `${host}:7501` });
const founder = { id: 1, zone: 'a' };
const configAt = (host: string) => ({ servers: [{ ...founder, ...at(host) }] }) as ConfigFields;
const moved = (topology: Topology, from: string, to: string) =>
  changedTopology(topology, {
    change: 'setAddress',
    id: 1,
    ...at(to),
    formerPeerAddress: `${from}:7501`,
  });
const first: Topology = { zones: [], servers: [founder], ledgers: [], units: 1 };

it('overrides each former address of a server, and keeps the name in its certificate', () => {
  const topology = moved(moved(first, 'one', 'two'), 'two', 'three');
  for (const host of ['one', 'two'])
    expect(serversOf(configAt(host), topology)).toEqual([
      { ...founder, ...at('three'), certName: host },
    ]);
});

it('follows a configuration that was edited after the move', () => {
  expect(serversOf(configAt('new'), moved(first, 'one', 'two'))).toMatchObject([at('new')]);
});

it('keeps the certificate name of an added server that has moved', () => {
  const added = { ...first, servers: [{ ...founder, ...at('one') }] };
  const config = { servers: [] } as unknown as ConfigFields;
  expect(serversOf(config, moved(added, 'one', 'two'))).toMatchObject([
    { ...at('two'), certName: 'one' },
  ]);
});
