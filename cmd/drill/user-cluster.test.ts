import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { whyNotLive } from '../../live/drill/supported.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';
import { jsonOf } from '../../sim/report/json.ts';
import { runPage } from '../../sim/report/page/page.ts';
import { criteriaOf, type RunReport, reportOf } from '../../sim/report/report.ts';
import { loadRun, saveRun } from '../../sim/report/saved.ts';
import { reportText } from '../../sim/report/terminal.ts';
import { runPlan } from '../../sim/run/run-plan.ts';
import { DEFAULT_TIMEOUTS } from '../../sim/world/topologies.ts';
import { configsOf } from '../../tools/init/configs.ts';
import { plansFor } from './all.ts';
import { commandOf, drillOf, drillPlan, type PlanFlags } from './plan-flags.ts';
import { planFrom } from './plan-source.ts';
import { register } from './run.ts';
import { type UserCluster, userClusterOf } from './user-cluster.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-own-'));
afterAll(() => rmSync(folder, { recursive: true }));
let files = 0;

function fileOf(text: string): string {
  const file = join(folder, `${files++}.json`);
  writeFileSync(file, text);
  return file;
}

/** Writes a configuration as `init` does, with these settings changed. */
function configOf(places: string, settings: object = {}): string {
  const server = places.split(' ').map((place, i) => `${place}=127.0.0.${i + 1}`);
  const flags = { server, units: '4', configDir: '/etc', dataDir: '/data', administrator: ['ann'] };
  return fileOf(JSON.stringify({ ...configsOf('a'.repeat(32), flags)[0], ...settings }));
}

const NORWAY = 'oslo/osl1 oslo/osl2 bergen/bgo';
const REGION = configOf('eu-a eu-b eu-c');
const CITIES = configOf('frankfurt/fra paris/par milan/mil');
const FIVE = configOf('frankfurt/fra1 frankfurt/fra2 paris/par1 paris/par2 milan/mil');
const ONE_UNIT = configOf(NORWAY, { units: 1 });
const SHORT = { duration: '4s', rate: '50' };

async function plan(name: string, config: string, more: PlanFlags = {}): Promise<RunPlan> {
  const flags = { ...SHORT, config, ...more };
  const own = await userClusterOf(flags);
  return drillPlan(drillOf(name, own), flags, own);
}

function run(whole: RunPlan): RunReport {
  const small = { ...whole, load: { ...whole.load, accounts: 60, twoPhase: 0 } };
  const { record, criteria } = loadRun(saveRun(runPlan(small), criteriaOf(small, '')));
  return reportOf(record, criteria);
}

function failed({ checks }: RunReport): string[] {
  return checks.filter(({ pass }) => !pass).map(({ check }) => check);
}

describe.each([
  ['three zones in one region', REGION, 'eu-b', 'city-partition', 'all zones are in home'],
  ['three cities', CITIES, 'fra', 'promotion', 'it is for two cities'],
  ['five zones', FIVE, 'fra1', 'move-unit', 'fra1 has no second server'],
  ['one unit', ONE_UNIT, 'osl2', 'grow', 'spare ones'],
  [
    'spare units',
    configOf(NORWAY, { spareUnits: 3 }),
    'osl2',
    'arbiter-far-city-lost',
    'names no arbiter',
  ],
])('a cluster of %s', (_, config, leading, unfit, why) => {
  it('loses the zone that leads most, and has its zone names in the report', async () => {
    const report = run(await plan('zone-loss', config));
    expect(failed(report)).toEqual([]);
    expect(report.metrics.rtoMs).toBeGreaterThan(250);
    const hasFourBusyUnits = [REGION, CITIES, FIVE].includes(config);
    for (const text of [runPage(report), reportText(report)])
      expect(text.includes('Availability had no bound.')).toBe(hasFourBusyUnits);
    expect(report.hypothesis).toContain(`When ${leading} stops`);
    expect(runPage(report) + reportText(report)).not.toMatch(/\b(hz|sh)\d?\b/);
  });

  it('gets a plan or a reason for every drill', async () => {
    const { plans, skipped } = plansFor((await userClusterOf({ config }))!, { config });
    expect(plans.length).toBeGreaterThan(20);
    expect(JSON.stringify(plans)).not.toMatch(/\b(hz|sh)\d?\b|127\.0/);
    expect(skipped).toContainEqual({ drill: unfit, why: expect.stringContaining(why) });
    await expect(plan(unfit, config)).rejects.toThrow(`${unfit} does not apply to this cluster: `);
  });
});

it('takes distances from the links and the flags, and says which it assumes', async () => {
  const links = [{ from: 'osl1', to: 'osl2', bothWays: true, delayMs: 20 }];
  const flags = { config: configOf(NORWAY, { units: 1, links }), roundTrip: ['bergen:osl2=60ms'] };
  const report = run(await plan('gateway-loss', flags.config, flags));
  expect(report.metrics.latencyMs.p50).toBeGreaterThan(40);
  expect(reportText(report)).toContain('bgo:osl1 16 ms (assumed), bgo:osl2 60 ms, osl1:osl2 40 ms');
  expect(commandOf(report.record.plan, flags)).toMatch(
    /--config .* --round-trip '?bergen:osl2=60ms/,
  );
});

it('keeps a placement that operators have made, and aims at its leaders', async () => {
  const { topology } = (await userClusterOf({ config: FIVE }))!;
  const placements = [
    { unit: 1, servers: [3, 1, 5] },
    { unit: 2, servers: [3, 2, 4] },
  ];
  const own: UserCluster = {
    units: 2,
    topology: { ...topology, layout: { keepers: [], placements } },
  };
  const report = run(drillPlan(drillOf('zone-loss'), SHORT, own));
  expect(failed(report)).toEqual([]);
  expect(report.record.faults.at(-1)).toMatchObject({
    text: 'crash at zone par1 (server 3)',
    unitsHit: [1, 2],
  });
  expect(whyNotLive(report.record.plan)).toEqual([expect.stringContaining('topology.layout')]);
  expect(drillPlan(drillOf('zone-loss'), { units: '1' }, own).topology).not.toHaveProperty(
    'layout',
  );
  expect(whyNotLive(await plan('zone-loss', FIVE))).toEqual([]);
});

it('assumes no arbiter unless asked to, and no election where none is expected', async () => {
  await expect(plan('arbiter-first-city-lost', ONE_UNIT)).rejects.toThrow('names no arbiter');
  const assumed = await plan('arbiter-first-city-lost', ONE_UNIT, { survive: 'city' });
  expect(assumed.hypothesis).toContain('The arbiter is assumed.');
  for (const name of ['flap', 'remote-brownout', 'zone-loss-mil'])
    expect((await plan(name, CITIES)).bounds!.longestGapMs).toBe(800);
  expect((await plan('zone-loss', CITIES)).hypothesis).toMatch(/within 2 s/);
});

it('names the city that has the majority without leading', async () => {
  const config = configOf('oslo/a bergen/b bergen/c');
  const { plans, skipped } = plansFor((await userClusterOf({ config }))!, { config });
  expect(plans.map(({ drill }) => drill)).toContain('city-loss');
  expect(skipped.find(({ drill }) => drill === 'promotion')!.why).toContain(
    'bergen has the majority',
  );
  const report = run(await plan('city-loss', config));
  expect(failed(report)).toContain('longest gap');
  expect(reportText(report)).toContain('bergen has the majority');
});

it('loses the city that has the majority of only some units', async () => {
  const report = run(await plan('city-loss', configOf('oslo/a bergen/b bergen/c tromso/d')));
  expect(report.hypothesis).toContain('bergen, is lost');
  expect(failed(report)).toContain('longest gap');
  expect(report.advice).toMatch(/[1-3] of 4 units .* Run 'evenkeel survive city'/);
});

it('leaves spare units, whose few requests would decide it, out of the availability', async () => {
  const config = configOf(NORWAY, { spareUnits: 3 });
  const { metrics } = run(await plan('double-fault', config));
  expect(metrics.pairs.counted).toBeLessThanOrEqual(40);
  expect(metrics.pairs.counted).toBeGreaterThan(30);
});

it('answers a gateway that no longer hears the leading city within 2 s', async () => {
  const cut = await plan('partial-cut', CITIES, { duration: '15s', rate: '30' });
  expect(failed(run({ ...cut, bounds: { longestAnswerMs: 2_000 } }))).toEqual([]);
});

it('promotes the server of the far city, whatever its name', async () => {
  expect(failed(run(await plan('promotion', ONE_UNIT)))).toEqual([]);
});

describe("a cluster that can't survive the drill", () => {
  const consensus = { candidacyCityMs: { min: 900, max: 1_000 } };
  it.each([
    ['city-loss', /Run 'evenkeel survive city'/, FIVE],
    ['city-loss', /Add a zone in a third city/, ONE_UNIT],
    ['zone-loss', /Put servers into three zones/, configOf('a')],
    [
      'zone-loss',
      /candidacyCityMs, which is 900 to 1000/,
      configOf(NORWAY, { units: 1, consensus }),
    ],
  ])('fails %s, with the advice %s', async (name, advice, config) => {
    const report = run(await plan(name, config));
    expect(failed(report)).toEqual(expect.arrayContaining(['recovery time', 'longest gap']));
    for (const text of [reportText(report), runPage(report), jsonOf(report).advice])
      expect(text).toMatch(advice);
  });

  it('is told of its timeouts, not of its replicas, if it is slow after a power cut', async () => {
    const slow = {
      candidacyCityMs: { min: 4_300, max: 4_400 },
      candidacyRemoteMs: { min: 5_000, max: 5_300 },
    };
    const config = configOf(NORWAY, { units: 1, consensus: slow });
    const report = run(await plan('boot-clock', config, { duration: '12s' }));
    expect(failed(report)).toEqual(['longest gap']);
    expect(report.advice).toMatch(/candidacyCityMs, which is 4300 to 4400/);
  });

  it('is told of its replicas if a brief loss of the majority costs too much availability', async () => {
    const brief = await plan('boot-clock', ONE_UNIT, { duration: '12s', rate: '100' });
    const report = run({ ...brief, bounds: { ...brief.bounds, availability: 0.99 } });
    expect(failed(report)).toEqual(['availability']);
    expect(report.advice).toMatch(/too few replicas left/);
  });

  it('is advised on the city that stays down after a power cut, and not on the power cut', async () => {
    const config = configOf('oslo/osl1 bergen/bgo oslo/osl2', { units: 1 });
    const drill = await plan('boot-clock', config, { duration: '12s', survive: 'city' });
    // Oslo restarts after a second, and Bergen stays down.
    const faults = drill.faults.map((fault) =>
      fault.what.kind === 'crash'
        ? { ...fault, forMs: JSON.stringify(fault.what).includes('bgo') ? null : 1_000 }
        : fault,
    );
    expect(run({ ...drill, faults }).advice).toMatch(/^After the fault at 3 s, .* Add an arbiter/);
  });

  it('fails boot-clock in three cities if it needs the zone that stays down', async () => {
    const drill = await plan('boot-clock', CITIES, { duration: '6s' });
    expect(drill.bounds).toEqual({ longestGapMs: 5_100 });
    const crashes = drill.faults.filter(({ what }) => what.kind === 'crash');
    const extra = { ...crashes.findLast(({ forMs }) => forMs !== null)!, forMs: null };
    const faults = [...drill.faults.filter(({ what }) => what !== extra.what), extra];
    expect(failed(run(drill))).toEqual([]);
    expect(failed(run({ ...drill, faults }))).toContain('longest gap');
  });

  it('passes once it has taken the advice', async () => {
    const report = run(await plan('city-loss', FIVE, { survive: 'city' }));
    expect([failed(report), report.advice]).toEqual([[], null]);
  });
});

it.each(['10', '100'])('measures one failover at %s requests a second', (rate) => {
  const report = run(drillPlan(drillOf('leader-pause'), { rate, duration: '6s' }));
  expect(failed(report)).toEqual([]);
  expect(report.metrics.rtoMs).toBeGreaterThan(300);
  expect(report.metrics.rtoMs).toBeLessThan(600);
});

describe('a custom plan', () => {
  const drill = (...args: string[]): Promise<Command> => {
    const command = new Command();
    register(command);
    return command.parseAsync(['run', ...args], { from: 'user' });
  };

  it('is written out from a drill, and never over a file', async () => {
    const log = vi.spyOn(console, 'log').mockReturnValue();
    onTestFinished(() => log.mockRestore());
    const file = join(folder, 'ours.json');
    await drill(
      'zone-loss',
      '--config',
      CITIES,
      '--duration',
      '4s',
      '--rate',
      '50',
      '--plan',
      file,
    );
    expect(planFrom(file)).toEqual(await plan('zone-loss', CITIES));
    expect(planFrom(file).topology).toMatchObject({ consensus: DEFAULT_TIMEOUTS });
    await expect(drill('flap', '--plan', file)).rejects.toThrow('EEXIST');
    expect(readFileSync(file, 'utf8')).toContain('zone-loss');
    await expect(drill(file, '--units', '2')).rejects.toThrow(
      "--units 2 can't be used with a plan",
    );
  });

  it('is only called safe without bounds, with its longest outage', async () => {
    const { bounds: _, ...unbounded } = await plan('city-loss', ONE_UNIT);
    const report = run(unbounded);
    const said = /books were safe\. Availability was not judged.* outage lasted [23]\.?\d* s/;
    for (const text of [reportText(report), runPage(report)]) {
      expect(text).toMatch(said);
      expect(text).not.toMatch(/PASS|verdict ok/);
    }
    expect(jsonOf(report)).toMatchObject({ ok: true, safety_only: true });
  });

  it('has not recovered if only the end of the run brought its city back', async () => {
    const report = run({
      ...(await plan('city-loss', ONE_UNIT)),
      bounds: { rtoMs: 60_000, longestGapMs: 60_000 },
    });
    expect(failed(report)).toEqual(['recovery time', 'longest gap']);
    expect(reportText(report)).not.toContain('latency did not rise');
  });

  it('does not pass if it pauses a server that is dead', async () => {
    const crash = await plan('zone-loss', CITIES);
    const at = { zone: 'fra' };
    const faults = [
      { atMs: 500, forMs: 3_000, what: { kind: 'crash', at } },
      { atMs: 1_500, forMs: 1_000, what: { kind: 'pause', at } },
    ] as const;
    expect(failed(run({ ...crash, faults }))).toEqual(['faults that took effect']);
  });

  it('does not pass a bound on recovery if its fault spares the leader', async () => {
    const spared = { ...(await plan('zone-loss-bgo', ONE_UNIT)), bounds: { rtoMs: 800 } };
    expect(failed(run(spared))).toEqual(['units that had to recover']);
  });

  it.each([
    ['"at":{"zone":"fra"', '"at":{"zone":"hz1"', /faults\[2\].*"hz1"; there are fra, mil, par/],
    ['"rtoMs"', '"rtoMS"', /bounds: no field "rtoMS"; there are .*rtoMs/],
    ['"leaderWeight"', '"weight"', /topology.zones\[0\].leaderWeight: it is missing/],
    ['"atMs":1333', '"atMs":5000', /faults\[0\].*past the end.*raise durationMs/],
    ['"id":2,"zone":"par"', '"id":2,"zone":"rom"', /servers\[1\].zone: no "rom"; there are/],
    ['"id":2', '"id":1', /topology.servers: name 1 only once/],
    ['"heartbeatMs":50', '"heartbeatMs":500', /topology.consensus.heartbeatMs: 500 must be below/],
    ['"rtoMs"', '"surgeSmallP99Ms"', /bounds.surgeSmallP99Ms: it needs a "surge"/],
  ])('is refused if %s becomes %s', async (right, wrong, message) => {
    const text = JSON.stringify(await plan('zone-loss', CITIES));
    expect(() => planFrom(fileOf(text.replace(right, wrong)))).toThrow(message);
  });
});

it.each([
  [{ topology: '2-2-1' }, /leave out --topology/],
  [{ roundTrip: ['eu-a:rome=5ms'] }, /got 'eu-a:rome=5ms'; there are eu-a in home/],
  [{ survive: 'city' }, /survives: .*cit/],
  [{ config: 'none.json' }, /--config: .*none.json/],
])('refuses the flags %o', async (flags, message) => {
  await expect(plan('zone-loss', REGION, flags)).rejects.toThrow(message);
});
