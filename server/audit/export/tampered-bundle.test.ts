import { describe, expect, it } from 'vitest';
import type { VerifyOptions } from '../../../ledger/audit/bundle/verify.mjs';
import { madeUpLogs } from '../testing/made-up-logs.ts';
import { filesOf, SCOPES, smallBank } from '../testing/small-bank.ts';
import { type Files, outcomeOf, signedAgain, withFile } from '../testing/tampering.ts';

const logs = madeUpLogs(smallBank(), 2);
const policy = Buffer.from(logs.policy);
const verdictOf = (files: Files, options: VerifyOptions = { policy }) => outcomeOf(files, options);

function flipped(files: Files, path: string, at: number, bit: number): Files {
  return withFile(files, path, (bytes) => {
    bytes[at]! ^= 1 << bit;
    return bytes;
  });
}

/**
 * With EVENKEEL_EXHAUSTIVE every byte is tried, and every seventh byte where the manifest is signed
 * again. Otherwise some bytes are tried, which depend on the seed.
 */
const EXHAUSTIVE = process.env.EVENKEEL_EXHAUSTIVE !== undefined;
const STRIDE = EXHAUSTIVE ? 1 : 97;
const SIGNED_STRIDE = EXHAUSTIVE ? 7 : 97;
const SEED = BigInt(process.env.EVENKEEL_SEED ?? 0);

/** Yields places that are `stride` bytes apart. */
function* placesIn(bytes: Buffer, stride: number): Generator<number> {
  const first = Number(SEED % BigInt(stride));
  for (let at = first % Math.max(1, bytes.length); at < bytes.length; at += stride) yield at;
}

const BUDGET_MS = 300_000;

describe('a bundle of which one byte was changed', () => {
  it(
    'fails, whichever it is',
    async () => {
      // A short verifier in the place of the real one saves nine tenths of the bytes. All files are
      // covered in the same way.
      const short = new Map([
        ...filesOf(logs, { from: { epoch: 1 } }),
        ['verify.mjs', Buffer.from('//')],
      ]);
      const files = signedAgain(short, logs);
      expect(await verdictOf(files)).toBe('VERIFIED');
      const passed: string[] = [];
      for (const [path, bytes] of files) {
        // Only the manifest has no hash of its own, so each of its bits counts.
        const bits = path === 'MANIFEST' ? [0, 1, 2, 3, 4, 5, 6, 7] : [0];
        for (const at of placesIn(bytes, STRIDE)) {
          for (const bit of bits) {
            const verdict = await verdictOf(flipped(files, path, at, bit));
            if (['VERIFIED', 'SELF-CONSISTENT'].includes(verdict)) passed.push(`${path}:${at}`);
          }
        }
      }
      expect(passed).toEqual([]);
    },
    BUDGET_MS,
  );

  // Nobody else has signed these logs, so only the hashes can reveal the change.
  const alone = madeUpLogs(smallBank(), 2, { cosigners: [] });
  const keys = alone.policy.replace(/^(witness|group).*\n/gm, '').replace('zones', 'none');

  it.each(SCOPES.filter(({ kind }) => kind !== 'consistency'))(
    'fails even if its manifest was signed again: %s',
    async (scope) => {
      const files = filesOf(alone, { scope, from: { epoch: 1 } });
      const options = { policy: Buffer.from(keys) };
      expect(await verdictOf(signedAgain(files, alone), options)).toBe('VERIFIED');
      // These files are text for people, or the operator's own word. The auditor's policy replaces
      // that of the bundle.
      const free = ['MANIFEST', 'README.txt', 'verify.mjs', 'policy', 'bundle.json'];
      const passed: string[] = [];
      for (const [path, bytes] of files) {
        if (free.includes(path)) continue;
        for (const at of placesIn(bytes, SIGNED_STRIDE)) {
          const changed = signedAgain(flipped(files, path, at, at % 8), alone);
          if ((await verdictOf(changed, options)) === 'VERIFIED') passed.push(`${path}:${at}`);
        }
      }
      expect(passed).toEqual([]);
    },
    BUDGET_MS,
  );
});
