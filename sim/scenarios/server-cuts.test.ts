import { expect, it, vi } from 'vitest';
import { converged } from '../check/settle.ts';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import type { CrashChooser } from '../world/disk-file.ts';
import { World } from '../world/world.ts';

/**
 * With EVENKEEL_EXHAUSTIVE set the power of each server is cut after every step of its disk, else
 * after a few.
 */
const EXHAUSTIVE = process.env.EVENKEEL_EXHAUSTIVE !== undefined;
if (EXHAUSTIVE) vi.setConfig({ testTimeout: 3_600_000 });

/** The seed decides whether the disk keeps nothing, all, or some of what was not synced. */
const SEED = Number(process.env.EVENKEEL_SEED ?? 0) % 3;
const SECOND_US = 1_000_000;
const TRANSFERS = 8;

/**
 * Three servers with two units have a short life: accounts, and then a few transfers, some of them
 * between the units.
 */
function begin(): { world: World; load: ScenarioLoad; go: () => void } {
  const world = new World({ seed: 1, units: 2, server: { segmentBytes: 12_288 + 6 * 4096 } });
  // Disks are slower than the network, or what is said too early would be durable by the time it is
  // heard.
  for (const host of world.hosts) host.diskSlowness = 20;
  world.start();
  const load = new ScenarioLoad(world, 1, 6);
  let started = false;
  const go = () => {
    if (load.isReady && !started) {
      started = true;
      load.start(200);
    }
    if (load.answered >= TRANSFERS) load.stop();
  };
  return { world, load, go };
}

const lost: CrashChooser = () => 0;
const kept: CrashChooser = (options, what) => (what === 'torn' ? 0 : options - 1);

interface Cut {
  /** The power is cut after `step` disk operations of this server. */
  readonly at: { readonly server: number; readonly step: number };
  readonly servers: readonly number[];
  /** What the disks keep is drawn if nothing is said. */
  readonly choose: CrashChooser | undefined;
}

/**
 * The cluster must be whole and equal at the end, with every answered transfer in the books once.
 */
function faultsAfter({ at, servers, choose }: Cut): string[] {
  const { world, load, go } = begin();
  const { scheduler } = world;
  const { step } = at;
  const { disk } = world.host(at.server);
  const run = (seconds: number, until: () => boolean) =>
    scheduler.run(scheduler.nowUs + seconds * SECOND_US, () => {
      go();
      return until();
    });
  run(20, () => disk.steps >= step);
  for (const id of servers) world.kill(id, step % 2 === 0 ? 'lost' : 'kept', choose);
  run(0.05 * (step % 10), () => false);
  for (const id of servers) world.restart(id);
  const isDone = () => load.answered >= TRANSFERS && load.isIdle && converged(world);
  run(30, isDone);
  return isDone() ? load.wrong : ['not whole and equal after 30 s'];
}

/** Returns the number of disk operations on each server in a run without a power cut. */
function stepsOf(): number[] {
  const { world, load, go } = begin();
  world.scheduler.run(30 * SECOND_US, () => {
    go();
    return load.answered >= TRANSFERS && load.isIdle && converged(world);
  });
  return world.hosts.map((host) => host.disk.steps);
}

it.each([
  { what: 'the first server', at: 1, servers: [1] },
  { what: 'the second server', at: 2, servers: [2] },
  { what: 'the remote server', at: 3, servers: [3] },
  { what: 'all servers', at: 1, servers: [1, 2, 3] },
])('no acknowledged transfer is lost wherever the power of $what is cut', ({ at, servers }) => {
  const count = stepsOf()[at - 1]!;
  expect(count).toBeGreaterThan(40);
  const stride = EXHAUSTIVE ? 1 : Math.ceil(count / (servers.length > 1 ? 10 : 3));
  let runs = 0;
  for (let step = EXHAUSTIVE ? 1 : at; step <= count; step += stride) {
    // No other server makes good what all lose at once.
    const choose = servers.length > 1 ? lost : [lost, undefined, kept][(step + SEED) % 3];
    const faults = faultsAfter({ at: { server: at, step }, servers, choose });
    expect([step, faults]).toEqual([step, []]);
    runs += 1;
  }
  if (EXHAUSTIVE) console.log(`${servers.join()}: ${runs} runs`);
});
