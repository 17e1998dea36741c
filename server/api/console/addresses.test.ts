import { expect, it } from 'vitest';
import { consoleAddressOf, isOwnHost, isSafeAddress, originsOf } from './addresses.ts';

const config = (consoleListen: string, address: string) => ({
  consoleListen,
  server: 1,
  servers: [{ id: 1, zone: 'a', address, peerAddress: '10.0.0.1:7501' }],
});

it.each([
  ['10.0.0.1:7426', '10.0.0.1:7401', '10.0.0.1:7426'],
  ['0.0.0.0:7426', 'a.example:7401', 'a.example:7426'],
  ['[::]:7426', '[fd00::1]:7401', '[fd00::1]:7426'],
  ['127.0.0.1:7426', '127.0.0.1:7401', '127.0.0.1:7426'],
  ['127.0.0.1:7426', '10.0.0.1:7401', null],
])('a console at %s of a server at %s is made known as %s', (listen, address, known) => {
  expect(consoleAddressOf(config(listen, address))).toBe(known);
});

it.each([
  ['localhost:9000', true],
  ['10.0.0.1:7426', true],
  ['[::1]:7426', true],
  ['A.example:7426', true],
  ['b.example:7426', false],
  ['127.0.0.1.b.example', false],
  ['', false],
])('the host %j is its own: %s', (host, isOwn) => {
  expect(isOwnHost(host, config('0.0.0.0:7426', 'a.example:7401'))).toBe(isOwn);
});

it.each(['*:1', 'a;script-src:1', 'a"b:1', 'a:99999', ''])(
  '%j is kept out of the Content-Security-Policy',
  (address) => {
    expect(isSafeAddress(address)).toBe(false);
  },
);

it('writes origins as browsers do', () => {
  expect(originsOf('https', 'A.example:443')).toEqual(['https://a.example']);
  expect(originsOf('http', '127.0.0.1:1')).toEqual(['http://localhost:1', 'http://127.0.0.1:1']);
});
