import { expect, it } from 'vitest';
import { isoTime } from './iso-time.ts';

it('writes times as Date does', () => {
  const edges = [
    '1970-01-01',
    '2000-02-29',
    '2024-12-31T23:59:59.999Z',
    '2100-03-01',
    '2262-01-01',
  ];
  const spread = Array.from({ length: 2_000 }, (_, i) => i * 4_321_987_651);
  for (const ms of [...edges.map(Date.parse), ...spread])
    expect(isoTime(ms)).toBe(new Date(ms).toISOString());
});
