import { expect, it } from 'vitest';
import { AuditKeys, originOf, successorSecret } from './keys.ts';

const CLUSTER = 'ab'.repeat(16);
const SECRETS = ['1', '2', '3'].map((digit) => digit.repeat(64));
const origins = [0, 1, 2].map((log) => originOf(CLUSTER, log));
const saltsOf = (keys: AuditKeys) =>
  origins.map((origin) => Buffer.from(keys.saltKey(origin)).toString('hex'));
const restoredSalts = successorSecret(
  [new Uint8Array(32), new Uint8Array(32).fill(1)],
  [0],
).replace(/\w{64}\n$/, '');

it.each([
  ['a new cluster', '', false],
  ['a restored cluster', restoredSalts, true],
])(
  'retires the secrets of %s one by one, and keeps its salts and public keys',
  (_, salts, isRestored) => {
    const whole = new AuditKeys(`${salts}${SECRETS.join('\r\n')}\r\n`, 'test');
    let keys = whole;
    for (const generation of [1, 2]) {
      const text = keys.withRetired(
        CLUSTER,
        generation,
        [10, 20, 30].map((size) => size * generation),
      );
      expect(SECRETS.map((secret) => text.includes(secret))).toEqual([false, generation < 2, true]);
      expect(new AuditKeys(text, 'test').fingerprint).not.toBe(keys.fingerprint);
      keys = new AuditKeys(text, 'test');
      expect(keys.withRetired(CLUSTER, generation, [99, 99, 99])).toBe(text);
      expect(keys).toMatchObject({ isRestored, generations: 3, retiredGenerations: generation });
      expect(saltsOf(keys)).toEqual(saltsOf(whole));
      expect(keys.verifierKeys(CLUSTER, 2)).toEqual(whole.verifierKeys(CLUSTER, 2));
      expect(keys.logKey(origins[1]!, 0).publicKey).toEqual(
        whole.logKey(origins[1]!, generation).publicKey,
      );
    }
    expect(keys.retiredKeys.map(({ lastSize }) => Number(lastSize))).toEqual([
      10, 20, 30, 10, 20, 40, 60, 20,
    ]);
  },
);

it('a secret file continues another only with the same first secret and salts', () => {
  const keysOf = (text: string) => new AuditKeys(text, 'test');
  const salts = restoredSalts.split('\n').filter((line) => line.startsWith('salt'));
  const first = keysOf([...salts, SECRETS[0]].join('\n'));
  const extended = keysOf([...salts, ...SECRETS].join('\n'));
  const files = [
    extended,
    keysOf(extended.withRetired(CLUSTER, 2, [1, 1, 1])),
    keysOf(SECRETS.join('\n')),
    keysOf([...salts, SECRETS[1]].join('\n')),
  ];
  expect(files.map((keys) => keys.hasSameFirstKeyAndSalts(first, CLUSTER))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});
