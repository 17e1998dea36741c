import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { main } from '../../../ledger/audit/bundle/verify.mjs';
import { madeUpLogs } from '../testing/made-up-logs.ts';
import { filesOf, smallBank } from '../testing/small-bank.ts';

// Auditors keep files of earlier visits, which go through mail, editors and Windows. That must
// never speak against the bank.

const logs = madeUpLogs(smallBank(), 2);
const checkpoint = logs.epochs.newestCheckpoint()!.note;
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-kept-files-'));
afterAll(() => rmSync(folder, { recursive: true }));
const bundle = join(folder, 'bundle');
for (const [path, bytes] of filesOf(logs, { since: [checkpoint] })) {
  mkdirSync(dirname(join(bundle, path)), { recursive: true });
  writeFileSync(join(bundle, path), bytes);
}

async function verdictBy(policy: string | Buffer, since: string | Buffer) {
  const [policyFile, sinceFile] = [join(folder, 'policy.txt'), join(folder, 'kept.txt')];
  writeFileSync(policyFile, policy);
  writeFileSync(sinceFile, since);
  const lines: string[] = [];
  const errors = vi.spyOn(console, 'error').mockImplementation(() => {});
  const args = [bundle, '--since', sinceFile, '--policy', policyFile];
  const code = await main(args, (line) => lines.push(line));
  const error = String(errors.mock.lastCall ?? '');
  errors.mockRestore();
  return { code, verdict: lines.at(-1), error };
}

describe("the auditor's own files", () => {
  it.each<[string, (text: string) => string | Buffer]>([
    ['as they were given', (text) => text],
    ['with Windows line ends', (text) => text.replaceAll('\n', '\r\n')],
    ['with old Mac line ends', (text) => text.replaceAll('\n', '\r')],
    ['with a byte-order mark', (text) => `\ufeff${text}`],
    ['in UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['without the end of the last line', (text) => text.trimEnd()],
    ['with spaces behind each line', (text) => text.replaceAll('\n', ' \n')],
    ['with empty lines around', (text) => `\n${text}\n\n`],
  ])('%s verify an honest bundle', async (_, kept) => {
    const outcome = await verdictBy(kept(logs.policy), kept(checkpoint));
    expect(outcome).toEqual({ code: 0, verdict: 'VERIFIED', error: '' });
  });

  const [origin, size, root] = checkpoint.split('\n');
  it.each([
    ['that is cut short', checkpoint.slice(0, -20), 'not valid, canonical base64'],
    ['without its signatures', `${origin}\n${size}\n${root}\n`, 'the manifest, is malformed'],
    ['with another size', checkpoint.replace(`\n${size}\n`, '\n1\n'), 'match the signed text'],
    ['of another bank', checkpoint.replaceAll('c0ffee', 'decade'), 'no key for this log'],
    [
      'in another encoding',
      Buffer.from(checkpoint.replaceAll('\u2014', '\u0097'), 'latin1'),
      'UTF-8',
    ],
  ])('a checkpoint %s is exit 2 and no verdict on the bank', async (_, kept, why) => {
    const outcome = await verdictBy(logs.policy, kept);
    expect(outcome).toEqual({ code: 2, verdict: undefined, error: expect.stringContaining(why) });
    expect(outcome.error).toContain('kept.txt is not a usable older checkpoint');
  });
});
