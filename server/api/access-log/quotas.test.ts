import { expect, it } from 'vitest';
import { LogQuotas } from './quotas.ts';

const MIB = 2 ** 20;

/** Gives the MiB that the name could write. */
function flood(shares: LogQuotas, name: string, isStaff = false): number {
  let written = 0;
  for (; shares.refusalOf(name, isStaff) === null; written += 1) shares.add(name, MIB);
  return written;
}

it('gives each name half of what is left, a little to a latecomer, and the reserve only to staff', () => {
  const shares = new LogQuotas(1_024 * MIB);
  expect(['a', 'b', 'c', 'd'].map((name) => flood(shares, name))).toEqual([512, 256, 128, 1]);
  expect(shares.refusalOf('d', false)).toContain('reserved for administration');
  expect(shares.refusalOf('day-close', false)).toBeNull();
  expect(flood(shares, 'officer', true)).toBe(64);
  expect(shares.refusalOf('day-close', false)).toContain('reserved for administration');
  expect(shares.refusalOf('administrator', true)).toBeNull();
});

it('warns before a name is refused, and frees quota once files are archived', () => {
  const shares = new LogQuotas(1_024 * MIB);
  shares.add('a', 448 * MIB);
  expect(shares.usedRatio).toBeGreaterThan(0.75);
  expect(flood(shares, 'a')).toBe(64);
  expect(shares.usedRatio).toBe(1);
  shares.setUsedBytes(256 * MIB);
  expect(flood(shares, 'a')).toBe(256);
});

it('gives a name a new quota at each start, but the reserve only if it is staff', () => {
  const afterStarts = (isStaff: boolean): LogQuotas => {
    let shares = new LogQuotas(1_024 * MIB);
    for (let starts = 0, used = 0; starts < 11; starts += 1) {
      used += flood(shares, 'a', isStaff) * MIB;
      shares = new LogQuotas(1_024 * MIB);
      shares.setUsedBytes(used);
    }
    return shares;
  };
  expect(afterStarts(false).refusalOf('day-close', false)).toBeNull();
  expect(afterStarts(true).refusalOf('administrator', true)).toBe('it is full');
});
