import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { EvenkeelClient } from './client.ts';

const ADDRESSES = ['127.0.0.1:7401'];

/** Gives the error of the constructor, or null if it accepts the options. */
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
  ])('refuses the address %j, wherever it stands in the list', (address) => {
    expect(refusalOf({ addresses: [...ADDRESSES, address] })).toMatch(
      /^\[invalid_argument\] addresses\[1\]: '.*' is not host:port/,
    );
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
    ['onEvent', ['log', 1], [() => {}, undefined]],
  ])('checks %s', (name, wrong, right) => {
    for (const value of wrong) {
      expect(refusalOf({ [name]: value })).toMatch(`[invalid_argument] ${name}: ${value}, must be`);
    }
    for (const value of right) expect(refusalOf({ [name]: value })).toBe(null);
  });

  it('warns once of a name with another case or unit, and lets other names be', () => {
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
