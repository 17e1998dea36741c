import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { EvenkeelClient } from './client.ts';
import { checkCallOptions } from './options.ts';

const ADDRESSES = ['127.0.0.1:7401'];

/** Returns the error of the constructor, or null if it accepts the options. */
function refusalOf(options: object): string | null {
  try {
    new EvenkeelClient({ addresses: ADDRESSES, ...options }).close();
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

describe('the constructor', () => {
  it.each([
    ['localhost'],
    ['localhost:'],
    [':7401'],
    ['localhost:port'],
    ['localhost:0'],
    ['localhost:65536'],
    ['http://localhost:7401'],
    ['localhost:7401/'],
    ['two words:7401'],
    ['::1:7401'],
    ['[::1]'],
    ['[::::]:7401'],
    ['999.1.1.1:7401'],
    [''],
    [undefined],
  ])('refuses the address %j, at any position in the list', (address) => {
    expect(refusalOf({ addresses: [...ADDRESSES, address] })).toMatch(
      /^\[invalid_argument\] addresses\[1\]: '.*' is not host:port/,
    );
  });

  it('refuses a group that is empty, has a bad member, or has a group', () => {
    expect(refusalOf({ addresses: [ADDRESSES, []] })).toContain('addresses[1]: empty');
    expect(refusalOf({ addresses: [['a:1', 'b']] })).toContain("addresses[0][1]: 'b' is not");
    expect(refusalOf({ addresses: [[['a:1', 'b:1']]] })).toContain('addresses[0][0]: ');
  });

  it('refuses addresses that are no list, or none', () => {
    for (const addresses of ['127.0.0.1:7401', [], undefined, null]) {
      expect(refusalOf({ addresses })).toMatch(/^\[invalid_argument\] addresses: /);
    }
  });

  it.each(['127.0.0.1:7401', ' ledger-1.example:7401 ', '[::1]:7401', 'bücher.example:65535'])(
    'takes the address %j',
    (address) => expect(refusalOf({ addresses: [address] })).toBe(null),
  );

  it.each([
    ['silenceTimeoutMs', [0, -1, Number.NaN, Infinity, 2 ** 31, '1000'], [1, 2 ** 31 - 1]],
    ['stallTimeoutMs', [0, -1, Number.NaN, Infinity, 2 ** 31, '1000'], [1, 2 ** 31 - 1]],
    ['retryWindowMs', [-1, Number.NaN, '1000'], [0, 2 ** 31, Infinity, undefined]],
    ['maxInFlight', [0, -1, Number.NaN, '10'], [1, Infinity]],
    ['bundles', ['no', 0], [true, false, undefined]],
    ['onEvent', ['log', 1], [() => {}, undefined]],
  ])('checks %s', (name, wrong, right) => {
    for (const value of wrong) {
      expect(refusalOf({ [name]: value })).toMatch(`[invalid_argument] ${name}: ${value}, must be`);
    }
    for (const value of right) expect(refusalOf({ [name]: value })).toBe(null);
  });

  it('warns once about a name with another case or unit, and ignores other unknown names', () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    for (const [name, meant] of [
      ['retryWindow', 'retryWindowMs'],
      ['stalltimeoutms', 'stallTimeoutMs'],
      ['maxInflight', 'maxInFlight'],
    ]) {
      expect(refusalOf({ [name!]: 5 })).toBe(null);
      expect(warn.mock.lastCall![0]).toBe(`the option ${name} does nothing: the name is ${meant}`);
    }
    expect(refusalOf({ retry: 3, ledger: 978, retryWindow: 5 })).toBe(null);
    expect(warn).toHaveBeenCalledTimes(3);
  });
});

it('takes the index that `map` passes for no options', () => {
  expect(() => [1n, 2n].map((_, index) => checkCallOptions(index as never))).not.toThrow();
});

describe.each([[null], [5], ['fast'], [true]])('%j in place of an object', (value) => {
  const wrong = value as never;
  const transfer = {
    id: 1n,
    debitAccountId: 1n,
    creditAccountId: 2n,
    amount: 1n,
    ledger: 1,
    code: 1,
  };
  const grant = { name: 'cert:ann', role: 'reader' } as const;

  type Case = [string, (client: EvenkeelClient) => Promise<unknown>];
  const asOptions: Case[] = [
    ['options', (client) => client.connect(wrong)],
    ['options', (client) => client.transfer(transfer, wrong)],
    ['options', (client) => client.createTransfers([transfer], wrong)],
    ['options', (client) => client.lookupAccounts([1n], wrong)],
    ['options', (client) => client.removeServers([1], wrong)],
    ['options', (client) => client.statement(1n, {}, wrong).next()],
    ['options', (client) => client.watch(wrong).next()],
  ];

  it.each<Case>([
    ...(typeof value === 'number' ? [] : asOptions),
    ['query', (client) => client.accountTransfers(1n, wrong)],
    ['query', (client) => client.statement(1n, wrong).next()],
    ['query', (client) => client.queryAccounts(wrong).next()],
    ['query', (client) => client.queryTransfers(wrong).next()],
    ['query', (client) => client.accountPage(wrong)],
    ['query', (client) => client.transferPage(wrong)],
    ['query', (client) => client.openCrossings(wrong)],
    ['ledger', (client) => client.createLedger(wrong)],
    ['server', (client) => client.addServer(wrong)],
    ['ids', (client) => client.removeServers(wrong)],
    ['change', (client) => client.grant(wrong)],
    ['change', (client) => client.revoke(wrong)],
    ['change', (client) => client.enableRights(wrong)],
    ['codes', (client) => client.grant({ ...grant, codes: [wrong] })],
  ])('is rejected as %s by %s', async (name, call) => {
    await using client = new EvenkeelClient({ addresses: ['127.0.0.1:7601'] });
    await expect(call(client)).rejects.toMatchObject({
      code: 'invalid_argument',
      message: expect.stringContaining(`] ${name}: `),
    });
  });

  it('is refused as tls', () => {
    expect(refusalOf({ tls: wrong })).toMatch(/^\[invalid_argument\] tls: /);
  });
});
