import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { constants, gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { FileError } from '../csv/file-error.ts';
import { generateBook } from '../generate/generate.ts';
import { COLUMNS } from './book.ts';
import { parseBook, readBook } from './csv.ts';

const HEADER = `${COLUMNS.join(',')}\n`;
const ROW = '171812,1993-01-01,576,credit,cash-deposit,,90000,90000,,\n';
const OTHER = '527534,1993-07-12,576,debit,transfer-out,loan-payment,461000,-371000,OP,33671474\n';

const parse = (text: string | Buffer) => parseBook('book.csv', Buffer.from(text));

function faultOf(run: () => unknown): FileError {
  try {
    run();
  } catch (error) {
    if (error instanceof FileError) return error;
    throw error;
  }
  throw new Error('expected a FileError');
}

/** Gives ROW as line 3 after a good row, with one of its fields changed. */
function withField(column: (typeof COLUMNS)[number], value: string): string {
  const fields = ROW.trimEnd().split(',');
  fields[COLUMNS.indexOf(column)] = value;
  return `${HEADER}${OTHER}${fields.join(',')}\n`;
}

describe('a well-formed transaction file', () => {
  const typed = [
    {
      line: 2,
      transactionId: 171812,
      date: '1993-01-01',
      accountId: 576,
      side: 'credit',
      operation: 'cash-deposit',
      purpose: '',
      amount: 90_000,
      recordedBalance: 90_000,
      partnerBank: '',
      partnerAccount: '',
    },
    {
      line: 3,
      transactionId: 527534,
      date: '1993-07-12',
      accountId: 576,
      side: 'debit',
      operation: 'transfer-out',
      purpose: 'loan-payment',
      amount: 461_000,
      recordedBalance: -371_000,
      partnerBank: 'OP',
      partnerAccount: '33671474',
    },
  ];

  test('is read into typed rows that know their line', () => {
    expect(parse(HEADER + ROW + OTHER)).toEqual({ path: 'book.csv', rows: typed });
  });

  test.each<[string, (text: string) => string | Buffer]>([
    ['Windows line ends', (text) => text.replaceAll('\n', '\r\n')],
    ['old Mac line ends', (text) => text.replaceAll('\n', '\r')],
    ['a byte-order mark', (text) => `\ufeff${text}`],
    ['a final Ctrl-Z', (text) => `${text}\u001a`],
    ['UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['no end of its last line', (text) => text.trimEnd()],
    ['semicolons', (text) => text.replaceAll(',', ';')],
    ['tabs', (text) => text.replaceAll(',', '\t')],
    ['quotes', (text) => text.replace(/[^,\n]+/g, '"$&"')],
    ['spaces', (text) => text.replaceAll(',', ' , ')],
    ['other letters', (text) => text.toUpperCase()],
    ['a header for people', (text) => text.replaceAll('_', ' ')],
    ['empty cells behind each line', (text) => text.replaceAll('\n', ',,\n')],
    ['no empty cells at the end of a line', (text) => text.replaceAll(',,\n', '\n')],
  ])('may be saved with %s', (_, saved) => {
    expect(parse(saved(HEADER + ROW + OTHER)).rows).toEqual(typed);
  });

  test('may have empty lines, a title above and columns of its own, in any order and encoding', () => {
    const turned = (row: string) => row.trimEnd().split(',').reverse().join(',');
    const rows = [ROW, OTHER].map((row) => `"Miete, März",${turned(row)}`);
    const header = `memo,${turned(HEADER)}`;
    const text = `Umsätze\n\n${header}\n${rows[0]}\n,,,,,,,,,,\n${rows[1]}\n\n`;
    const lines = typed.map((row, i) => ({ ...row, line: 4 + 2 * i }));
    expect(parse(text).rows).toEqual(lines);
    expect(parse(Buffer.from(text, 'latin1')).rows).toEqual(lines);
  });

  test.each(['"5 inches', '5" tall', '"Miete,"', 'a\rb'])('may have the memo %j', (memo) => {
    const text = `memo,${HEADER}${memo},${ROW}tall",${OTHER}`;
    expect(parse(text).rows).toEqual(typed);
  });

  test('is read as Windows-1252 however late its first such byte comes', () => {
    const late = `${'\n'.repeat(200_000)}${ROW.replace('90000', '90\u00a0000')}`;
    const { rows } = parse(Buffer.from(HEADER + late, 'latin1'));
    expect(rows).toMatchObject([{ line: 200_002, amount: 90_000 }]);
  });

  test('may have titles, totals and a count of rows, which are reported', () => {
    const sum = ',,,,,,551000,,,\n';
    const text = `${'Note\n'.repeat(24)}${HEADER}${ROW}Subtotal,,,,,,90000,,,\n${OTHER}${sum}(2 rows)`;
    const notes: string[] = [];
    const { rows } = parseBook('book.csv', Buffer.from(text), { note: (note) => notes.push(note) });
    expect(rows).toEqual(typed.map((row, i) => ({ ...row, line: 26 + 2 * i })));
    expect(notes.map((note) => note.split(':')[1])).toEqual(['25', '27', '29', '30']);
  });

  test('may be delimited by "|", and have characters whose second byte is "|"', () => {
    const text = `memo,${HEADER}\xcd\xf5\xab|,${ROW}x,${OTHER}`.replaceAll(',', '|');
    const bytes = Buffer.from(text, 'latin1');
    expect(parse(bytes).rows).toEqual(typed);
    expect(parseBook('book.csv', bytes, { encoding: 'gbk' }).rows).toEqual(typed);
    expect(() => parseBook('book.csv', bytes, { encoding: 'windows-1252' })).toThrow(':2: ');
  });

  test.each([
    ['side', 'Dr.', { side: 'debit' }],
    ['side', '贷', { side: 'credit' }],
    ['date', '1993/1/2 23:59', { date: '1993-01-02' }],
    ['date', '1993年1月2日', { date: '1993-01-02' }],
    ['amount_haler', ' - ', { amount: 0 }],
    ['recorded_balance_haler', '-', { recordedBalance: 0 }],
    ['recorded_balance_haler', '90 000 S', { recordedBalance: -90_000 }],
    ['account_id', "'576", { accountId: 576 }],
  ] as const)('may have the %s %j', (column, value, read) => {
    expect(parse(withField(column, value)).rows[1]).toMatchObject(read);
  });

  test('may hold February 29 of a leap year, an amount of 0 and the largest safe integer', () => {
    expect(parse(withField('date', '1996-02-29')).rows).toHaveLength(2);
    expect(parse(withField('date', '2000-02-29')).rows).toHaveLength(2);
    expect(parse(withField('amount_haler', '0')).rows[1]?.amount).toBe(0);
    expect(parse(withField('amount_haler', '9007199254740991')).rows[1]?.amount).toBe(2 ** 53 - 1);
  });
});

describe('a faulty field is refused with its line and column', () => {
  test.each([
    ['transaction_id', '', 'a whole number, 1 or more'],
    ['transaction_id', '0', 'a whole number, 1 or more'],
    ['transaction_id', '527534', 'an id used once, not on line 2 too'],
    ['transaction_id', '007', 'a whole number, 1 or more'],
    ['date', '', 'a day as YYYY-MM-DD'],
    ['date', '930101', 'a day as YYYY-MM-DD'],
    ['date', '1993-02-29', 'a day as YYYY-MM-DD'],
    ['date', '1900-02-29', 'a day as YYYY-MM-DD'],
    ['date', '1993-04-31', 'a day as YYYY-MM-DD'],
    ['date', '1993-11-31', 'a day as YYYY-MM-DD'],
    ['date', '1993-01-32', 'a day as YYYY-MM-DD'],
    ['date', '1993-13-01', 'a day as YYYY-MM-DD'],
    ['date', '1993-00-01', 'a day as YYYY-MM-DD'],
    ['date', '1993-01-00', 'a day as YYYY-MM-DD'],
    ['date', '0000-01-01', 'a day as YYYY-MM-DD'],
    ['account_id', 'x', 'a whole number, 1 or more'],
    ['account_id', '-576', 'a whole number, 1 or more'],
    ['account_id', '5\u001a76', 'a whole number, 1 or more'],
    ['account_id', '5\ufeff76', 'a whole number, 1 or more'],
    ['side', 'in', 'one of credit, debit'],
    ['side', '', 'one of credit, debit'],
    ['operation', 'cash', 'one of cash-deposit, cash-withdrawal, card-withdrawal'],
    ['purpose', 'rent', 'one of interest-credited, statement-fee, household'],
    ['amount_haler', '-1', 'a whole number, 0 or more'],
    ['amount_haler', '1.5', 'a whole number, 0 or more'],
    ['amount_haler', '1e3', 'a whole number, 0 or more'],
    ['amount_haler', '12a', 'a whole number, 0 or more'],
    ['amount_haler', '', 'a whole number, 0 or more'],
    ['amount_haler', '9007199254740993', 'a whole number below 2^53'],
    ['recorded_balance_haler', '', 'a whole number'],
    ['recorded_balance_haler', '-0', 'a whole number'],
    ['recorded_balance_haler', '--1', 'a whole number'],
    ['recorded_balance_haler', '-9007199254740993', 'a whole number below 2^53'],
    ['partner_bank', 'O1', 'two letters or nothing'],
    ['partner_bank', 'ABC', 'two letters or nothing'],
    ['partner_account', '12-34', 'up to 20 digits or nothing'],
    ['partner_account', '1'.repeat(21), 'up to 20 digits or nothing'],
  ] as const)('%s %j', (column, value, expected) => {
    const fault = faultOf(() => parse(withField(column, value)));
    expect(fault.message).toContain(`book.csv:3: column ${column}: expected ${expected}`);
    expect(fault.message).toContain(`got ${JSON.stringify(value)}`);
  });

  test.each([
    ['transaction_id', '9.2E+05', 'a spreadsheet has rounded it'],
    ['amount_haler', '90,000', 'its separator may mark decimals or thousands'],
    ['amount_haler', '90.000', 'its separator may mark decimals or thousands'],
    ['date', '01/02/1993', 'day and month may be either way round'],
    ['date', '34005', "it is a spreadsheet's serial number for a date"],
  ] as const)('%s %j, with what to do', (column, value, why) => {
    const fault = faultOf(() => parse(withField(column, `"${value}"`)));
    expect(fault.message).toContain(`book.csv:3: column ${column}: `);
    expect(fault.message).toContain(`got ${JSON.stringify(value)}: ${why}`);
  });

  test('a transaction that is there twice, with what differs', () => {
    const twice = (row: string) => faultOf(() => parse(HEADER + ROW + row)).message;
    expect(twice(ROW)).toContain('both lines say the same, so delete one');
    expect(twice(ROW.replace('90000,90000', '80000,80000'))).toContain(
      'they differ in amount_haler, recorded_balance_haler',
    );
  });

  test('a long value is cut, and a control character escaped', () => {
    const { message } = faultOf(() => parse(withField('side', `\u0007${'x'.repeat(300)}`)));
    expect(message).toContain('"\\u0007xxx');
    expect(message.length).toBeLessThan(160);
  });
});

describe('a faulty line is refused', () => {
  test.each([
    [
      'a missing field',
      `${HEADER}${ROW}1,1993-01-01,5,credit,,,1\n`,
      ':3: column recorded_balance_haler',
    ],
    ['an extra field', `${HEADER}${ROW.trimEnd()},5\n`, ':2: expected 10 fields'],
    [
      'a line with another end than the rest',
      `${HEADER}${ROW.trimEnd()}\r${OTHER}`,
      ':2: expected 10 fields',
    ],
    [
      'a row without its ids',
      `${HEADER}${ROW},1993-01-01,,credit,,,90000,1,,\n`,
      ':3: column transaction_id',
    ],
    ['a sum that is none', `${HEADER}${ROW},,,,,,5,,,\n`, ':3: column transaction_id'],
    [
      'a row that a name has shifted',
      `${HEADER.replace('recorded_balance_haler', 'memo,limit').trimEnd()},recorded_balance_haler,note\n1,1993-01-01,5,credit,,,1,a,,,,1,\n2,1993-01-01,5,credit,,,1,a,b,,,7,2,\n`,
      ':3: expected 13 fields as in line 2, got 14',
    ],
    ['a text over two lines', `${HEADER}${ROW.replace('cash', '"cash\n')}`, ':2: column purpose'],
    ['a quote that the next line closes', `${HEADER}1,"a""b\nc"\n`, ':2: this row has a quote'],
  ] as const)('%s', (_, text, fault) => {
    expect(faultOf(() => parse(text)).message).toContain(fault);
  });

  test('a file that ends inside a line says so', () => {
    const { message } = faultOf(() => parse(HEADER + ROW + OTHER.slice(0, 30)));
    expect(message).toBe(
      'book.csv:3: column purpose: expected 10 fields, got 5: the file ends inside this line',
    );
  });

  test('a last line without a line end, if the field that may be truncated is booked', () => {
    const last = (text: string) => text.replace(/^([^,]*),(.*)$/gm, '$2,$1').trimEnd();
    const { message } = faultOf(() => parse(last(HEADER + ROW + OTHER)));
    expect(message).toBe('book.csv:3: expected a line end: the file may end inside this line');
  });

  test('a line that exceeds the length limit', () => {
    const { message } = faultOf(() => parse(HEADER + ROW + '1'.repeat(2 ** 20 + 1)));
    expect(message).toMatch(/^book.csv:3: this row .* has no end/);
  });

  test('text that is UTF-8 but no known word', () => {
    const { message } = faultOf(() => parse(withField('purpose', 'důchod')));
    expect(message).toContain('book.csv:3: column purpose: expected one of');
  });
});

test.each([
  [HEADER.replace('side', 'type') + ROW, /^book.csv:1: there is no column "side" .*header trans/],
  [HEADER.replace(',partner_account', '') + ROW, /:1: there is no column "partner_account"/],
  [ROW + ROW, /:1: there is no column "transaction_id" among "171812", "1993/],
  [`${HEADER.trimEnd()},date\n${ROW}`, /:1: two columns are named "date"/],
  [HEADER, /:2: expected a row after the header/],
])('the faulty header of %j is refused', (text, fault) => {
  expect(() => parse(text)).toThrow(fault);
});

describe('a file', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'evenkeel-book-'));
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  function file(name: string, bytes: string | Buffer): string {
    const path = join(folder, name);
    writeFileSync(path, bytes);
    return path;
  }

  const zipped = gzipSync(HEADER + ROW + OTHER);

  test('is read plain or gzipped, whatever its name says', async () => {
    const { rows } = parse(HEADER + ROW + OTHER);
    expect((await readBook(file('a.csv.gz', HEADER + ROW + OTHER))).rows).toEqual(rows);
    expect((await readBook(file('a.csv', zipped))).rows).toEqual(rows);
  });

  test('that does not exist is refused with its path', async () => {
    const path = join(folder, 'none.csv');
    await expect(readBook(path)).rejects.toThrow(`${path}: cannot be read: ENOENT`);
  });

  test.each([
    ['PK\u0003\u0004rest', 'is a workbook or an archive: save it as CSV'],
    ['', 'is empty'],
    [gzipSync(''), 'is empty'],
    [Buffer.from(zipped.with(-6, zipped.at(-6)! ^ 1)), 'its gzip data is corrupt'],
    [Buffer.concat([zipped, Buffer.from('tail')]), 'its gzip data is corrupt'],
  ])('is refused: %#', async (bytes, fault) => {
    await expect(readBook(file('bad.csv', bytes))).rejects.toThrow(`bad.csv: ${fault}`);
  });

  test('whose gzip data is cut short anywhere is refused with the line where it ends', async () => {
    const whole = gzipSync([...generateBook({ seed: 1, rows: 6_000, accounts: 99 })].join(''));
    expect(whole.length).toBeGreaterThan(65_536);
    for (let length = whole.length - 1; length > 1; length -= 4_999) {
      const cut = whole.subarray(0, length);
      const text = gunzipSync(cut, { finishFlush: constants.Z_SYNC_FLUSH }).toString();
      const fault = `cut.gz:${text.split('\n').length}: its gzip data is cut short`;
      await expect(readBook(file('cut.gz', cut))).rejects.toThrow(fault);
    }
  });

  test('of 100,000 rows is read whole', () => {
    const bytes = Buffer.from([...generateBook({ seed: 1, rows: 100_000 })].join(''));
    expect(parseBook('big.csv', bytes).rows).toHaveLength(100_000);
  });
});
