// The steps by which operators rotate and retire the audit keys, as audit-log.md gives them.
import { ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Life } from './life.ts';
import type { Office } from './office.ts';

const secretsIn = (file: string): string[] => readFileSync(file, 'utf8').match(/^\w{64}$/gm)!;

export async function rotateAuditKeys({ office }: Life): Promise<string> {
  const line = `${randomBytes(32).toString('hex')}\n`;
  const files = secretFilesOf(office);
  for (const file of files) appendFileSync(file, line);
  const retiredMarkers = new Set(readFileSync(files[0]!, 'utf8').match(/^retired \d+/gm));
  const lines = retiredMarkers.size + secretsIn(files[0]!).length;
  // An interrupted attempt may already have completed the rotation.
  await office.type('audit rotate-keys', { as: 'ann', mayRefuse: `ends with line ${lines},` });
  return '';
}

/** Rotates the keys and retires the old ones. Later checks verify old checkpoints, backups and proofs with the new policy. */
export async function retireAuditKeys(life: Life): Promise<string> {
  const { office } = life;
  await rotateAuditKeys(life);
  const files = secretFilesOf(office);
  const retired = secretsIn(files[0]!).slice(0, -1);
  await office.type(`audit retire-key ${files.join(' ')}`, { as: 'ann' });
  for (const file of files)
    ok(!secretsIn(file).some((one) => retired.includes(one)), `${file} has a retired secret`);
  const policy = await office.type('audit policy', { as: 'backup' });
  ok(policy.includes('# retired '), 'the policy has no retired key');
  return `${retired.length} secrets`;
}

/** Returns the servers' secret files, and their copies in the folder of `init`. */
function secretFilesOf(office: Office): string[] {
  const folder = office.path(office.folder);
  const files = office.machines.map(({ secretFile }) => secretFile);
  const current = readFileSync(files[0]!, 'utf8');
  const copies = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => files.some((file) => basename(file) === basename(path)))
    .map((path) => join(folder, path))
    // After a promotion, the folder also has the files of the lost servers.
    .filter((file) => readFileSync(file, 'utf8') === current);
  return [...files, ...copies];
}
