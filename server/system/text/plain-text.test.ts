import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { shortLine, shortText } from './plain-text.ts';

const anyText = fc.string({
  unit: fc.constantFrom('a', '😀', '\ud83d', '\ude00', '\n', '\0', '\u2028', '漢'),
  maxLength: 12,
});

describe('untrusted text', () => {
  it.each([
    ['short enough', 'ten chars.', 'ten chars.'],
    ['one too many', 'eleven char', 'eleven ch…'],
    ['with a pair that the cut would halve', '12345678😀90', '12345678…'],
    ['with a pair just before the cut', '1234567😀890', '1234567😀…'],
    ['with half a pair', 'a\ud83d', 'a\ufffd'],
    ['with half a pair at the cut', '12345678\ud83d90', '12345678…'],
  ])('%s', (_what, text, shown) => {
    expect(shortText(text, 10)).toBe(shown);
  });

  it('as a line has no line ends and no controls', () => {
    expect(shortLine('a\nb\0c\u001b[31md\u0085e\u2028f\ttab', 50)).toBe(
      'a\ufffdb\ufffdc\ufffd[31md\ufffde\ufffdf\ufffdtab',
    );
  });

  it('is always well-formed, within its length, and the same when it is shortened again', async () => {
    await fc.assert(
      fc.property(anyText, fc.integer({ min: 2, max: 14 }), (text, charsMax) => {
        const line = shortLine(text, charsMax);
        expect(line.isWellFormed()).toBe(true);
        expect(line.length).toBeLessThanOrEqual(charsMax);
        expect(line).not.toMatch(/[\p{Cc}\u2028]/u);
        expect(shortLine(line, charsMax)).toBe(line);
      }),
    );
  });
});
