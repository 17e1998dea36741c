import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, test } from 'vitest';
import { dayText } from '../compare/days.ts';
import { type FileForm, readBalances } from './balances.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-compare-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Form = Partial<FileForm>;

/** Gives each balance as 'line account day amount', or the refusal. */
async function read(content: string | Buffer, form: Form = {}): Promise<string[] | string> {
  const path = join(folder, 'old.csv');
  writeFileSync(path, content);
  const rows: string[] = [];
  const whole: FileForm = {
    ledger: { number: 978, currency: 'EUR', scale: 2 },
    ...{ accountColumn: 'account', day: 'day', balanceColumn: 'balance' },
    ...{ isMinorUnits: false, positive: 'credit', ...form },
  };
  return readBalances([path], whole, ({ line, account, day, balance }) => {
    rows.push(`${line} ${account} ${dayText(day)} ${balance}`);
  }).then(
    () => rows.sort(),
    (error: Error) => error.message.replaceAll(`${folder}/`, ''),
  );
}

const HEADER = 'account;day;balance\n';
const PLAIN = 'account,day,balance\n7,2026-01-31,1234.50\n8,2026-01-31,-0.05\n';
const utf16 = (text: string) => Buffer.from(text, 'utf16le');

describe('a file is read', () => {
  test.each<[string, string | Buffer, Form?]>([
    ['with a mark and CRLF', `\ufeff${PLAIN.replaceAll('\n', '\r\n')}`],
    ['with the line ends of old Macs', PLAIN.replaceAll('\n', '\r')],
    ['without its last line end', PLAIN.trimEnd()],
    ['that ends in Ctrl-Z', `${PLAIN}\u001a`],
    ['in UTF-16 with tabs', utf16(`\ufeff${PLAIN.replaceAll(',', '\t')}`)],
    ['in UTF-16 without a mark, the other way round', utf16(PLAIN).swap16()],
    ['gzipped', gzipSync(PLAIN)],
    ['with bars and padding', PLAIN.replaceAll(',', ' | ')],
    ['with a total', `${PLAIN}\nTotal,,1234.45\n,,\n`],
    ['with quotes', '"Balance", "Day",ACCOUNT\n"1,234.50",2026-01-31,"7"\n-.05,2026-01-31,8\n'],
    [
      'as a German spreadsheet saves it',
      Buffer.from('Konto;Tag;Höhe\r\n007;31.01.2026;1.234,50;\r\n8;31.1.2026;0,05-;', 'latin1'),
      { accountColumn: 'konto', day: 'Tag', balanceColumn: 'Höhe' },
    ],
    [
      'in GBK',
      Buffer.concat([Buffer.from('d5cbbac5', 'hex'), Buffer.from(PLAIN.slice('account'.length))]),
      { accountColumn: '账号' },
    ],
    ['without days', 'account,balance\n7,123450\n8,-5\n', { day: 20_484, isMinorUnits: true }],
    [
      'with other currencies',
      'account,day,balance,ccy\n7,20260131,1234.5,eur\n8,20260131,-0.05,978\n8,20260131,1.125,KWD\n',
      { currencyColumn: 'ccy' },
    ],
  ])('%s', async (_, content, form) => {
    expect(await read(content, form)).toEqual(['2 7 2026-01-31 123450', '3 8 2026-01-31 -5']);
  });

  test('without a header', async () => {
    const form = { accountColumn: '3', day: '1', balanceColumn: '2' };
    expect(await read('20260131;1,5;7\n', form)).toEqual(['1 7 2026-01-31 150']);
  });

  test('with the lines of its rows, behind titles, line ends in fields and a second header', async () => {
    const header = 'account,note,day,balance';
    const lines = [
      '"Balances',
      '',
      header,
      '1,"a',
      'b",20260131,1',
      '',
      header,
      '2,5" x,20260131,2',
    ];
    expect(await read(lines.join('\r\n'))).toEqual(['4 1 2026-01-31 100', '8 2 2026-01-31 200']);
  });

  test('in pieces, wherever these cut a line end', async () => {
    const row = (i: number) => `${10_000 + i},20260131,1.00\r\n`;
    // The first piece of 65,536 bytes ends between the two characters of a line end.
    const rows = Array.from({ length: 3_200 }, (_, i) => row(i)).join('');
    const header = 'account,day,balance\r\n'.padStart((65_537 % row(0).length) + row(0).length);
    expect(`${header}${rows}`[65_535]).toBe('\r');
    expect(await read(`${header}${rows}`)).toContain('3201 13199 2026-01-31 100');
  });

  test('in pieces, wherever these cut a field of several lines', async () => {
    const rows = `1,20260131,1,"${'a\n'.repeat(999)}"\n`.repeat(70);
    const got = await read(`account,day,balance,note\n${rows}2,20260131,2`);
    expect(got).toHaveLength(71);
    expect(got).toContain('70002 2 2026-01-31 200');
  });
});

test.each<[string, string, Form?]>([
  ['1 234 567,8', '123456780'],
  ['1\u00a0234,50\u00a0€', '123450'],
  ["EUR -1'234.50", '-123450'],
  ['(€1,234.50)', '-123450'],
  ['12,34,567.00', '123456700'],
  ['+000000012.500', '1250'],
  ['−3', '-300'],
  ['12.50 DR', '-1250'],
  ['12.50CR', '-1250', { positive: 'debit' }],
  ['1,234', '123400', { decimal: 'point' }],
  ['1,230', '123', { decimal: 'comma' }],
  ['340282366920938463463374607431768211455', `${2n ** 128n - 1n}`, { isMinorUnits: true }],
])('the amount %s is %s', async (cell, minor, form) => {
  expect(await read(`${HEADER}1;20260131;${cell}`, form)).toEqual([`2 1 2026-01-31 ${minor}`]);
});

test.each<[string, Form?]>([
  ['2026/2/3'],
  ['2026-02-03 00:00:00.000'],
  ['3. 2. 2026'],
  ['03-FEB-2026'],
  ['03FEB2026'],
  ['Feb 3, 2026'],
  ['2026年2月3日'],
  ['03/02/2026', { dateOrder: 'dmy' }],
  ['2/3/26 12:00:00 AM', { dateOrder: 'mdy' }],
  ['02.03.2026', { dateOrder: 'mdy' }],
  ['03-Feb-26', { dateOrder: 'dmy' }],
  ['260203', { dateOrder: 'ymd' }],
])('the day %s is 3 February', async (cell, form) => {
  expect(await read(`${HEADER}1;${cell};0`, form)).toEqual(['2 1 2026-02-03 0']);
});

test.each(['0012345', '12-345', '12 345', '12,345', '12345.0', "'12345", '="012345"', '0x3039'])(
  'the account %s is 12345',
  async (cell) => {
    expect(await read(`${HEADER}${cell};20260131;0`)).toEqual(['2 12345 2026-01-31 0']);
  },
);

test('a later row shows what an earlier one means', async () => {
  expect(await read(`${HEADER}1;02/03/2026;1.230\n1;02/13/2026;0,50\n`)).toEqual([
    '2 1 2026-02-03 123000',
    '3 1 2026-02-13 50',
  ]);
});

test.each<[string | Buffer, RegExp]>([
  ['', /^old.csv: is empty/],
  ['PK\u0003\u0004', /save it as CSV/],
  [gzipSync(PLAIN).subarray(0, 40), /:2: its gzip data is cut short/],
  [
    'Report\naccount;day;saldo\n',
    /:2: there is no column "balance" among .*"saldo".*--balance-col/,
  ],
  ['account,day,balance,Balance\n', /:1: two columns are named "balance"/],
  [`${HEADER}1;20260131;1,234\n`, /:2: column balance: .*"1,234".*give --decimal point or comma/],
  [`${HEADER}1;20260131;1,5\n2;20260131;1.5\n`, /:3: .*"1.5".* as "1,5" in old.csv:2 says/],
  [`${HEADER}1;20260131;0.125\n`, /:2: .*more than 2 decimals/],
  [`${HEADER}1;20260131;1.2E+11\n`, /:2: .*spreadsheet may have rounded/],
  [`${HEADER}1;20260131;5 USD\n`, /:2: column balance: expected an amount, got "5 USD"$/],
  [`${HEADER}1;20260131;-5 CR\n`, /:2: .*both a minus and a side/],
  [`${HEADER}1;20260131\n`, /:2: column balance: expected an amount, got ""/],
  [`${HEADER}1;02/03/2026;1\n`, /:2: column day: .*give --date-order dmy or mdy/],
  [`${HEADER}1;13/01/2026;1\n1;01/13/2026;1\n`, /:3: column day: .*"13\/01\/2026" in old.csv:2/],
  [`${HEADER}1;2026-02-30;1\n`, /:2: .*no such day/],
  [`${HEADER}1;46053;1\n`, /:2: .*spreadsheet's number of a day/],
  [`${HEADER}1;2026-01-31 17:00;1\n`, /:2: column day: expected a day/],
  [`${HEADER}1.23457E+15;20260131;1\n`, /:2: column account: .*rounded/],
  [`${HEADER}DE02120300;20260131;1\n`, /:2: column account: expected an account's number/],
  [`${HEADER};20260131;1\n2;20260131;1\n`, /:2: column account/],
  ['account,day,balance\n1,20260131,12,50\n', /:2: expected 3 fields, got 4: .*needs quotes/],
  ['account,day,balance,note\n1,20260131,12,50,\n', /:2: expected 4 fields, got 5/],
  [`${HEADER}1;20260131;1\n2;20260131;"1\n3;20260131;1\n`, /:3: this row has a quote/],
])('%j is refused', async (content, refusal) => {
  expect(await read(content)).toMatch(refusal);
});

test.each(['\u001a', '\ufeff'])('refuses an amount with %j inside', async (mark) => {
  expect(await read(`account,day,balance\n1,2026-01-02,1${mark}00\n`)).toMatch(/^old\.csv:2: /);
});
