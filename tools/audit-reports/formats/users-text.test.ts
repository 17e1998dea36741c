import { expect, it } from 'vitest';
import { table } from '../../terminal/show.ts';
import { cellText } from '../../terminal/text.ts';
import { StatementWriter } from './camt053-xml.ts';
import { noteCells } from './csv.ts';
import { noteComments } from './journal.ts';

it.each([
  ['=1+1', "'=1+1"],
  [' -1', "' -1"],
  ['a;=1+1', `"a;'=1+1"`],
  ['房租, "a"\r\n', '"房租, ""a""\ufffd\ufffd"'],
])('writes %j as a text in CSV', (text, cell) => {
  expect(noteCells({ text })).toBe(`,${cell},,,,,`);
});

it('lets no text begin a line or a tag in a journal', () => {
  expect(noteComments({ text: '; # a, b:c, d\n  x  1 EUR' })).toBe(
    '    ; text: ; # a\\u002c b:c, d\ufffd  x  1 EUR\n',
  );
});

it('escapes XML, and writes no IBAN with wrong check digits', () => {
  const entry = (partyAccount: string) => {
    const note = { text: '<script>&\u001b', partyAccount };
    const ids = { id: 1n, debitAccountId: 2n, creditAccountId: 3n };
    const booking = {
      ...ids,
      amount: 1n,
      ledger: 1,
      code: 1,
      flags: 0,
      userData32: 0,
      userData64: 0n,
      userData128: 0n,
      timestamp: 1n,
      note,
    };
    const days = { bookingDay: '2026-01-01', valueDay: '2026-01-01' };
    const ledger = { number: 1, currency: 'EUR', scale: 2 };
    const writer = new StatementWriter(ledger, 'EUR', { namesOf: () => [], isInstitution: false });
    return writer.entry({ booking, isCredit: false, ...days });
  };
  expect(entry('')).toContain('<Ustrd>&lt;script&gt;&amp;\ufffd</Ustrd>');
  expect(entry('de89 3704 0044 0532 0130 00')).toContain('<IBAN>DE89370400440532013000</IBAN>');
  expect(entry('DE88370400440532013000')).toContain('<Othr><Id>DE88370400440532013000</Id>');
});

it('keeps columns aligned, and lets no text steer a terminal', () => {
  const cells = ['房租ー', 'e\u0301😀ｱ', '\u001b[J\u202e\u200f'].map((text) => [
    cellText(text),
    '|',
  ]);
  expect(table(cells).split('\n')).toEqual(['房租ー  |', 'e\u0301😀ｱ    |', '\ufffd[J\ufffd    |']);
});
