// One table of settings and mistakes, with the outcome that each must have in every client.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { id, TransferFlag } from '../../../client/index.ts';
import { until } from '../../../live/until.ts';
import { TestProvider } from '../../../server/api/access/testing/provider.ts';
import { issueCa, issueClient } from '../../../server/system/tls/issue.ts';
import { PAST } from '../../../server/system/tls/testing/test-pki.ts';
import { connect } from '../support/cluster.ts';
import { Command } from '../support/command.ts';
import { type Defer, forFile } from '../support/defer.ts';
import { expectAllOk } from '../support/placed-accounts.ts';
import { CLIENTS, optionWords } from './driver.ts';
import { type GuardedCluster, SHARED_NAME, startGuarded, WAIT_MS } from './guarded-cluster.ts';
import { sh } from './projects.ts';
import { asBooked, describeClients, type User, usersOf } from './scene.ts';
import { linkTo, unreadyServer } from './stand-ins.ts';

/** Only a row that expects `unavailable` may wait for its timeout. */
const TIMEOUT_MS = 30_000;
const SHORT_TIMEOUT_MS = 2_000;

/** Writes the certificates, keys and tokens of the table into the cluster's folder. */
async function writeFiles({ root, cards, provider }: GuardedCluster): Promise<void> {
  const [ca, cert, key] = [cards.ca, cards.cert, cards.key].map((file) =>
    readFileSync(file, 'utf8'),
  );
  const otherCa = issueCa('another CA').chain[0].toString();
  const crlf = (text: string) => text.replaceAll('\n', '\r\n');
  const indented = (text: string) => text.replace(/^/gm, '    ');
  const texts = {
    'joined-cas.crt': otherCa.trimEnd() + ca!,
    'bom-ca.crt': `\uFEFF${ca}`,
    'bom.crt': `\uFEFF${cert}`,
    'bom.key': `\uFEFF${key}`,
    'indented-ca.crt': indented(ca!),
    'indented.crt': indented(cert!),
    'indented.key': indented(key!),
    'other-ca.crt': otherCa,
    'two-cas.crt': otherCa + ca!,
    'crlf-ca.crt': crlf(ca!),
    'crlf.crt': crlf(cert!),
    'crlf.key': crlf(key!),
    'both.pem': cert! + key!,
    'commented.crt': `subject=CN = cards\n${cert}`,
    'half.crt': cert!.slice(0, 200),
    'empty.pem': '',
    'prose.pem': 'This is no PEM.\n',
    'ann.jwt': await provider.sign('ann'),
    'bob.jwt': await provider.sign('bob'),
    'expired.jwt': await provider.sign('ann', { exp: Date.now() / 1_000 - 3_600 }),
    'audience.jwt': await provider.sign('ann', { aud: 'payroll' }),
    'foreign.jwt': await new TestProvider().sign('ann'),
    'prose.jwt': 'no-jwt',
  };
  for (const [name, text] of Object.entries(texts)) writeFileSync(join(root, name), text);
  const sign =
    '-subj /CN=cards -CA bank/certs/ca.crt -CAkey bank/certs/ca.key -addext basicConstraints=CA:FALSE';
  await sh(
    root,
    `openssl genrsa -traditional -out pkcs1.key 2048
    openssl pkcs8 -topk8 -nocrypt -in pkcs1.key -out rsa.key
    openssl req -x509 -key rsa.key ${sign} -out rsa.crt
    openssl ecparam -genkey -name secp384r1 -out p384.key
    openssl req -x509 -key p384.key ${sign} -out p384.crt
    openssl ec -in '${cards.key}' -out sec1.key
    openssl ec -in '${cards.key}' -aes256 -passout pass:secret -out encrypted-sec1.key
    openssl pkcs8 -topk8 -in '${cards.key}' -passout pass:secret -out encrypted.key`,
  );
}

/** Starts a server with TLS and rights, and a server without. */
async function startServers(defer: Defer) {
  const up = new Command(defer, 'up --single --temporary --no-tls --port 0 --json'.split(' '));
  const guarded = await startGuarded(defer, 1);
  await writeFiles(guarded);
  await up.says('stdout', /\n/, WAIT_MS);
  const ready = JSON.parse(up.stdout);
  const plain: string = ready.servers[0].address;
  return {
    ...guarded,
    address: guarded.cards.addresses[0]!,
    http: `${guarded.hosts[0]}:${guarded.port + 20}`,
    /** The ports after the server's own are reserved for this test, and nothing listens on this one. */
    dead: `${guarded.hosts[0]}:${guarded.port + 10}`,
    plain,
    plainHttp: new URL(ready.http).host,
    plainJudge: connect(defer, [plain]),
    clusterId: (await guarded.judge.topology()).clusterId,
    file: (name: string) => join(guarded.root, name),
  };
}

type Servers = Awaited<ReturnType<typeof startServers>>;

interface Row {
  /** `booked`, or the error's code. Every error in the table must say that nothing was done. */
  readonly outcome: string;
  /** How the options differ from those of the certificate `cards`. `undefined` leaves one out. */
  readonly options?: (servers: Servers) => object;
  /** How the payment differs from a valid one. */
  readonly payment?: Record<string, unknown>;
  /** What the error must contain, from the server's code on. */
  readonly says?: RegExp;
}

const row = (outcome: string, options: NonNullable<Row['options']>, says = /./): Row => ({
  outcome,
  options,
  says,
});
const booked = (options: NonNullable<Row['options']>) => row('booked', options);
const invalid = (options: NonNullable<Row['options']>, says?: RegExp) =>
  row('invalid_argument', options, says);
const badNumber = (fields: Record<string, unknown>): Row => ({
  outcome: 'invalid_argument',
  payment: fields,
});

const NO_CERTIFICATE = { cert: undefined, key: undefined };
const PLAINTEXT = { ...NO_CERTIFICATE, ca: undefined };
const withToken = (name: string) => (s: Servers) => ({ ...NO_CERTIFICATE, token: s.file(name) });
const withFiles = (files: Record<string, string>) => (s: Servers) =>
  Object.fromEntries(Object.entries(files).map(([option, name]) => [option, s.file(name)]));

const TABLE: Record<string, Row> = {
  'the files of init': booked(() => ({})),
  plaintext: booked((s) => ({ ...PLAINTEXT, addresses: s.plain })),

  localhost: booked((s) => ({
    ...PLAINTEXT,
    addresses: s.plain.replace('127.0.0.1', 'localhost'),
  })),
  'a dead address before a live one': booked((s) => ({ addresses: [s.dead, s.address] })),
  'a dead member of a group': booked((s) => ({ addresses: `${s.dead}+${s.address}` })),
  'the same address twice': booked((s) => ({ addresses: [s.address, s.address] })),
  'no address': invalid(() => ({ addresses: '' })),
  'an address without a port': invalid((s) => ({ addresses: s.hosts[0] }), /host:port/),
  'a URL as the address': invalid((s) => ({ addresses: `https://${s.address}` }), /host:port/),
  'port 0': invalid((s) => ({ addresses: `${s.hosts[0]}:0` }), /host:port/),
  'port 65536': invalid((s) => ({ addresses: `${s.hosts[0]}:65536` }), /65536/),
  'port 65536 in a group': invalid(
    (s) => ({ addresses: `${s.address}+${s.hosts[0]}:65536` }),
    /65536/,
  ),
  'only a dead address': row('unavailable', (s) => ({ addresses: s.dead })),
  'the HTTP port, with TLS': row('unavailable', (s) => ({ addresses: s.http })),
  'the HTTP port, in plaintext': row('unavailable', (s) => ({
    ...PLAINTEXT,
    addresses: s.plainHttp,
  })),

  'TLS to a server without': row(
    'untrusted_server',
    (s) => ({ addresses: s.plain }),
    /TLS|plaintext/,
  ),
  'plaintext to a server with TLS': row('unauthenticated', () => PLAINTEXT),
  'another CA': row('untrusted_server', withFiles({ ca: 'other-ca.crt' }), /\bCA\b|authority/),
  'two CAs in a file': booked(withFiles({ ca: 'two-cas.crt' })),
  'the name that all servers bear': booked(() => ({ name: SHARED_NAME })),
  'another name': row('untrusted_server', () => ({ name: 'other.example' }), /name|other\.example/),
  'a missing CA file': invalid(withFiles({ ca: 'missing.pem' }), /missing\.pem/),
  'an empty CA file': invalid(withFiles({ ca: 'empty.pem' }), /empty\.pem/),
  'a CA file that is no PEM': invalid(withFiles({ ca: 'prose.pem' }), /prose\.pem/),

  'an RSA key in PKCS#8': booked(withFiles({ cert: 'rsa.crt', key: 'rsa.key' })),
  'an RSA key in PKCS#1': booked(withFiles({ cert: 'rsa.crt', key: 'pkcs1.key' })),
  'an EC key in SEC1': booked(withFiles({ key: 'sec1.key' })),
  'a P-384 key behind EC PARAMETERS': booked(withFiles({ cert: 'p384.crt', key: 'p384.key' })),
  'certificate and key in one file': booked(withFiles({ cert: 'both.pem', key: 'both.pem' })),
  'files with CRLF': booked(withFiles({ ca: 'crlf-ca.crt', cert: 'crlf.crt', key: 'crlf.key' })),
  'files with a byte order mark': booked(
    withFiles({ ca: 'bom-ca.crt', cert: 'bom.crt', key: 'bom.key' }),
  ),
  'indented files': booked(
    withFiles({ ca: 'indented-ca.crt', cert: 'indented.crt', key: 'indented.key' }),
  ),
  'two CAs without a line break between them': booked(withFiles({ ca: 'joined-cas.crt' })),
  'text before the certificate': booked(withFiles({ cert: 'commented.crt' })),
  'certificates from memory': booked(() => ({ memory: 1 })),
  'the key of another certificate': invalid((s) => ({ key: s.certify('other').key }), /other\.key/),
  'a key of another algorithm': invalid(withFiles({ key: 'rsa.key' }), /rsa\.key/),
  'an encrypted key in PKCS#8': invalid(withFiles({ key: 'encrypted.key' }), /encrypted\.key/),
  'an encrypted key in SEC1': invalid(
    withFiles({ key: 'encrypted-sec1.key' }),
    /encrypted-sec1\.key/,
  ),
  'a missing key file': invalid(withFiles({ key: 'missing.pem' }), /missing\.pem/),
  'an empty key file': invalid(withFiles({ key: 'empty.pem' }), /empty\.pem/),
  'a half-written certificate': invalid(withFiles({ cert: 'half.crt' }), /half\.crt/),
  'certificate and key swapped': invalid(
    (s) => ({ cert: s.cards.key, key: s.cards.cert }),
    /cards\./,
  ),

  'neither certificate nor token': row('unauthenticated', () => NO_CERTIFICATE),
  'a certificate of another CA': row('unauthenticated', (s) =>
    s.certify('foreign', issueClient(issueCa('another CA'), 'cards')),
  ),
  'an expired certificate': row('unauthenticated', (s) =>
    s.certify('expired', issueClient(s.ca, 'cards', PAST)),
  ),
  'a certificate without a grant': row(
    'permission_denied',
    (s) => s.certify('stranger'),
    /^permission_denied /,
  ),

  'a token': booked(withToken('ann.jwt')),
  'a token without a grant': row('permission_denied', withToken('bob.jwt')),
  'an expired token': row('unauthenticated', withToken('expired.jwt'), /^token_expired /),
  'a token for another audience': row('unauthenticated', withToken('audience.jwt')),
  'a token of an unknown key': row('unauthenticated', withToken('foreign.jwt')),
  'a token that is no JWT': row('unauthenticated', withToken('prose.jwt')),
  'a token source that fails': row('unavailable', withToken('missing.jwt')),
  'a token in plaintext': invalid((s) => ({ ...PLAINTEXT, token: s.file('ann.jwt') }), /tls/i),

  "the cluster's id": booked((s) => ({ cluster: s.clusterId })),
  "another cluster's id": row('other_cluster', () => ({ cluster: 'ab'.repeat(16) })),
  'a cluster id in upper case': invalid(() => ({ cluster: 'AB'.repeat(16) })),
  'a cluster id that is too short': invalid(() => ({ cluster: 'abcd' })),
  'a negative timeout': invalid(() => ({ timeoutMs: -1_000 })),
  'a negative limit of calls': invalid(() => ({ maxPending: -1 })),

  'a negative amount': badNumber({ amount: -1_250 }),
  'a fractional amount': badNumber({ amount: 12.5 }),
  'an amount of 2^128': badNumber({ amount: 2n ** 128n }),
  'a negative id': badNumber({ id: -1 }),
  'a fractional id': badNumber({ id: 12.5 }),
  'an id of 2^128': badNumber({ id: 2n ** 128n }),
  'a note that is too long': badNumber({ note: 500 }),
  'an unknown ledger': {
    ...badNumber({ ledger: 4_242 }),
    options: withToken('ann.jwt'),
    says: /^unknown_ledger /,
  },
  'a flag that needs another role': {
    outcome: 'permission_denied',
    payment: { flags: TransferFlag.overdrawing },
  },
};

/** Reads a driver's answer to a payment. `details` are the server's code and the message. */
function parse(answer: string) {
  const error = /^error (\S+) (\S+) (true|false) (.*)$/.exec(answer);
  if (error === null)
    return {
      outcome: asBooked(answer).replace('true created', 'booked'),
      nothingDone: false,
      details: answer,
    };
  return {
    outcome: error[1],
    nothingDone: error[3] === 'true',
    details: `${error[2]} ${error[4]}`,
  };
}

describeClients('settings and mistakes', () => {
  const defer = forFile();
  let servers: Servers;
  beforeAll(async () => {
    servers = await startServers(defer);
  });

  describe.each(CLIENTS)('%s', (name) => {
    const deferForClient = forFile();
    let user: User;
    beforeAll(async () => {
      user = (await usersOf(deferForClient, servers.judge, servers.cards, [name]))[0]!;
      // With the same accounts at both servers, a payment that reaches either one is booked.
      expectAllOk(
        await servers.plainJudge.createAccounts(
          user.accounts.map((own) => ({ id: own, ledger: 978, code: 1 })),
        ),
      );
    });

    const configure = (changes: object) => {
      const options = Object.entries({ ...servers.cards, timeoutMs: TIMEOUT_MS, ...changes });
      const given = Object.fromEntries(options.filter(([, value]) => value !== undefined));
      return user.driver.askInFull('client', ...optionWords(given));
    };

    async function isBooked(transfer: bigint): Promise<boolean> {
      const judges = [servers.judge, servers.plainJudge];
      return (
        (await Promise.all(judges.map((judge) => judge.lookupTransfers([transfer])))).flat()
          .length > 0
      );
    }

    test.each(Object.entries(TABLE))(
      '%s',
      async (_, { outcome, options, payment: fields, says = /./ }) => {
        const timeout = outcome === 'unavailable' && { timeoutMs: SHORT_TIMEOUT_MS };
        const [own, startMs] = [id(), performance.now()];
        const refusal = await configure({ ...options?.(servers), ...timeout });
        const { details, ...seen } = parse(
          refusal || (await user.payInFull({ id: own, ...fields })),
        );
        const hasTimedOut = performance.now() - startMs >= TIMEOUT_MS;
        expect({ ...seen, isBooked: await isBooked(own), hasTimedOut }, details).toEqual({
          outcome,
          nothingDone: outcome !== 'booked',
          isBooked: outcome === 'booked',
          hasTimedOut: false,
        });
        expect(details).toMatch(says);
      },
    );

    test('a call after closing, and closing twice', async () => {
      await configure({});
      expect([await user.driver.ask('close'), await user.driver.ask('close')]).toEqual(['', '']);
      expect(parse(await user.payInFull())).toMatchObject({ outcome: 'closed', nothingDone: true });
    });

    /** Sends a payment whose answer is lost, and returns once the server has booked it. */
    async function payUnanswered(changes: object) {
      const [link, own] = [await linkTo(onTestFinished, servers.plain), id()];
      await configure({ ...PLAINTEXT, addresses: link.address, ...changes });
      await user.pay();
      link.losesAnswers = true;
      const answer = user.payInFull({ id: own });
      await until('the payment', WAIT_MS, () => isBooked(own));
      return { answer };
    }

    test('closing while a transfer is under way', async () => {
      const { answer } = await payUnanswered({});
      await user.driver.ask('close');
      // The only code that differs: TypeScript has released this case as `closed`.
      const outcome = name === 'TypeScript' ? 'closed' : 'outcome_unknown';
      expect(parse(await answer)).toMatchObject({ outcome, nothingDone: false });
    });

    test('the timeout of a transfer that was sent', async () => {
      const { answer } = await payUnanswered({ timeoutMs: SHORT_TIMEOUT_MS });
      expect(parse(await answer)).toMatchObject({ outcome: 'outcome_unknown', nothingDone: false });
    });

    test('the timeout of a read that was sent', async () => {
      const server = await unreadyServer(onTestFinished);
      await configure({ ...PLAINTEXT, addresses: server.address, timeoutMs: SHORT_TIMEOUT_MS });
      const answer = await user.driver.askInFull('lookup', id(), id());
      expect(parse(answer)).toMatchObject({ outcome: 'unavailable', nothingDone: true });
    });
  });
});
