import { expect, it } from 'vitest';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { madeUpLogs } from '../testing/made-up-logs.ts';
import { filesOf, inMemory, SCOPES, smallBank } from '../testing/small-bank.ts';
import { type Files, signedAgain } from '../testing/tampering.ts';

// An operator may put a bundle together from parts of others, all of the same true logs, and sign
// it. Whatever passes must say what the honest bundle of that period says.

const logs = madeUpLogs(smallBank(), 2);
const policy = Buffer.from(logs.policy);
const since = logs.epochs.newestCheckpoint()!.note;

const PERIODS = [
  { from: null, to: { epoch: 1 } },
  { from: null, to: { epoch: 2 } },
  { from: { epoch: 1 }, to: { epoch: 2 } },
];
/** Gives what a bundle says of itself and what the verifier says of it, or null if it fails. */
async function told(files: Files): Promise<[about: string, found: string] | null> {
  const signed = inMemory(signedAgain(files, logs));
  const { verdict, claims } = await verifyBundle(signed, { policy, since: [Buffer.from(since)] });
  if (verdict !== 'VERIFIED') return null;
  const found = claims.filter(({ claim }) => claim !== 'files').map(({ text }) => text);
  return [files.get('bundle.json')!.toString(), found.join('\n')];
}

it.each(SCOPES)(
  'a bundle with parts of another period fails, or says what is true: %s',
  async (scope) => {
    const bundles = PERIODS.map((period): Files => {
      const files = filesOf(logs, { scope, ...period });
      return new Map([...files, ['verify.mjs', Buffer.from('//')]]);
    });
    const honest = new Map<string, string>();
    for (const bundle of bundles) honest.set(...(await told(bundle))!);
    for (const bundle of bundles) {
      for (const other of bundles) {
        // Files that belong together, such as rows and their proof, are exchanged together and one
        // by one.
        const parts = new Set(
          [...other.keys()].flatMap((path) => [path, path.replace(/\.\w+$/, '.')]),
        );
        for (const part of parts) {
          const taken = [...other].filter(([path]) => path.startsWith(part));
          if (taken.every(([path, bytes]) => bundle.get(path)?.equals(bytes))) continue;
          const found = await told(new Map([...bundle, ...taken]));
          if (found !== null) expect(found[1]).toBe(honest.get(found[0]));
        }
      }
    }
  },
);
