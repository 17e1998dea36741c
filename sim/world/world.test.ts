import { expect, it } from 'vitest';
import { startedWorld } from '../testing/started-world.ts';

const UNITS = 4;

function loseServer1(cutFirst: boolean) {
  const { world, leads, until } = startedWorld(1, UNITS);
  if (cutFirst) {
    for (const peer of [2, 3]) {
      world.network.cut(1, peer);
      world.network.cut(peer, 1);
    }
  }
  world.kill(1);
  return until('all led by the others', () => leads(2) + leads(3) === UNITS);
}

it('peers notice that a process has ended, unless its links were cut before', () => {
  expect(loseServer1(false)).toBeLessThan(150);
  // The loss takes as long as with a server that is merely silent.
  expect(loseServer1(true)).toBeGreaterThan(300);
});

it('a peer that is still dead when the links return is noticed', () => {
  const { world, until, leads } = startedWorld(2, UNITS);
  const down: number[] = [];
  world.network.cut(1, 2);
  world.network.cut(2, 1);
  world.kill(1);
  until('all led by the others', () => leads(2) + leads(3) === UNITS);
  const host = world.host(2);
  const { server } = host;
  const serverDown = server!.serverDown.bind(server);
  server!.serverDown = (id) => {
    down.push(id);
    serverDown(id);
  };
  world.network.heal();
  world.reconnect(1, 2);
  expect(down).toEqual([1]);
});

it('a server that has lost acknowledged entries is rejected by its peers, and ends', () => {
  const { world, load, runMs, until } = startedWorld(3, UNITS);
  const disowned: number[] = [];
  world.onRejected = (id) => disowned.push(id);
  load.start(200);
  // With faster books they would be ahead of the log, and the server would find that by itself.
  world.host(2).booksSlowness = 1_000;
  runMs(100);
  world.host(2).disk.lies = true;
  runMs(200);
  world.kill(2, 'lost', () => 0);
  world.host(2).disk.lies = false;
  world.restart(2);
  until('its end', () => world.host(2).server === null);
  expect(disowned).toEqual([2]);
  // A server whose disk has lost nothing is accepted.
  world.kill(3, 'lost', () => 0);
  world.restart(3);
  runMs(500);
  expect(world.host(3).server).not.toBe(null);
});
