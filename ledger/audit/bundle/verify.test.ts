import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { formatCheckpoint } from '../checkpoint.ts';
import { cosign } from '../cosignature.ts';
import { formatVerifierKey, KEY_TYPE, signerKey } from '../key.ts';
import { formatNote, signText } from '../note.ts';
import {
  parseCheckpoint,
  parseKey,
  parseNote,
  parsePolicy,
  Sha256,
  signersOf,
  verifyCheckpoint,
} from './verify.mjs';

// These parts of the verifier have cases that others have published, or are not reached by bundles
// in Node.

const bytes = (text: string) => Buffer.from(text);
const seed = (byte: number) => new Uint8Array(32).fill(byte);
const log = signerKey('bank.example/log', KEY_TYPE.ed25519, seed(1));
const witnesses = [2, 3, 4].map((n) =>
  signerKey(`bank.example/w${n}`, KEY_TYPE.cosignature, seed(n)),
);

it('hashes in browsers as Node does, whatever the length', () => {
  for (let length = 0; length < 200; length += 1) {
    const message = Buffer.alloc(length, length);
    const [begin, end] = [message.subarray(0, length >> 1), message.subarray(length >> 1)];
    const expected = createHash('sha256').update(message).digest('hex');
    expect(Buffer.from(new Sha256().update(begin).update(end).digest()).toString('hex')).toBe(
      expected,
    );
  }
});

describe('notes', () => {
  // This key is from the tests of golang.org/x/mod/sumdb/note.
  const PETER = parseKey('PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW');
  const ENOCH = parseKey('EnochRoot+af0cfe78+ATtqJ7zOtqQtYqOo0CpvDXNlMhV3HeJDpjrASKGLWdop');
  const NOTE =
    "If you think cryptography is the answer to your problem,\nthen you don't know what your problem is.\n\n" +
    '— PeterNeumann x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=\n' +
    '— EnochRoot rwz+eBzmZa0SO3NbfRGzPCpDckykFXSdeX+MNtCOXm2/5n2tiOHp+vAF1aGrQ5ovTG01oOTGwnWLox33WWd1RvMc+QQ=\n';

  it('signed by Go verify with the known keys', async () => {
    const note = parseNote(bytes(NOTE));
    expect(await signersOf(note, [])).toEqual(new Set());
    expect(await signersOf(note, [ENOCH, PETER])).toEqual(new Set([PETER, ENOCH]));
  });

  it('that were changed are refused', async () => {
    const changed = parseNote(bytes(NOTE.replace('answer', 'Answer')));
    await expect(signersOf(changed, [PETER])).rejects.toMatchObject({ code: 'signature_wrong' });
  });
});

describe('policies', () => {
  const lines = [
    '# two of three',
    `log ${formatVerifierKey(log)}`,
    ...witnesses.map((key, i) => `witness w${i} ${formatVerifierKey(key)}`),
    'group near any w0\tw1',
    ' group all-zones all near w2',
    'quorum all-zones',
  ];
  const policy = parsePolicy(bytes(lines.join('\n')));
  const text = formatCheckpoint({ origin: log.name, size: 7, root: seed(9) });
  const cosigned = (by: readonly number[]) => by.map((i) => cosign(text, witnesses[i]!, 5));
  const outcomeOf = (signatures: Parameters<typeof formatNote>[0]['signatures'], by = policy) =>
    verifyCheckpoint(parseCheckpoint(bytes(formatNote({ text, signatures }))), by).then(
      () => 'verified',
      ({ code }: { code: string }) => code,
    );

  it.each([
    [[0, 2], 'verified'],
    [[0, 1, 2], 'verified'],
    [[], 'quorum_missing'],
    [[0, 1], 'quorum_missing'],
    [[2], 'quorum_missing'],
  ])('with the cosigners %j a checkpoint is %s', async (by, outcome) => {
    expect(await outcomeOf([signText(text, log), ...cosigned(by)])).toBe(outcome);
  });

  it('accept no ordinary signature as a cosignature, because it has no time', async () => {
    const plain = signText(text, witnesses[2]!);
    expect(await outcomeOf([signText(text, log), plain, ...cosigned([0])])).toBe('signature_wrong');
  });

  it('report who cosigned, so that a policy without cosigners is noticed', async () => {
    const signedBy = async (by: readonly number[], last: string) => {
      const own = parsePolicy(bytes([...lines.slice(0, -1), last].join('\n')));
      const note = formatNote({ text, signatures: [signText(text, log), ...cosigned(by)] });
      return verifyCheckpoint(parseCheckpoint(bytes(note)), own);
    };
    expect(await signedBy([2, 0], 'quorum all-zones')).toEqual(['w0', 'w2']);
    expect(await signedBy([], 'quorum none')).toEqual([]);
  });

  it('may have other line endings and a byte order mark', () => {
    expect(parsePolicy(bytes(`\ufeff${lines.join('\r\n')}`))).toEqual(policy);
  });

  it('take no checkpoint that its log has not signed, or whose log they do not name', async () => {
    expect(await outcomeOf(cosigned([0, 2]))).toBe('signature_missing');
    const others = parsePolicy(bytes('quorum none'));
    expect(await outcomeOf([signText(text, log)], others)).toBe('log_unknown');
  });

  it.each([
    ['no quorum', lines.slice(0, -1)],
    ['two quorums', [...lines, 'quorum none']],
    ['a quorum of two names', [...lines.slice(0, -1), 'quorum near w2']],
    ['a key twice', [...lines, lines[1]!]],
    [
      'one key under two names',
      [
        ...lines,
        `witness w ${formatVerifierKey(signerKey('other', KEY_TYPE.cosignature, seed(2)))}`,
      ],
    ],
    ['a name before it is defined', ['quorum w0', ...lines.slice(0, -1)]],
    ['a member of two groups', [...lines, 'group more any w0']],
    ['more than there are', [...lines, 'group more 2 all-zones']],
    ['none of them', [...lines, 'group more 0 all-zones']],
    ['a taken name', [...lines, 'group near any all-zones']],
    ['a log as witness', ['quorum none', `witness w ${formatVerifierKey(log)}`]],
    ['a word that is none', ['quorum none', 'wittness']],
  ])('with %s are refused', (_, bad) => {
    expect(() => parsePolicy(bytes(bad.join('\n')))).toThrow(
      expect.objectContaining({ code: 'policy_form' }),
    );
  });
});
