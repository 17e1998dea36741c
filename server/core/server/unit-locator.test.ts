import { describe, expect, it } from 'vitest';
import { balanced, topologyOf } from '../placement/situation.fixture.ts';
import { Cluster } from '../registry/cluster.ts';
import { RegistryState } from '../registry/state.ts';
import { placementOf } from '../topology.ts';
import { Replicas } from './replicas.ts';
import { UnitLocator } from './unit-locator.ts';

const topology = balanced(topologyOf(['hz1', 'hz1', 'hz2', 'hz2', 'sh1', 'sh1']));
const { servers } = placementOf(topology, 1)!;
const self = topology.servers.find(({ id }) => !servers.includes(id))!.id;

function listed(isInTouch: (peer: number) => boolean): readonly number[] {
  const cluster = new Cluster(self, topology, new RegistryState());
  return new UnitLocator(self, cluster, new Replicas(), isInTouch).listed(1);
}

describe('a server without a replica of a unit', () => {
  it('asks the servers of its placement', () => {
    expect(listed(() => true)).toEqual(servers);
  });

  it('leaves out those that are out of touch', () => {
    expect(listed((peer) => peer !== servers[0])).toEqual(servers.slice(1));
  });

  it('asks them all if none is in touch, since another server may pass its requests on', () => {
    expect(listed(() => false)).toEqual(servers);
  });
});
