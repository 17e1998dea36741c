import { describe, expect, it } from 'vitest';
import { classOf, FAULT_CLASSES } from './fault-classes.ts';
import { reportOf } from './report.ts';
import { failover, faultSeen } from './testing/failover.ts';

const budget = (record = failover()) =>
  reportOf(record, { hypothesis: '', bounds: {}, again: '' }).budget;

describe('the error budget', () => {
  it('counts a failed window as 100 ms divided by the number of units', () => {
    // One of two units has failed in four windows.
    const { downMs, targets } = budget();
    expect(downMs).toBe(200);
    expect(targets.map(({ allowedMs, spent }) => [allowedMs, spent])).toEqual([
      [0.4, 500],
      [0.04, 5_000],
    ]);
    // The promises allow 52.596 min a year, and a tenth of that.
    expect(targets.map(({ yearAllowedMs }) => yearAllowedMs)).toEqual([3_155_760, 315_576]);
  });

  it('projects a year of such faults at the assumed frequency', () => {
    const { year, yearTotal } = budget();
    expect(year).toEqual([
      {
        what: 'zone lost',
        rate: 'twice a year',
        events: 1,
        downMsAnEvent: 200,
        downMsAYear: 400,
        spent: [400 / 3_155_760, 400 / 315_576],
      },
    ]);
    expect(yearTotal).toBeNull();
  });

  it('attributes to each class the downtime from its fault to the next one', () => {
    const { plan } = failover();
    const crash = { atMs: 1_200, forMs: 100, what: { kind: 'crash', at: { server: 3 } } } as const;
    const { year, yearTotal } = budget(
      failover({
        plan: { ...plan, faults: [...plan.faults, crash] },
        faults: [faultSeen(), faultSeen({ atMs: 1_205, endedMs: 1_300, unitsHit: [] })],
      }),
    );
    expect(
      year.map(({ what, downMsAnEvent, downMsAYear }) => [what, downMsAnEvent, downMsAYear]),
    ).toEqual([
      ['zone lost', 100, 200],
      ['server lost or paused', 100, 1_200],
    ]);
    expect(yearTotal?.downMsAYear).toBe(1_400);
  });
});

describe('the class of an event', () => {
  const zone = (name: string) => ({ kind: 'crash', at: { zone: name } }) as const;
  const cut = { kind: 'cut', from: { zone: 'hz1' }, to: { zone: 'hz2' } } as const;

  it('is the rarest among the faults that start together', () => {
    expect(classOf([cut, zone('hz1')])).toBe(FAULT_CLASSES.zone);
    expect(classOf([cut])).toBe(FAULT_CLASSES.cut);
    expect(classOf([zone('hz1'), zone('hz2'), cut])).toBe(FAULT_CLASSES.cities);
    expect(classOf([{ kind: 'crash', at: { leaderOf: 1 } }])).toBe(FAULT_CLASSES.server);
    expect(classOf([{ kind: 'bit rot', at: { rank: 0 }, places: 1 }])).toBe(FAULT_CLASSES.disk);
    expect(classOf([{ kind: 'drain', zone: 'hz1' }])).toBe(FAULT_CLASSES.planned);
  });
});

it('lets no idle spare unit make an outage look smaller', () => {
  const record = failover();
  const withSpare = { ...record, plan: { ...record.plan, units: 4, spareUnits: 2 } };
  expect(budget(withSpare).downMs).toBe(budget(record).downMs);
});
