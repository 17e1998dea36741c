import type { Command } from 'commander';
import { register as exports } from './export/export.ts';
import { register as labels } from './labels.ts';
import { register as policy } from './policy.ts';
import { register as prove } from './prove.ts';
import { register as reports } from './reports.ts';
import { register as retireKey } from './retire-key.ts';
import { register as rotateKeys } from './rotate-keys.ts';
import { register as verify } from './verify.ts';
import { register as witness } from './witness/witness.ts';

export function register(program: Command): void {
  const audit = program.command('audit');
  exports(audit);
  prove(audit);
  verify(audit);
  policy(audit);
  labels(audit);
  witness(audit);
  reports(audit);
  rotateKeys(audit);
  retireKey(audit);
}
