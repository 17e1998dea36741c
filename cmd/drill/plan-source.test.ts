import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { serverCrash } from '../../sim/drills/server-crash.ts';
import { criteriaOf } from '../../sim/report/report.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { drillPlan } from './plan-flags.ts';
import { planFrom } from './plan-source.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-plans-'));
afterAll(() => rmSync(folder, { recursive: true }));

function fileOf(plan: unknown): string {
  const file = join(folder, 'plan.json');
  writeFileSync(file, typeof plan === 'string' ? plan : JSON.stringify(plan));
  return file;
}

const PLAN = drillPlan(serverCrash, { seed: '3' });

describe('where a plan comes from', () => {
  it('is a file that holds it', () => {
    expect(planFrom(fileOf(PLAN))).toEqual(PLAN);
    expect(criteriaOf(PLAN, 'again').bounds).toEqual(serverCrash.bounds);
  });

  it('has its own bounds, or those of the drill whose name it bears, or none', () => {
    const { hypothesis, bounds, ...bare } = PLAN;
    const boundsOf = (plan: unknown) => planFrom(fileOf(plan)).bounds;
    expect(boundsOf({ ...PLAN, bounds: { rtoMs: 7 } })).toEqual({ rtoMs: 7 });
    expect(boundsOf(bare)).toEqual(bounds);
    expect(boundsOf({ ...bare, drill: 'our-own' })).toBeUndefined();
    expect(boundsOf({ ...bare, hypothesis })).toBeUndefined();
  });

  it('is a seed that draws it: the same plan each time, only the safety checks apply', () => {
    const plan = planFrom('12');
    expect(plan).toEqual(planFrom('12'));
    expect(plan.seed).toBe(12);
    expect(plan).not.toEqual({ ...planFrom('13'), seed: 12 });
    expect(criteriaOf(plan, 'again').bounds).toEqual({});
  });

  const past = { ...PLAN.faults[0]!, atMs: PLAN.durationMs + 1 };
  it.each([
    [
      'a fault that is none',
      { ...PLAN, faults: [{ ...past, what: { kind: 'melt' } }] },
      /melt|no such fault/,
    ],
    ['a fault past the end', { ...PLAN, faults: [past] }, /past the end/],
    [
      'a topology without a quorum',
      { ...PLAN, topology: '3-1-1' },
      /3-1-1 has no quorum without zone hz1/,
    ],
    [
      "a drill's name in another form",
      { ...PLAN, drill: 'Server_Crash', hypothesis: undefined, bounds: undefined },
      /there is no 'Server_Crash'; write 'server-crash'/,
    ],
    ['no JSON', '{', /it is not JSON/],
  ])('is refused with the reason: %s', (_, plan, reason) => {
    const file = fileOf(plan);
    expect(() => planFrom(file)).toThrow(MisuseError);
    expect(() => planFrom(file)).toThrow(reason);
  });

  it('is refused if it is neither', () => {
    expect(() => planFrom('no-such.json')).toThrow(/neither a seed nor a file .*ENOENT/);
    expect(() => planFrom('99999999999')).toThrow(MisuseError);
  });
});
