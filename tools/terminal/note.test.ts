import { expect, it } from 'vitest';
import { noteLine } from './note.ts';

it('writes a note on one line, with control characters escaped', () => {
  const note = { text: '房租\n\u001b[2J\u009b\u202e', reference: '=1+1', metadata: { a: '"' } };
  expect(noteLine(note)).toBe(
    'note "房租\\n\\u001b[2J\\u009b\\u202e"  reference "=1+1"  "a"="\\""',
  );
  expect(noteLine({ erased: true, valueDay: '2026-01-31' })).toBe(
    'note erased  value day 2026-01-31',
  );
});
