import { describe, expect, it } from 'vitest';
import { converged } from '../check/settle.ts';
import { startedWorld } from '../testing/started-world.ts';

const UNITS = 4;
/**
 * A pause that makes a server unhealthy, but is too short for its followers to start an election.
 */
const STOP_US = 310_000;

/** Everything that was answered must be there, once, on all servers. */
function expectWhole({ world, load, until }: ReturnType<typeof startedWorld>): void {
  load.stop();
  until('all answered', () => load.isIdle);
  until('all books equal', () => converged(world));
  expect(load.wrong).toEqual([]);
}

describe('an unhealthy server', () => {
  it('C140 whose disk stalls gives its groups to the other city server, and takes them back later', () => {
    const run = startedWorld(1, UNITS);
    run.load.start(200);
    const { world, runMs, leads, until, lines } = run;
    world.host(1).diskSlowness = 10_000;
    runMs(400);
    run.load.stop();
    expect(leads(1)).toBe(0);
    expect(leads(2)).toBe(UNITS);
    expect(lines.some(({ server, text }) => server === 1 && text.includes('disk stalled'))).toBe(
      true,
    );
    expect(world.host(1).server!.health.problem).toBe('disk stalled');
    expect(world.host(2).server!.health.peers[0]).toMatchObject({ server: 1, isFit: false });
    runMs(1_000);
    expect(leads(2)).toBe(UNITS);
    world.host(1).diskSlowness = 1;
    expect(until('home again', () => leads(1) === UNITS / 2)).toBeGreaterThan(3_000);
    expectWhole(run);
  });

  it('whose process pauses hands its groups over as soon as it resumes', () => {
    const run = startedWorld(2, UNITS);
    const { world, runMs, leads } = run;
    world.host(2).pauseFor(STOP_US);
    runMs(STOP_US / 1_000);
    expect(leads(2)).toBe(UNITS / 2);
    runMs(50);
    expect(leads(2)).toBe(0);
    expect(leads(1)).toBe(UNITS);
    expect(world.host(2).server!.health.problem).toBe('event loop stalled');
    expectWhole(run);
  });

  it('pauses for less and keeps what it leads', () => {
    const { world, runMs, leads } = startedWorld(3, UNITS);
    world.host(2).pauseFor(140_000);
    runMs(1_000);
    expect(leads(2)).toBe(UNITS / 2);
  });

  it('keeps its groups while its peers are no better', () => {
    const run = startedWorld(4, UNITS);
    const { world, runMs, leads } = run;
    for (const host of world.hosts) host.pauseFor(STOP_US);
    runMs(2_000);
    expect(leads(1)).toBe(UNITS / 2);
    expect(leads(2)).toBe(UNITS / 2);
    expectWhole(run);
  });

  it('keeps booking where no peer is better, though it was about to hand a unit over', () => {
    const run = startedWorld(14, UNITS);
    const { world, load, until, runMs } = run;
    world.kill(1);
    world.restart(1);
    const onItsWay = () => world.host(2).server!.units.find(({ isPaused }) => isPaused);
    until('all with 2', () => run.leads(2) === UNITS);
    until('a hand-over', () => onItsWay() !== undefined);
    const unit = onItsWay()!;
    for (const host of world.hosts) host.pauseFor(STOP_US);
    runMs(400);
    expect(unit.group.serving).toBe(true);
    expect(world.host(2).server!.health.problem).toBe('event loop stalled');
    const before = unit.transfersLed;
    load.start(800);
    runMs(500);
    expect(unit.transfersLed).toBeGreaterThan(before);
    expectWhole(run);
  });

  it('keeps its groups where a peer has paused nearly as long, or they would wander on a machine that is slow for all', () => {
    const run = startedWorld(4, UNITS);
    const { world, runMs, leads } = run;
    for (const id of [1, 3]) {
      world.host(id).pauseFor(120_000);
    }
    runMs(400);
    world.host(2).pauseFor(STOP_US);
    runMs(1_000);
    expect(world.host(2).server!.health.problem).toBe('event loop stalled');
    expect(world.host(1).server!.health.problem).toBe(null);
    expect(leads(2)).toBe(UNITS / 2);
    expectWhole(run);
  });

  it('never gives them to a peer that reports the same: the remote one leads if only it is healthy', () => {
    const run = startedWorld(5, UNITS);
    const { world, runMs, leads } = run;
    for (const id of [1, 2]) world.host(id).pauseFor(STOP_US);
    runMs(500);
    expect(leads(3)).toBe(UNITS);
    expectWhole(run);
  });
});

describe('a server whose clock is off', () => {
  it('by over 500 ms gives its groups away, says so, and takes them back when the clock is right', () => {
    const run = startedWorld(6, UNITS);
    const { world, runMs, leads, until, lines } = run;
    world.host(1).clockOffsetMs = -700;
    runMs(300);
    expect(leads(1)).toBe(0);
    expect(leads(2)).toBe(UNITS);
    const { problem, clockErrorMs } = world.host(1).server!.health;
    expect(problem).toBe('clock off');
    expect(Math.round(clockErrorMs / 10)).toBe(-70);
    expect(lines.some(({ server, text }) => server === 1 && text.includes('clock off'))).toBe(true);
    world.host(1).clockOffsetMs = 0;
    until('home again', () => leads(1) === UNITS / 2);
    expectWhole(run);
  });

  it('by less keeps what it leads', () => {
    const { world, runMs, leads } = startedWorld(7, UNITS);
    world.host(1).clockOffsetMs = 400;
    runMs(1_000);
    expect(leads(1)).toBe(UNITS / 2);
  });

  it('is the one that differs from both others: theirs are right', () => {
    const { world, runMs, leads } = startedWorld(8, UNITS);
    world.host(3).clockOffsetMs = 60_000;
    runMs(1_000);
    expect(leads(1)).toBe(UNITS / 2);
    expect(leads(2)).toBe(UNITS / 2);
    expect(world.host(1).server!.health.problem).toBe(null);
    expect(world.host(3).server!.health.problem).toBe('clock off');
  });
});

it('a server whose books another program has locked gives its groups away until they go on', () => {
  const run = startedWorld(14, UNITS);
  const { world, leads, until } = run;
  const books = world.host(1).books.get(1)!;
  books.isLocked = true;
  until('given away', () => leads(2) === UNITS);
  expect(world.host(1).server!.health.problem).toBe('books locked by another program');
  books.isLocked = false;
  until('home again', () => leads(1) === UNITS / 2);
  expectWhole(run);
});

describe('a process that ends', () => {
  it('is missed at once: the other city server leads in a fraction of the time that silence takes', () => {
    const run = startedWorld(9, UNITS);
    const { world, leads, until } = run;
    world.kill(1);
    expect(until('led again', () => leads(2) === UNITS)).toBeLessThan(150);
    world.restart(1);
    expectWhole(run);
  });

  it('is followed by the remote server where the city’s other one is unhealthy: that one does not stand for election', () => {
    const run = startedWorld(13, UNITS);
    const { world, leads, runMs, until } = run;
    world.host(2).pauseFor(STOP_US);
    until('all with 1', () => leads(1) === UNITS);
    // The remote server has all entries by then. Otherwise only the unhealthy one could lead.
    runMs(100);
    expect(world.host(2).server!.health.problem).toBe('event loop stalled');
    world.kill(1);
    until('led again', () => leads(2) + leads(3) === UNITS);
    expect(leads(3)).toBe(UNITS);
    world.restart(1);
    expectWhole(run);
  });

  it('is missed little longer where the city’s other server was unhealthy and the remote one lacks the last entries', () => {
    const run = startedWorld(11, UNITS);
    const { world, load, leads, runMs, until } = run;
    world.host(2).pauseFor(STOP_US);
    until('all with 1', () => leads(1) === UNITS);
    load.start(800);
    runMs(500);
    expect(world.host(2).server!.health.problem).toBe('event loop stalled');
    const lastAt = (id: number) =>
      world.host(id).server!.units.map(({ group }) => group.raft.status().lastIndex);
    expect(lastAt(3).some((last, i) => last < lastAt(2)[i]!)).toBe(true);
    world.kill(1);
    expect(until('led again', () => leads(2) + leads(3) === UNITS)).toBeLessThan(700);
    world.restart(1);
    expectWhole(run);
  });

  it('is missed little longer where its zone falls silent and the city’s other server was unhealthy', () => {
    const run = startedWorld(12, UNITS);
    const { world, load, leads, runMs, until } = run;
    world.host(2).pauseFor(STOP_US);
    until('all with 1', () => leads(1) === UNITS);
    load.start(800);
    runMs(500);
    expect(world.host(2).server!.health.problem).toBe('event loop stalled');
    world.host(1).pauseFor(1_500_000);
    expect(until('led again', () => leads(2) + leads(3) === UNITS)).toBeLessThan(850);
    runMs(1_500);
    expectWhole(run);
  });

  it('and is back before anybody was refused a connection shows by its next envelope', () => {
    const run = startedWorld(10, UNITS);
    const { world, leads, until } = run;
    world.host(1).kill();
    world.network.processEnded(1);
    world.restart(1);
    expect(leads(1)).toBe(0);
    expect(until('led again', () => leads(1) + leads(2) === UNITS)).toBeLessThan(250);
    expectWhole(run);
  });
});
