import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parseAddress, topicOf } from './address.ts';
import { kafkaCredentials } from './credentials.ts';
import { kafkaTarget } from './target.ts';

const env = {};

function refusal(text: string): object {
  return expect.objectContaining({
    code: 'unknown_target',
    message: expect.stringContaining(text),
  });
}

it('refuses a password file that never ends', () => {
  const address = parseAddress('kafka+tls://feed@broker:9093');
  expect(() => kafkaCredentials(address, { passwordFile: '/dev/zero', env: {} })).toThrow(
    'larger than 4 MiB',
  );
});

describe('the address of a Kafka target', () => {
  it('needs only a broker', () => {
    const address = parseAddress('kafka://broker:9092');
    expect(address).toMatchObject({ format: 'json', tls: null, sasl: null, partitions: null });
    expect(topicOf(address, 'fraud')).toBe('fraud.events');
  });

  it('can set every option', () => {
    const options =
      'format=protobuf&compression=gzip&partitions=48&replicas=4&ca=/a%20b+c&cert=c&key=k&sasl=PLAIN';
    expect(parseAddress(`kafka+tls://a%40bank@b-1.x:1,[::1]:2/core.moves?${options}`)).toEqual({
      brokers: ['b-1.x:1', '[::1]:2'],
      topic: 'core.moves',
      compression: 'gzip',
      format: 'protobuf',
      partitions: 48,
      replicas: 4,
      tls: { ca: '/a b+c', cert: 'c', key: 'k' },
      sasl: { mechanism: 'plain', user: 'a@bank' },
    });
  });

  it.each([
    ['kafka://', 'must have the form'],
    ['kafka://b', '"b" must be HOST:PORT'],
    ['kafka://b:1,c:65536', '"c:65536" must be HOST:PORT'],
    ['kafka://b:1/a/b', 'the topic "a/b"'],
    [`kafka://b:1/${'t'.repeat(242)}`, 'up to 241'],
    ['kafka://b:1/t.cursors', 'ends in .cursors'],
    ['kafka://b:1?formt=json', '"formt" is not an option'],
    ['kafka://b:1?format=avro', 'one of json, protobuf'],
    ['kafka://b:1?format=json&format=json', 'format twice'],
    ['kafka://b:1?format', 'format has no value'],
    ['kafka://b:1?partitions=0', 'from 1 to 10000'],
    ['kafka://b:1?replicas=1.5', 'from 1 to 9'],
    ['kafka://b:1?ca=x', 'need kafka+tls://'],
    ['kafka+tls://b:1?ca=%', 'begins no escape'],
    ['kafka+tls://b:1?cert=x', 'together'],
    ['kafka+tls://b:1?ca=no-such-file', "ca=no-such-file can't be read"],
    ['kafka+tls://b:1?ca=LICENSE', 'not a PEM certificate'],
    ['kafka+tls://b:1?cert=LICENSE&key=LICENSE', 'not a PEM certificate with its key'],
    ['kafka+tls://b:1?sasl=gssapi', 'one of scram-sha-512'],
    ['kafka+tls://b:1?sasl=plain', 'needs a user'],
    ['kafka+tls://u@b:1?sasl=oauthbearer', 'takes no user'],
    ['kafka://u@b:1?sasl=plain', 'needs kafka+tls://'],
    ['kafka://u@b:1', 'set EVENKEEL_KAFKA_PASSWORD'],
  ])('is refused as %s', (address, text) => {
    expect(() => kafkaTarget(address, { env })).toThrow(refusal(text));
  });

  it.each(['u:secret@b:1', 'u:a/secret@b:1', 'u:secret?secret@b:1', 'b:1?password=secret'])(
    'is refused without showing the password in %s',
    (rest) => {
      const open = () => kafkaTarget(`kafka://${rest}`, { env });
      expect(open).toThrow(refusal(''));
      expect(open).not.toThrow(refusal('secret'));
    },
  );
});

it('reads the file of a password anew for each login', () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-kafka-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const passwordFile = join(folder, 'password');
  writeFileSync(passwordFile, 'first\r\n');
  const secrets = { passwordFile, env: { EVENKEEL_KAFKA_PASSWORD: 'other' } };
  const password = kafkaCredentials(parseAddress('kafka://u@b:1'), secrets).sasl?.password;
  expect((password as () => string)()).toBe('first');
  writeFileSync(passwordFile, 'second');
  expect((password as () => string)()).toBe('second');
  expect(() => kafkaTarget('kafka://b:1', secrets)).toThrow(refusal('needs a user'));
});
