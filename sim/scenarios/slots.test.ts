import { expect, it } from 'vitest';
import { World } from '../world/world.ts';

it('servers exit before they vouch for a unit whose first leader maps accounts to units differently', () => {
  const world = new World({ seed: 1, units: 2 });
  world.start();
  for (const { server } of world.hosts) {
    const { group } = server!.units[0]!;
    const propose = group.propose.bind(group);
    group.propose = (payload) => {
      // The last slot is owned by unit 2.
      payload[payload.length - 2] = 1;
      return propose(payload);
    };
  }
  const run = () => world.scheduler.run(world.scheduler.nowUs + 5_000_000);
  expect(run).toThrow('slots_differ: unit 1 ');
  const leader = world.hosts.find(({ server }) => server!.units[0]!.leads)!;
  world.kill(leader.id);
  expect(run).toThrow('slots_differ: unit 1 ');
});
