import { expect, it } from 'vitest';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import { World } from '../world/world.ts';

it('compresses the full segments of the log', () => {
  const world = new World({ seed: 1, units: 1, server: { segmentBytes: 16 << 10 } });
  const { scheduler } = world;
  const compressed: string[] = [];
  const disk = Object.assign(world.host(1).disk, {
    compress: (name: string) => compressed.push(name),
  });
  world.start();
  const load = new ScenarioLoad(world, 1, 20);
  scheduler.run(60e6, () => load.isReady);
  scheduler.run(scheduler.nowUs + 1e6);
  const fullSegments = () =>
    disk
      .list()
      .filter((name) => name.endsWith('.seg'))
      .slice(0, -1);
  expect(fullSegments()).not.toEqual([]);
  scheduler.run(scheduler.nowUs + 60e6, () => compressed.length > 0);
  expect(compressed).toContain(fullSegments()[0]);
});
