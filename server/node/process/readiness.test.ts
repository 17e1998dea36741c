import { expect, it } from 'vitest';
import { CAUGHT_UP_MS_MAX, CONFIRM_MS, Readiness, type ReadinessCore } from './readiness.ts';

const SELF = 3;

/** A server with two units, whose leaders answer when the test says so. */
function server() {
  const replica = (unit: number) => {
    const asked: ((isCurrent: boolean) => void)[] = [];
    return {
      unit,
      asked,
      group: {
        unit,
        leader: 1,
        raft: {
          membership: { voters: [1, 2], outgoing: [] as number[], learners: [] as number[] },
        },
      },
      machine: { initialised: true },
      confirmCurrent: (confirmed: (isCurrent: boolean) => void) => asked.push(confirmed),
    };
  };
  const core = {
    registry: { ...replica(0), topology: { units: 2, servers: [{ id: SELF }] }, isRemoved: false },
    units: [replica(1), replica(2)] as const,
    history: { isQuarantined: false },
    isDiskSpent: false,
    isCutOff: false,
    recovering: [] as { unit: number }[],
    stillUntilMs: (sinceMs: number) => sinceMs,
    standbysOf: (): number[] => [],
  };
  const readiness = new Readiness(SELF, core as unknown as ReadinessCore, { isKnown: true });
  const answer = (isCurrent = true) => {
    for (const { asked } of [core.registry, ...core.units]) asked.pop()?.(isCurrent);
  };
  return { core, readiness, answer };
}

it('a server that knows all leaders serves, but is ready only once it has caught up with them', () => {
  const { readiness, answer } = server();
  readiness.pollLeaders(0);
  answer(false);
  expect(readiness.whyNotServing()).toBeNull();
  expect(readiness.whyNotReady(0)).toBe('the registry has not caught up with its leader');
  readiness.pollLeaders(1);
  answer();
  expect(readiness.whyNotReady(1 + CAUGHT_UP_MS_MAX)).toBeNull();
  expect(readiness.whyNotReady(2 + CAUGHT_UP_MS_MAX)).toContain('has not caught up');
});

it('what was committed long ago makes no server ready, however late it is applied', () => {
  const { core, readiness, answer } = server();
  const lateMs = 2 * CAUGHT_UP_MS_MAX;
  readiness.pollLeaders(0);
  const [slow] = core.units[1].asked.splice(0);
  answer();
  readiness.pollLeaders(lateMs);
  expect(core.units[1].asked).toEqual([]);
  answer();
  slow!(true);
  expect(readiness.whyNotReady(lateMs)).toBe('unit 2 has not caught up with its leader');
  readiness.pollLeaders(lateMs + CONFIRM_MS - 1);
  expect(core.units.map(({ asked }) => asked.length)).toEqual([0, 1]);
  answer();
  expect(readiness.whyNotReady(lateMs + CONFIRM_MS)).toBeNull();
});

type Core = ReturnType<typeof server>['core'];
const learn = (core: Core) => core.units[0].group.raft.membership.learners.push(SELF);

const place = (core: Core, placement: object) =>
  Object.assign(core.registry.topology, { layout: { placements: [{ unit: 1, ...placement }] } });
/** The replica of unit 1 knows no leader and has no vote. */
const lose = (core: Core, placement: object) => {
  learn(core);
  core.units[0].group.leader = 0;
  place(core, placement);
};

it.each<[string | null, (core: Core) => unknown]>([
  ['this server was removed from the cluster', (core) => (core.registry.isRemoved = true)],
  ['the disk is full, so this server accepts no log entries', (core) => (core.isDiskSpent = true)],
  [
    'history_diverged: this server holds entries that the cluster has lost',
    (core) => (core.history.isQuarantined = true),
  ],
  ['this server reaches no other zone', (core) => (core.isCutOff = true)],
  ['unit 2 lacks entries, because the log is corrupt', (core) => core.recovering.push({ unit: 2 })],
  ['unit 2 has no leader yet, 1 of 2 have', (core) => (core.units[1].group.leader = 0)],
  ['this server has no vote in unit 1 yet', learn],
  ['unit 3 has no replica here yet', (core) => (core.registry.topology.units = 3)],
  ['the registry does not name this server yet', (core) => (core.registry.topology.servers = [])],
  ['unit 1 has no leader yet, 1 of 2 have', (core) => lose(core, { servers: [1, 2, SELF] })],
  [null, (core) => lose(core, { servers: [1, 2, SELF], before: [1, 2, 4] })],
  [null, (core) => lose(core, { servers: [1, 2, 4], before: [1, 2, SELF] })],
  [null, (core) => lose(core, { servers: [1, 2, 4] })],
  [null, (core) => learn(Object.assign(core, { standbysOf: () => [SELF] }))],
])('a server that is caught up reports: %s', (why, change) => {
  const { core, readiness, answer } = server();
  readiness.pollLeaders(0);
  answer();
  change(core);
  expect(readiness.whyNotReady(0)).toBe(why);
});

it.each([
  [false, 'voters', { servers: [1, 2, SELF], before: [1, 2, 4] }],
  [false, 'voters', { servers: [1, 2, 4], before: [1, 2, SELF] }],
  [false, 'outgoing', { servers: [1, 2, 4], before: [1, 2, SELF] }],
  [true, 'learners', { servers: [1, 2, SELF], before: [1, 2, 4] }],
  [true, 'voters', { servers: [1, 2, 4] }],
] as const)(
  'ready is %s while a replica among the %s of %j is behind',
  (isReady, role, placement) => {
    const { core, readiness, answer } = server();
    place(core, placement);
    core.units[0].group.raft.membership[role].push(SELF);
    readiness.pollLeaders(0);
    const [slow] = core.units[0].asked.splice(0);
    answer();
    expect(readiness.whyNotServing()).toBeNull();
    expect(readiness.whyNotReady(0)).toBe(
      isReady ? null : 'unit 1 has not caught up with its leader',
    );
    slow!(true);
    expect(readiness.whyNotReady(0)).toBeNull();
  },
);

it('asks less often while no log grows, but in time to stay ready', () => {
  const { core, readiness, answer } = server();
  readiness.pollLeaders(0);
  answer();
  const askedAt = (nowMs: number) => {
    core.stillUntilMs = () => nowMs;
    readiness.pollLeaders(nowMs);
    return core.registry.asked.length;
  };
  expect([CONFIRM_MS, 3 * CONFIRM_MS, CAUGHT_UP_MS_MAX - CONFIRM_MS].map(askedAt)).toEqual([
    0, 0, 1,
  ]);
});
