import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { dirname, join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { checkoutFiles } from '../sources.ts';

export const ROOT = dirname(dirname(import.meta.dirname));

/** Makes what users install from, of the files of this checkout, be they committed or not. */
export function release(folder: string) {
  const repository = join(folder, 'repository');
  for (const path of checkoutFiles(ROOT, 'all')) cpSync(join(ROOT, path), join(repository, path));
  const git = (...args: string[]) => execFileSync('git', args, { cwd: repository, stdio: 'pipe' });
  git('init');
  git('add', '.');
  git('-c', 'user.name=Test', '-c', 'user.email=test@example.org', 'commit', '-qm', 'Release');
  execFileSync('npm', ['pack', '-s', '.', './package/client', '--pack-destination', folder], {
    cwd: ROOT,
  });
  return {
    repository,
    git: `git+file://${repository}`,
    tarball: join(folder, `evenkeel-${manifest.version}.tgz`),
    client: join(folder, `evenkeel-client-${manifest.version}.tgz`),
  };
}
