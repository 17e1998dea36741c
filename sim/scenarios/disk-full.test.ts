import { describe, expect, it } from 'vitest';
import { AccountWord, RECORD_WORDS } from '../../ledger/layout.ts';
import { converged } from '../check/settle.ts';
import { startedWorld } from '../testing/started-world.ts';
import type { Host } from '../world/host.ts';

const UNITS = 4;
/** The reserve is 8 MiB in the simulator, see world.ts. */
const LOW_BYTES = 7 << 20;
const SPENT_BYTES = 3 << 20;

function leave(host: Host, freeBytes: number): void {
  const { disk } = host;
  const usedBytes = disk.list().reduce((sum, name) => sum + disk.size(name), 0);
  disk.capacityBytes = usedBytes + freeBytes;
}

/** The outcome is that of an account which is created through that server. */
function create(host: Host, id: number): { outcome: string } {
  const record = new Uint32Array(RECORD_WORDS);
  record[AccountWord.id] = id;
  record[AccountWord.ledger] = 978;
  record[AccountWord.codeAndFlags] = 1;
  const asked = { outcome: 'none' };
  host.server!.gateway.createAccounts(record, 1, (error) => {
    asked.outcome = error === null ? 'done' : error.message;
  });
  return asked;
}

describe('a server whose disk is full', () => {
  it('hands over its units, keeps voting and accepting entries, and takes them back once it has free space', () => {
    const run = startedWorld(1, UNITS);
    const { world, load, lines, leads, until, runMs } = run;
    load.start(200);
    leave(world.host(1), LOW_BYTES);
    until('another leads', () => leads(2) === UNITS);
    expect(lines.some(({ server, text }) => server === 1 && text.includes('disk is full'))).toBe(
      true,
    );
    const answered = load.answered;
    runMs(1_000);
    expect(load.answered).toBeGreaterThan(answered);
    // Two of three servers are left, so the full one's vote is needed.
    world.host(2).kill();
    until('elected with its vote', () => leads(3) + leads(1) === UNITS);
    world.host(2).start();
    world.host(1).disk.capacityBytes = Number.POSITIVE_INFINITY;
    until('home again', () => leads(1) === UNITS / 2 && leads(2) === UNITS / 2);
    load.stop();
    until('all answered', () => load.isIdle);
    until('all books equal', () => converged(world));
    expect(load.wrong).toEqual([]);
  });

  it('accepts no entries with less than half of the reserve, so that it never runs out', () => {
    const run = startedWorld(2, UNITS);
    const { world, load, leads, until, runMs } = run;
    leave(world.host(3), SPENT_BYTES);
    runMs(1_000);
    const freeBytes = world.host(3).disk.freeBytes();
    load.start(400);
    runMs(5_000);
    expect(world.host(3).server).not.toBeNull();
    expect(freeBytes - world.host(3).disk.freeBytes()).toBeLessThan(SPENT_BYTES / 2);
    expect(leads(1) + leads(2)).toBe(UNITS);
    load.stop();
    world.host(3).disk.capacityBytes = Number.POSITIVE_INFINITY;
    until('all answered', () => load.isIdle);
    until('all books equal', () => converged(world));
    expect(load.wrong).toEqual([]);
  });
});

describe('servers whose disks are all full', () => {
  it('refuse to book, with the reason, elect leaders all the same, and start again', () => {
    const run = startedWorld(3, UNITS);
    const { world, leads, until, runMs } = run;
    for (const host of world.hosts) leave(host, LOW_BYTES);
    runMs(1_500);
    const asked = create(world.host(3), 1_000_001);
    until('refused', () => asked.outcome !== 'none');
    expect(asked.outcome).toMatch(/^disk_full: the disk of the server that leads unit \d is full/);
    for (const host of world.hosts) leave(host, 0);
    world.host(1).kill();
    until('elected', () => leads(2) + leads(3) === UNITS);
    world.host(1).start();
    world.host(2).kill();
    until('elected again', () => leads(1) + leads(3) === UNITS);
    world.host(2).start();
    for (const host of world.hosts) host.disk.capacityBytes = Number.POSITIVE_INFINITY;
    runMs(5_000);
    const again = create(world.host(3), 1_000_001);
    until('done', () => again.outcome !== 'none');
    expect(again.outcome).toBe('done');
    until('all books equal', () => converged(world));
  });
});
