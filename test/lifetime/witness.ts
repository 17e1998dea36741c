// The bank has its logs cosigned by a real witness, as witnesses.md gives it.
import { readFileSync, writeFileSync } from 'node:fs';
import { startLitewitness } from '../live/support/litewitness.ts';
import type { Life } from './life.ts';

export async function engageWitness(life: Life): Promise<void> {
  life.witness = await startLitewitness(() => {}, 'witness.example.com');
  writeFileSync(life.office.path('witnesses.txt'), `witness one ${life.witness.key}\nquorum one\n`);
}

/** One round of the job. The witness's operator first adds the logs and keys that are new. */
export async function cosign({ office, witness }: Life, options = ''): Promise<string> {
  if (witness === null) throw new Error('the witness comes with the upgrade');
  witness.register(readFileSync(office.path('policy.txt'), 'utf8'));
  const line = `audit witness ${witness.url} --key ${witness.key} --state witness ${options}`;
  await office.type(line, { as: 'backup' });
  return '';
}
