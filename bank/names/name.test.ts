import { expect, it } from 'vitest';
import { nameKey } from './claims.ts';
import { parseName } from './name.ts';

it.each([
  ['de89 3704 0044 0532 0130 00', 'DE89370400440532013000'],
  ['IBAN: GB82-WEST-1234-5698-7654-32', 'GB82WEST12345698765432'],
  ['NO93\u00a08601\u00a01117\u00a0947\n', 'NO9386011117947'],
  ['６２２２\u3000０２０２－００１１', '622202020011'],
  ['00123', '00123'],
  ['ln2026x', 'LN2026X'],
])('reads %j as %s', (text, name) => {
  expect(parseName('name', text)).toBe(name);
});

it.each([
  ['DE89370400440532013001', 'check digits'],
  ['DE98370400440532013000', 'check digits'],
  ['DE8937040044053201300', 'has 22 characters, and this has 21'],
  ...[
    '',
    '1234',
    '1'.repeat(35),
    '0xABCDE',
    '-12345',
    '123.45',
    '=1+12345',
    '<script>',
    '\x1b[31m12345',
    '账号12345',
    'STRAßE1',
  ].map((text) => [text, 'not an IBAN or account number']),
])('refuses %j', (text, why) => {
  expect(() => parseName('name', text)).toThrow(new RegExp(`^name: .*${why}`));
});

it('never changes the hash under which a name is stored', () => {
  expect(nameKey('DE89370400440532013000')).toEqual({
    userData64: 0x5f23d9fdb716860bn,
    userData32: 0x45381f22,
  });
});
