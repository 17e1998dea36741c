import { isIP } from 'node:net';
import { expect, it } from 'vitest';
import { Resolver } from '../../proto/resolver.ts';
import { nameFindings } from './names.ts';

it.each([
  [{ a: '127.0.1.1', b: '192.0.2.2' }, ['a:1', 'a:2', 'b:1'], ['a']],
  [{ a: '::1' }, ['a:1', '192.0.2.2:1'], ['a']],
  [{ a: '192.0.2.1', b: '127.0.0.1' }, ['a:1', 'b:1'], ['b']],
  [{ a: '127.0.0.11', b: '127.0.0.12' }, ['0.0.0.0:1', 'a:1', 'b:1'], []],
  [{ localhost: '127.0.0.1', b: '192.0.2.2' }, ['localhost:1', '127.0.0.1:2', 'b:1'], []],
])('with the hosts %j, of %j the names %j are wrong', async (hosts, addresses, wrong) => {
  const names = new Resolver((host) => {
    const address = (hosts as Record<string, string>)[host]!;
    return Promise.resolve([{ address, family: isIP(address) }]);
  });
  const findings = await nameFindings(addresses, names);
  expect(findings.map(({ status, message }) => `${status} ${message.split(' ')[0]}`)).toEqual(
    wrong.map((host) => `fail ${host}`),
  );
});
