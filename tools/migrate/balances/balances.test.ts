import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { formatDay } from '../../../bank/basics/dates.ts';
import { type BalanceFileFormat, readBalances } from './balances.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-compare-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Form = Partial<BalanceFileFormat>;

/** The notes on the file that was read last. */
let notes: string[] = [];

/** Gives each balance as 'line account day amount', or the refusal. */
async function read(content: string | Buffer, form: Form = {}): Promise<string[] | string> {
  const path = join(folder, 'old.csv');
  writeFileSync(path, content);
  const rows: string[] = [];
  const whole: BalanceFileFormat = {
    ledger: { number: 978, currency: 'EUR', scale: 2 },
    ...{ accountColumn: 'account', day: 'day', balanceColumn: 'balance' },
    ...{ isMinorUnits: false, positive: 'credit', ...form },
  };
  return readBalances([path], whole, ({ line, account, day, balance }) => {
    rows.push(`${line} ${account} ${formatDay(day)} ${balance}`);
  }).then(
    (told) => {
      notes = told.map((note) => note.replace(`${folder}/`, ''));
      return rows.sort();
    },
    (error: Error) => error.message.replaceAll(`${folder}/`, ''),
  );
}

const CNY = { number: 156, currency: 'CNY', scale: 2 };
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

  test("with its rows' line numbers, despite titles, line ends in fields and a second header", async () => {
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

  test('in chunks, wherever they split a line end', async () => {
    const row = (i: number) => `${10_000 + i},20260131,1.00\r\n`;
    // The first piece of 65,536 bytes ends between the two characters of a line end.
    const rows = Array.from({ length: 3_200 }, (_, i) => row(i)).join('');
    const header = 'account,day,balance\r\n'.padStart((65_537 % row(0).length) + row(0).length);
    expect(`${header}${rows}`[65_535]).toBe('\r');
    expect(await read(`${header}${rows}`)).toContain('3201 13199 2026-01-31 100');
  });

  test('in chunks, wherever they split a field of several lines', async () => {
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
  ['12.50 Dr.', '-1250'],
  ['Cr. 12.50', '1250'],
  ['1.234,50 S', '-123450'],
  ['1.234,50 € H', '123450'],
  ['借 12.50', '-1250'],
  [' -   ', '0'],
  ['€ –', '0'],
  ['60.00元', '6000', { ledger: CNY }],
  ['CNY 60.00', '6000', { ledger: { ...CNY, currency: 'minibank', currencyCode: 'CNY' } }],
  ['￥60.00', '6000', { ledger: CNY }],
  ['RMB -60.00', '-6000', { ledger: CNY }],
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
  ['2026/2/3 23:59'],
  ['2026-02-03-00.00.00.000000'],
  ['2026-02-03-24.00.00'],
  ['2026-02-03 00:00:00 +08:00'],
  ['03FEB2026:00:00:00'],
  ['Feb  3 2026 12:00AM'],
  ['20260203235959'],
  ['2026年2月3日 23:59'],
  ['03-FEB-26 11.59.59.000000 PM', { dateOrder: 'dmy' }],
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

test('a later row resolves the notation of an earlier one', async () => {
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
  [`${HEADER}1;20260131;1,5\n2;20260131;1.5\n`, /:3: .*"1.5".* conflicts with "1,5" in old.csv:2/],
  [`${HEADER}1;20260131;0.125\n`, /:2: .*more than 2 decimals/],
  [`${HEADER}1;20260131;1.2E+11\n`, /:2: .*spreadsheet may have rounded/],
  [`${HEADER}1;20260131;5 USD\n`, /:2: column balance: expected an amount, got "5 USD"$/],
  [`${HEADER}1;20260131;60.00元\n`, /:2: column balance: expected an amount/],
  [`${HEADER}1;20260131;1€50\n`, /:2: column balance: expected an amount/],
  [`${HEADER}1;20260131;100,-\n`, /:2: .*may be a minus or stand for no cents/],
  [`${HEADER}1;20260131;-5 CR\n`, /:2: .*both a minus and a side/],
  [`${HEADER}1;20260131\n`, /:2: column balance: expected an amount, got ""/],
  [`${HEADER}1;02/03/2026;1\n`, /:2: column day: .*give --date-order dmy or mdy/],
  [`${HEADER}1;13/01/2026;1\n1;01/13/2026;1\n`, /:3: column day: .*"13\/01\/2026" in old.csv:2/],
  [`${HEADER}1;2026-02-30;1\n`, /:2: .*no such day/],
  [`${HEADER}1;46053;1\n`, /:2: .*spreadsheet's serial number for a date/],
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

/** Gives the amounts in the order of their lines, or the refusal. */
async function amounts(content: string | Buffer, form: Form = {}): Promise<number[] | string> {
  const got = await read(content, form);
  if (typeof got === 'string') return got;
  const rows = got.map((row) => row.split(' ').map(Number));
  return rows.sort((a, b) => a[0]! - b[0]!).map((row) => row[3]!);
}

describe('a name that holds the delimiter', () => {
  const header = 'account;day;name;available;balance;note\n';
  const shifted = '1;20260131;Keller; Anna;100;250;\n';
  const other = '2;20260131;Sonne;0;-100;\n';
  const numbered = { accountColumn: '1', day: '2', balanceColumn: '5' };

  test.each<[string, string, number, Form?]>([
    ['before other rows', header + shifted + other, 2],
    ['after other rows', header + other + shifted, 3],
    ['with tabs', (header + shifted + other).replaceAll(';', '\t'), 2],
    ['with bars', (header + shifted + other).replaceAll(';', '|'), 2],
    ['in the only row', header + shifted, 2],
    ['in every row', header + shifted + shifted.replace('1', '2'), 2],
    ['where all rows end in one more', header + (other + shifted).replaceAll('\n', ';\n'), 3],
    ['where rows leave out empty cells', header + (shifted + other).replaceAll(';\n', '\n'), 2],
    ['in every row, if some end in it', `${header}${shifted}2;20260131;Sonne AG;;0;-100;\n`, 2],
    [
      'where the shortest row has an empty cell',
      `${header}2;20260131;A;;1\n3;20260131;B;5;7\n4;20260131;C;5;7;x\n${shifted.replace(';\n', '')}`,
      5,
    ],
    ['in the first row of a file without a header', shifted + other, 1, numbered],
  ])('is refused %s', async (_, content, line, form) => {
    expect(await amounts(content, form)).toMatch(new RegExp(`:${line}: expected . fields.*quotes`));
  });

  test('is not suspected where all rows merely end in a delimiter', async () => {
    const rows = '1;20260131;Keller;250;100;\n2;20260131;Sonne;-100;0;\n';
    expect(await amounts(`account;day;name;balance;available\n${rows}`)).toEqual([25000, -10000]);
  });

  test('never lets another column pass for the balance', async () => {
    const row = fc.record({ isSplit: fc.boolean(), note: fc.constantFrom('', '', 'x', '7') });
    const file = fc.record({
      columns: fc.shuffledSubarray(['account', 'day', 'name', 'available', 'balance'], {
        minLength: 5,
      }),
      rows: fc.array(row, { minLength: 1, maxLength: 4 }),
      delimiter: fc.constantFrom(';', ',', '|', '\t'),
      end: fc.constantFrom<string[]>([], ['']),
    });
    const property = fc.property(file, async ({ columns, rows, delimiter, end }) => {
      const lines = rows.map(({ isSplit, note }, i) => {
        const name = isSplit ? `Keller${delimiter} Anna` : 'Keller';
        const cells: Record<string, string> = {
          account: `${i + 1}`,
          day: '20260131',
          name,
          available: '100',
          balance: '250',
        };
        return [...columns.map((column) => cells[column]), note, ...end];
      });
      const text = [[...columns, 'note'], ...lines].map((cells) => `${cells.join(delimiter)}\n`);
      const got = await read(text.join(''));
      if (typeof got !== 'string')
        expect(got).toEqual(rows.map((_, i) => `${i + 2} ${i + 1} 2026-01-31 25000`));
    });
    await fc.assert(property, { seed: 1, numRuns: 150 });
  });
});

test.each([
  [
    'a row that lacks a field before its balance',
    'account;day;name;balance;available\n1;20260131;A;7;7\n2;20260131;250;100\n',
    /:3: expected 5 fields as in line 2, got 4, .*needs its delimiter/,
  ],
  [
    'thousands that fill an empty last column',
    'account,day,balance,note\n1,20260131,5.00\n2,20260131,1,250.00\n',
    /:3: expected 3 fields as in line 2, got 4: .*quotes/,
  ],
  [
    'a second table with its columns in another order',
    'account;day;available;balance\n1;20260131;5;7\naccount;day;balance;available\n2;20260131;250;100\n',
    /:3: this header has different columns from the header in line 1/,
  ],
  [
    'a second table of something else',
    `${HEADER}1;20260131;7\nAccount;Since;Limit\n2;20260131;100\n`,
    /:3: this header has different columns/,
  ],
  [
    'rows between two ditto marks',
    'account;day;balance;name\n1;20260131;7;A\n2;20260131;8;"\n3;20260131;9;"\n',
    /:3: this row has a quote that is not closed/,
  ],
])('%s is refused, not misread', async (_, content, refusal) => {
  expect(await amounts(content)).toMatch(refusal);
});

test('rows may leave out their empty last cells, and an address may have lines', async () => {
  const rows = '1,A,20260131,7\n2,,20260131,8,x\n3,B,20260131,9,"Flat\n12, Main St, Bath, UK"\n';
  expect(await amounts(`account,name,day,balance,note\n${rows}`)).toEqual([700, 800, 900]);
});

describe('an encoding', () => {
  const bytes = (text: string) => Buffer.from(text, 'latin1');
  const header = 'ACCOUNT|DAY|NAME|FROZEN|BALANCE|\r\n';
  const row = (name: string, account = 1) => `${account}|20260112|${name}|0.00|100.00|\r\n`;

  test.each([
    ['GBK', '\xcd\xf5\xab\x7c'],
    ['Big5', '\xa5\x7c\xa4\x74'],
    ['Shift-JIS', '\x83\x7c\x81\x5b\x83\x8b'],
    ['Windows-1252', 'Ren\xe9'],
  ])('is found from the rows, wherever the first of them in %s comes', async (_, name) => {
    expect(await amounts(bytes(header + row(name)))).toEqual([10000]);
    const late = header + row('x'.repeat(900), 2).repeat(80) + row(name);
    expect(await amounts(bytes(late))).toEqual(Array(81).fill(10000));
  });

  test.each([
    ['GBK', '\xc4\xea', '\xd4\xc2', '\xc8\xd5', '\xd4\xaa', '\xba\xcf\xbc\xc6', '合计'],
    ['Big5', '\xa6\x7e', '\xa4\xeb', '\xa4\xe9', '\xa4\xb8', '\xa6\x58\xad\x70', '合計'],
    ['Shift-JIS', '\x94\x4e', '\x8c\x8e', '\x93\xfa', '\x8c\xb3', '\x8d\x87\x8c\x76', '合計'],
  ])('is found from days, amounts and totals in %s', async (_, y, m, d, yuan, total, label) => {
    const text = `${HEADER}1;2026${y}1${m}12${d};60.00${yuan}\n${total};;60.00\n`;
    expect(await read(bytes(text), { ledger: CNY })).toEqual(['2 1 2026-01-12 6000']);
    expect(notes).toEqual([`old.csv:3: left out as a total: "${label};;60.00"`]);
  });

  test('is asked for where two of them cut a row differently, and both fit', async () => {
    const rows = '1|20260112|Ren\xe9|1|2\n2|20260112|A|3|4\n3|20260112|B|5\n';
    const file = bytes(`account|day|name|balance|limit\n${rows}`);
    expect(await amounts(file)).toMatch(
      /:2: a vertical bar .* multi-byte character: give --encoding/,
    );
    expect(await amounts(file, { encoding: 'windows-1252' })).toEqual([100, 300, 500]);
  });

  test('that reads "|" as part of a character does not shift the columns', async () => {
    const file = bytes(`account|day|name|balance|limit\n1|20260112|\xcd|1|2\n2|20260112|A|3|4\n`);
    expect(await amounts(file, { encoding: 'gbk' })).toMatch(/:2: .* a field is missing/);
  });

  test('is named in the error if a cell is invalid in it', async () => {
    const file = bytes(`${HEADER}1;20260131;5\xfe\n`);
    expect(await amounts(file)).toMatch(/:2: column balance: .*read as .*give --encoding/);
  });
});

describe('sides', () => {
  const withSide = (cells: string) =>
    amounts(`account;day;balance;dc\n1;20260131;${cells}\n`, { sideColumn: 'dc' });
  const pair = { debitColumn: 'debit', creditColumn: 'credit' };
  const PAIR = 'account,day,debit,credit\n';

  test.each([
    ['5;C', 500],
    ['5;d', -500],
    ['5;Soll', -500],
    ['5;贷', 500],
    ['5;借', -500],
    ['5;-', -500],
    ['5 DR;D', -500],
    ['0;平', 0],
    ['-;', 0],
  ])('in a column of their own: %s', async (cells, minor) => {
    expect(await withSide(cells)).toEqual([minor]);
  });

  test.each([
    ['5;', /has no side/],
    ['5;X', /column dc: expected a side/],
    ['-5;D', /both a minus and a side/],
    ['5 CR;D', /two sides/],
  ])('in a column of their own are refused: %s', async (cells, refusal) => {
    expect(await withSide(cells)).toMatch(refusal);
  });

  test('in a column that no option names are pointed out', async () => {
    await read('account,day,balance,D/C\n1,20260131,5,D\n');
    expect(notes).toEqual([expect.stringMatching(/"D\/C" is not read.*--side-column/)]);
  });

  test('with a column each', async () => {
    const rows = ['5,', ',7', '-,7', '2,7', ','].map((cells, i) => `${i + 1},20260131,${cells}\n`);
    const file = `${PAIR}${rows.join('')},,7,21\n`;
    expect(await amounts(file, pair)).toEqual([-500, 700, 700, 500, 0]);
    expect(await amounts(file, { ...pair, positive: 'debit' })).toEqual([500, -700, -700, -500, 0]);
  });

  test.each([
    ['1,20260131,-5,\n', /column debit: .*both a minus and a side/],
    ['1,20260131', /column debit: .*the row ends before it/],
    ['1,20260131,12,50,\n2,20260131,7,25,\n', /:2: expected 4 fields, got 5/],
  ])('with a column each are refused: %j', async (rows, refusal) => {
    expect(await amounts(PAIR + rows, pair)).toMatch(refusal);
  });
});

describe('the lines of a report', () => {
  const header = 'account,name,day,balance\n';
  const rows = '1,A,20260131,100.00\n2,B,20260131,-30.00\n';
  const last = '3,C,20260131,1.00\n';

  test.each([
    ['Total of 2 accounts,,,70.00', 'a total'],
    ['合计：3户,,,70.00', 'a total'],
    ['合　计,,20260131,70.00', 'a total'],
    [',Subtotal Zurich,20260131,"1,070.00"', 'a total'],
    [',Total,,5.00', 'a total'],
    ['*** End of report ***', 'a total'],
    [',,,70.00', 'the sum of the rows above it'],
    ['Yhteensä,,,70.00', 'the sum of the rows above it'],
    [',,20260131,70.00', 'the sum of the rows above it'],
    ['Total Zurich,,20260131,70.00', 'the sum of the rows above it'],
    ['Total Zurich,,,5.00', 'a total'],
    ['制表人：张三,,日期：2026-02-01,', 'a text without an amount'],
    ['(2 rows)', 'a count of rows'],
    ['(2 rows affected)', 'a count of rows'],
    ['2 rows selected.', 'a count of rows'],
    ['2 record(s) selected.', 'a count of rows'],
    ['-------,----,---,-------', 'a ruled line'],
    ['Account,Name,Day,Balance', 'a repeated header'],
    ['Printed on 31.01.2026 18:00 page 2', 'a text without an amount'],
  ])('%j is left out as %s, between rows or after them', async (line, what) => {
    const note = `old.csv:4: left out as ${what}: "${line.slice(0, 6)}`;
    expect(await amounts(`${header}${rows}${line}\n${last}`)).toEqual([10000, -3000, 100]);
    expect(notes).toEqual([expect.stringContaining(note)]);
    expect(await amounts(`${header}${rows}${line}`)).toEqual([10000, -3000]);
    expect(notes).toEqual([expect.stringContaining(note)]);
  });

  test.each([
    ',C,20260131,50.00',
    ',,,50.00',
    'SUSPENSE,C,20260131,70.00',
    'Summa Oy,C,20260131,50.00',
    'End Customer,C,20260131,70.00',
    'TOTAL01,C,20260131,50.00',
    ',Total SA,20260131,50.00',
    ',Total SA,,50.00',
    ',Total,20260131,50.00',
    ',合计贸易公司,20260131,50.00',
    '3 (closed),C,20260131,50.00',
    'DE02120300,C,,',
    '3;Total;20260131;50.00',
    'Total SA;3;20260131;50',
    '3 C 20260131 50',
    'C 3 31.01.2026 50.00',
    '3',
  ])('%j may be an account, and is refused', async (line) => {
    expect(await amounts(`${header}${rows}${line}\n`)).toMatch(/^old.csv:4: column /);
    expect(await amounts(`${header}${rows}${line}\n${last}`)).toMatch(/^old.csv:4: column /);
  });

  test('an account whose name is Total is a row', async () => {
    expect(await amounts(`${header}${rows}3,Total,20260131,70.00`)).toEqual([10000, -3000, 7000]);
  });

  test('sums without a label may cover one group or all', async () => {
    const file = `${header}${rows},,,70.00\n${last},,,1.00\n,,,71.00\n`;
    expect(await amounts(file)).toEqual([10000, -3000, 100]);
  });

  test('titles are reported, and hide no row', async () => {
    const titles = 'A note for the reader\n'.repeat(24);
    expect(await amounts(titles + header + rows)).toEqual([10000, -3000]);
    expect(notes).toEqual(['old.csv:25: left out the 24 lines above this header']);
    expect(await amounts(last + header + rows)).toMatch(/:1: this row stands above the header/);
    expect(await amounts('Note\n'.repeat(1_000) + header)).toMatch(/in the first 1000 lines/);
  });

  test('are only counted once 100 have been reported', async () => {
    await read(header + `${last}Subtotal,,,1.00\n`.repeat(103));
    expect(notes.slice(100)).toEqual(['old.csv: left out 3 more lines, each as a total']);
  });
});
