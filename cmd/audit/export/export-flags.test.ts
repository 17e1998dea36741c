import { describe, expect, it } from 'vitest';
import { parsePoint } from './export-flags.ts';

describe('the end of a period', () => {
  it.each([
    ['12', { epoch: 12 }],
    ['9999999', { epoch: 9_999_999 }],
    ['19700102', { timeNs: 172_799_999_999_999n }],
    ['1970-01-02', { timeNs: 172_799_999_999_999n }],
  ])('%s is an epoch or a time', (text, point) => {
    expect(parsePoint('--to', text, 'end')).toEqual(point);
  });

  it('is nothing else', () => {
    expect(() => parsePoint('--to', 'yesterday', 'end')).toThrow(/--to: 'yesterday'/);
  });
});
