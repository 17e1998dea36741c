import { hash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatCheckpoint, parseCheckpoint } from './checkpoint.ts';
import { cosign } from './cosignature.ts';
import { formatVerifierKey, KEY_TYPE, parseVerifierKey, signerKey } from './key.ts';
import { formatNote, parseNote, signersOf, signText } from './note.ts';

// This key is from the tests of golang.org/x/mod/sumdb/note, with its secret.
const PETER = 'PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW';
const PETER_SEED = Buffer.from('AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz', 'base64').subarray(
  1,
);
const ENOCH = 'EnochRoot+af0cfe78+ATtqJ7zOtqQtYqOo0CpvDXNlMhV3HeJDpjrASKGLWdop';
const TEXT =
  "If you think cryptography is the answer to your problem,\nthen you don't know what your problem is.\n";
const PETER_LINE =
  '— PeterNeumann x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=\n';
const ENOCH_LINE =
  '— EnochRoot rwz+eBzmZa0SO3NbfRGzPCpDckykFXSdeX+MNtCOXm2/5n2tiOHp+vAF1aGrQ5ovTG01oOTGwnWLox33WWd1RvMc+QQ=\n';

const seed = (byte: number) => new Uint8Array(32).fill(byte);
const log = signerKey('bank.example/log', KEY_TYPE.ed25519, seed(1));
const witnesses = [2, 3, 4].map((n) =>
  signerKey(`bank.example/w${n}`, KEY_TYPE.cosignature, seed(n)),
);

describe('keys', () => {
  it.each([
    PETER,
    ENOCH,
    // These keys are from the specification, and from the tests of transparency-dev/formats.
    'example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k',
    'TEST+7997405c+AQcC+FTVKf0jlTdHDY3rbevmnKxxPjigCXlVtGe6RIr6',
    'remora.n621.de+da77ade7+BOvN63jn/bLvkieywe8R6UYAtVtNbZpXh34x7onlmtw2',
  ])('reads %s, and writes the same', (text) => {
    expect(formatVerifierKey(parseVerifierKey(text))).toBe(text);
  });

  it('refuses every part of a key, and every changed one', () => {
    const bad = (text: string) =>
      expect(() => parseVerifierKey(text), text).toThrow(/id does|32 bytes|is not a/);
    for (let i = 0; i < PETER.length; i += 1) {
      bad(PETER.slice(i + 1));
      bad(PETER.slice(0, i));
      bad(PETER.slice(0, i) + String.fromCharCode(PETER.charCodeAt(i) + 1) + PETER.slice(i + 1));
    }
    bad('PeterNeumann+cc469956+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TWBADKEY==');
    bad('PeterNeumann+173116ae+ZRpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW');
  });
});

describe('notes', () => {
  it('signs as Go does, byte for byte', () => {
    const peter = signerKey('PeterNeumann', KEY_TYPE.ed25519, PETER_SEED);
    expect(formatVerifierKey(peter)).toBe(PETER);
    const note = formatNote({ text: TEXT, signatures: [signText(TEXT, peter)] });
    expect(note).toBe(`${TEXT}\n${PETER_LINE}`);
  });

  it('returns the known signers, and ignores unknown ones', () => {
    const note = parseNote(`${TEXT}\n${PETER_LINE}${ENOCH_LINE}${ENOCH_LINE}`);
    const names = (...keys: string[]) =>
      signersOf(note, keys.map(parseVerifierKey)).map(({ key }) => key.name);
    expect(names()).toEqual([]);
    expect(names(PETER)).toEqual(['PeterNeumann']);
    expect(names(ENOCH, PETER)).toEqual(['PeterNeumann', 'EnochRoot']);
    expect(formatNote(note)).toBe(`${TEXT}\n${PETER_LINE}${ENOCH_LINE}${ENOCH_LINE}`);
  });

  it('refuses a wrong signature of a known key', () => {
    const changed = parseNote(`${TEXT.replace('answer', 'Answer')}\n${PETER_LINE}`);
    expect(() => signersOf(changed, [parseVerifierKey(PETER)])).toThrow(
      /signature of PeterNeumann/,
    );
    const longer = parseNote(`${TEXT}\n${PETER_LINE.slice(0, 59)}ABCD${PETER_LINE.slice(59)}`);
    expect(() => signersOf(longer, [parseVerifierKey(PETER)])).toThrow(/signature of PeterNeumann/);
  });

  it.each([
    TEXT,
    `${TEXT}\n`,
    `${TEXT}\n${PETER_LINE.slice(0, -1)}`,
    `\u0001${TEXT}\n${PETER_LINE}`,
    `\ud800${TEXT}\n${PETER_LINE}`,
    `${TEXT}\n— Bad Name x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=\n`,
    `${TEXT}\n${PETER_LINE}Unexpected line.\n`,
    `${TEXT}\n${PETER_LINE.repeat(101)}`,
    `${TEXT}\n${PETER_LINE.replace('nAM=', 'nAN=')}`,
    `${TEXT}\n${PETER_LINE.replace('nAM=', 'nAM')}`,
  ])('is no note: %j', (note) => {
    expect(() => parseNote(note)).toThrow(/not a signed note/);
  });
});

describe('checkpoints', () => {
  const golden =
    'go.sum database tree\n123456789012\nTszzRgjTG6xce+z2AG31kAXYKBgQVtCSCE40HmuwBb0=\n';

  it('are as Go writes them', () => {
    const root = hash('sha256', '\u0000hello world', 'buffer');
    const checkpoint = {
      origin: 'go.sum database tree',
      size: 123_456_789_012,
      root: new Uint8Array(root),
    };
    expect(formatCheckpoint(checkpoint)).toBe(golden);
    expect(parseCheckpoint(golden)).toEqual(checkpoint);
    expect(parseCheckpoint(`${golden}more\n`)).toEqual(checkpoint);
  });

  it.each(
    [
      '',
      golden.slice(0, -1),
      `${golden}\n`,
      golden.replace('123456789012', '0xabcdef'),
      golden.replace('123456789012', '0123'),
      golden.replace('123456789012', '9007199254740993'),
      golden.replace('BTOO', ''),
      golden.replace('Bb0=', 'BTOOBIG='),
      golden.replace('Bb0=', 'Bb1='),
    ].filter((text) => text !== golden),
  )('refuses %j', (text) => {
    expect(() => parseCheckpoint(text)).toThrow(/not a checkpoint/);
  });
});

describe('cosignatures', () => {
  const text = formatCheckpoint({ origin: log.name, size: 7, root: seed(9) });

  it('carry their time, and cover every byte of the text', async () => {
    const note = { text, signatures: [cosign(text, witnesses[0]!, 1_679_315_147)] };
    const read = parseNote(formatNote(note));
    expect(signersOf(read, witnesses)).toEqual([{ key: witnesses[0], timeS: 1_679_315_147 }]);
    await fc.assert(
      fc.property(fc.nat(text.length - 2), (at) => {
        const other = `${text.slice(0, at)}~${text.slice(at + 1)}`;
        expect(() => signersOf({ ...read, text: other }, witnesses)).toThrow(/is wrong/);
      }),
    );
  });

  it('are not taken for a log’s signature by the same key', () => {
    const asLog = signerKey(log.name, KEY_TYPE.cosignature, seed(1));
    const note = { text, signatures: [cosign(text, asLog, 1)] };
    expect(signersOf(note, [log])).toEqual([]);
  });
});
