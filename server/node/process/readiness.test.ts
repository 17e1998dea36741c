import { expect, it } from 'vitest';
import { LEVEL_ASK_MS, LEVEL_MS_MAX, Readiness, type ReadinessCore } from './readiness.ts';

const SELF = 3;

/** A server with two units, whose leaders answer when the test says so. */
function server() {
  const replica = (unit: number) => {
    const asked: ((isCurrent: boolean) => void)[] = [];
    return {
      unit,
      asked,
      group: { unit, leader: 1, raft: { membership: { learners: [] as number[] } } },
      machine: { initialised: true },
      confirmCurrent: (confirmed: (isCurrent: boolean) => void) => asked.push(confirmed),
    };
  };
  const core = {
    registry: { ...replica(0), topology: {}, isRemoved: false },
    units: [replica(1), replica(2)] as const,
    isDiskSpent: false,
    isCutOff: false,
    recovering: [] as { unit: number }[],
    standbysOf: (): number[] => [],
  };
  const readiness = new Readiness(SELF, core as unknown as ReadinessCore, { isKnown: true });
  const answer = (isCurrent = true) => {
    for (const { asked } of [core.registry, ...core.units]) asked.pop()?.(isCurrent);
  };
  return { core, readiness, answer };
}

it('a server that knows all leaders serves, but is ready only once it is level with them', () => {
  const { readiness, answer } = server();
  readiness.askLeaders(0);
  answer(false);
  expect(readiness.whyNotServing()).toBeNull();
  expect(readiness.whyNotReady(0)).toBe('the registry has not caught up with its leader');
  readiness.askLeaders(1);
  answer();
  expect(readiness.whyNotReady(1 + LEVEL_MS_MAX)).toBeNull();
  expect(readiness.whyNotReady(2 + LEVEL_MS_MAX)).toContain('has not caught up');
});

it('what was committed long ago makes no server ready, however late it is applied', () => {
  const { core, readiness, answer } = server();
  const lateMs = 2 * LEVEL_MS_MAX;
  readiness.askLeaders(0);
  const [slow] = core.units[1].asked.splice(0);
  answer();
  readiness.askLeaders(lateMs);
  expect(core.units[1].asked).toEqual([]);
  answer();
  slow!(true);
  expect(readiness.whyNotReady(lateMs)).toBe('unit 2 has not caught up with its leader');
  readiness.askLeaders(lateMs + LEVEL_ASK_MS - 1);
  expect(core.units.map(({ asked }) => asked.length)).toEqual([0, 1]);
  answer();
  expect(readiness.whyNotReady(lateMs + LEVEL_ASK_MS)).toBeNull();
});

type Core = ReturnType<typeof server>['core'];
const learn = (core: Core) => core.units[0].group.raft.membership.learners.push(SELF);

it.each<[string | null, (core: Core) => unknown]>([
  ['this server was removed from the cluster', (core) => (core.registry.isRemoved = true)],
  ['the disk is full, so this server takes no entries', (core) => (core.isDiskSpent = true)],
  ['this server reaches no other zone', (core) => (core.isCutOff = true)],
  ['unit 2 lacks entries, for the log is damaged', (core) => core.recovering.push({ unit: 2 })],
  ['unit 2 has no leader yet, 1 of 2 have', (core) => (core.units[1].group.leader = 0)],
  ['this server has no vote in unit 1 yet', learn],
  [null, (core) => learn(Object.assign(core, { standbysOf: () => [SELF] }))],
])('a server that is level says: %s', (why, change) => {
  const { core, readiness, answer } = server();
  readiness.askLeaders(0);
  answer();
  change(core);
  expect(readiness.whyNotReady(0)).toBe(why);
});
