// The bank has its logs cosigned by a real witness, as witnesses.md gives it.
import { readFileSync, writeFileSync } from 'node:fs';
import { type Litewitness, startLitewitness } from '../live/support/litewitness.ts';
import type { Life } from './life.ts';
import type { Office } from './office.ts';

export async function engageWitness(office: Office): Promise<Litewitness> {
  const witness = await startLitewitness(() => {}, 'witness.example.com');
  writeFileSync(office.path('witnesses.txt'), `witness one ${witness.key}\nquorum one\n`);
  return witness;
}

/** One round of the job. The witness's operator first adds the logs and keys that are new. */
export async function cosign({ office, witness }: Life, options = ''): Promise<string> {
  witness.register(readFileSync(office.path('policy.txt'), 'utf8'));
  const line = `audit witness ${witness.url} --key ${witness.key} --state witness ${options}`;
  await office.type(line, { as: 'backup' });
  return '';
}

/** Closes the logs of all former clusters, with the keys that the job asks the operator to add. */
export async function closeFormers(life: Life): Promise<void> {
  const { office, witness } = life;
  witness.register(readFileSync(office.path('policy.txt'), 'utf8'));
  const line = `audit witness ${witness.url} --state witness`;
  const formers = [...witness.clusters]
    .slice(0, -1)
    .map((id) => `--close ${id}`)
    .join(' ');
  const said = await office.type(`${line} ${formers}`, {
    as: 'backup',
    mayRefuse: 'witness_unregistered',
  });
  witness.register(said);
  await cosign(life, formers);
}
