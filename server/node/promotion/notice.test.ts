import { expect, test } from 'vitest';
import { AuditKeys } from '../../audit/signing/keys.ts';
import { DETAILS_CHARS_MAX } from '../../system/net/sanitize-statuses.ts';
import { findNotice, isValidNotice, makeNotice } from './notice.ts';

const [FORMER, SUCCESSOR, OTHER] = ['a'.repeat(32), 'b'.repeat(32), 'c'.repeat(32)];
const NOTICE = { formerId: FORMER, successorId: SUCCESSOR, atMs: 1_800_000_000_000 };
const keysOf = (digits: string): AuditKeys =>
  new AuditKeys(
    digits.replace(/./g, (digit) => `${digit.repeat(64)}\n`),
    'test',
  );

test('a notice counts only in its own cluster, unchanged, and with that secret', () => {
  const text = makeNotice(NOTICE, keysOf('1'));
  expect(findNotice(`refused (${text})`)).toEqual({ ...NOTICE, text });
  expect(isValidNotice(text, FORMER, keysOf('1'), 0)).toBe(true);
  expect(isValidNotice(text, FORMER, keysOf('2'), 0)).toBe(false);
  expect(isValidNotice(text, OTHER, keysOf('1'), 0)).toBe(false);
  expect(isValidNotice(text.replace(FORMER, OTHER), OTHER, keysOf('1'), 0)).toBe(false);
  expect(isValidNotice(text.replace(SUCCESSOR, OTHER), FORMER, keysOf('1'), 0)).toBe(false);
  expect(isValidNotice(makeNotice(NOTICE, null), FORMER, keysOf('1'), 0)).toBe(false);
});

test('a notice counts during a rotation, but not with a secret that has been replaced', () => {
  expect(isValidNotice(makeNotice(NOTICE, keysOf('12')), FORMER, keysOf('1'), 0)).toBe(true);
  expect(isValidNotice(makeNotice(NOTICE, keysOf('1')), FORMER, keysOf('12'), 0)).toBe(true);
  expect(isValidNotice(makeNotice(NOTICE, keysOf('1')), FORMER, keysOf('12'), 1)).toBe(false);
  const many = keysOf('0123456789abcdef');
  expect(isValidNotice(makeNotice(NOTICE, many), FORMER, many, 15)).toBe(true);
  expect(makeNotice(NOTICE, many).length).toBeLessThan(DETAILS_CHARS_MAX / 2);
});
