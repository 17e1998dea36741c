import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseJson } from './json-text.ts';

test('any JSON without a repeated key is parsed as JSON.parse does', async () => {
  await fc.assert(
    fc.property(fc.json({ maxDepth: 6 }), (text) => {
      expect(parseJson(text)).toEqual(JSON.parse(text));
    }),
    { seed: 1 },
  );
  const alike = String.raw`{"a":"a","b":{"a":["a","a",{"a":1}],"b":"\",\"b\":\\"},"a\\":{}}`;
  expect(parseJson(alike)).toEqual(JSON.parse(alike));
});

test.each([
  ['{"a":1,"a":1}', 'line 1: the key "a" is given twice in one object: keep one'],
  ['{"a":{"b":[]},\n\n"a":2}', 'line 3: the key "a" is given twice in one object, first in line 1'],
  ['[{"a":1},\n{"b":"\\\\", "a":1,\n"b":2}]', 'line 3: the key "b"'],
  ['{"rate":1,"r\\u0061te":2}', 'the key "rate"'],
  ['{"__proto__":1,"__proto__":2}', 'the key "__proto__"'],
])('a key that is given twice is refused with its name and line: %j', (text, message) => {
  expect(() => parseJson(text)).toThrow(message);
});

test.each(['{"a":1,"a"', '{"a\\x":1}', '{"a', ']', ''])('%j is no JSON', (text) => {
  expect(() => parseJson(text)).toThrow(SyntaxError);
});

test('levels and values are limited before anything is parsed', () => {
  expect(parseJson(`${'['.repeat(64)}${']'.repeat(64)}`)).toHaveLength(1);
  expect(() => parseJson('['.repeat(65))).toThrow('line 1: it has more than 64 levels');
  expect(parseJson('[1,2,3]', 3)).toHaveLength(3);
  expect(() => parseJson(`[${'0,'.repeat(200_000)}`)).toThrow('more than 200000 values');
});
