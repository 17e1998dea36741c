import { execSync, spawn, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

/** Makes a repository with `.ci/long`, whose suite `book` prints its seed and runs a given command. */
function checkout() {
  const cwd = mkdtempSync(join(tmpdir(), 'evenkeel-long-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  cpSync(join(import.meta.dirname, '../.ci'), join(cwd, '.ci'), { recursive: true });
  for (const folder of ['scripts', 'test/live']) mkdirSync(join(cwd, folder), { recursive: true });
  writeFileSync(join(cwd, 'scripts/bootstrap.mjs'), '');
  writeFileSync(join(cwd, 'test/live/demo.sh'), 'echo "ran with $EVENKEEL_SEED"; $THEN', {
    mode: 0o755,
  });
  const env = { PATH: process.env.PATH, HOME: cwd };
  const commit = () =>
    execSync('git add -A && git -c user.name=test -c user.email= commit --allow-empty -m next', {
      cwd,
      env,
    });
  execSync('git init -q -b main', { cwd, env });
  commit();
  const resume = (seed: number, then: string, flags = ['--resume']) => {
    const { status, stdout } = spawnSync('bash', ['.ci/long', ...flags, 'book'], {
      cwd,
      env: { ...env, EVENKEEL_SEED: `${seed}`, THEN: then },
      encoding: 'utf8',
    });
    return { status, stdout, ranWith: /ran with (\d+)/.exec(stdout)?.[1] };
  };
  return { cwd, env, commit, resume };
}

test('a suite that has passed runs again only at another commit', () => {
  const { commit, resume } = checkout();
  expect(resume(1, 'true')).toMatchObject({ status: 0, ranWith: '1' });
  expect(resume(2, 'false')).toMatchObject({ status: 0, ranWith: undefined });
  commit();
  expect(resume(3, 'false')).toMatchObject({ status: 1, ranWith: '3' });
});

test('a suite that has failed gets its seed again, and the failure stays in the summary', () => {
  const { resume } = checkout();
  expect(resume(1, 'false').status).toBe(1);
  expect(resume(2, 'true')).toMatchObject({ status: 0, ranWith: '1' });
  expect(resume(3, 'true').stdout).toMatch(/earlier: FAIL book .*=1\nPASS book .*=1\n/);
});

test('a pass with another seed does not clear a failure', () => {
  const { resume } = checkout();
  resume(1, 'false');
  expect(resume(2, 'true', []).stdout).toMatch(/earlier: FAIL book .*=1\n/);
  expect(resume(3, 'false')).toMatchObject({ status: 1, ranWith: '1' });
});

test('every seed that has failed must pass', () => {
  const { resume } = checkout();
  resume(1, 'false');
  resume(2, 'false', []);
  expect(resume(3, 'eval test $EVENKEEL_SEED = 2')).toMatchObject({ status: 1, ranWith: '1' });
  resume(4, 'false', []);
  expect(resume(5, 'eval test $EVENKEEL_SEED = 1')).toMatchObject({ status: 1, ranWith: '1' });
  expect(resume(6, 'true')).toMatchObject({ status: 0, ranWith: '4' });
  expect(resume(7, 'false')).toMatchObject({ status: 0, ranWith: undefined });
});

test('a new regression leaves the checkout clean, and a deleted one does not', () => {
  const { commit, resume } = checkout();
  const added = resume(1, 'install -D /dev/null sim/regressions/first.json');
  expect(added.status).toBe(0);
  commit();
  expect(resume(2, 'touch sim/regressions/second.json').stdout).not.toContain('not recorded');
  expect(resume(3, 'rm sim/regressions/first.json', []).stdout).toContain('not recorded');
});

test('a suite that is killed is not reported as a timeout', () => {
  expect(checkout().resume(1, 'eval kill -9 $$').stdout).toMatch(/FAIL book .*exit code 137/);
});

test('a pass during which the checkout has changed says that it is not recorded', () => {
  const { resume } = checkout();
  expect(resume(1, 'touch changed').stdout).toMatch(/PASS book .*not recorded/);
  resume(2, 'rm changed');
  expect(resume(3, 'true').ranWith).toBe('3');
});

test('a suite ends with a run that is killed', async () => {
  const { cwd, env } = checkout();
  const THEN = 'eval trap "touch ended; exit" TERM; touch begun; sleep 100 & wait';
  const long = spawn('bash', ['.ci/long', 'book'], {
    cwd,
    env: { ...env, THEN, TMPDIR: cwd },
    stdio: 'ignore',
  });
  const appears = (name: string) =>
    expect.poll(() => existsSync(join(cwd, name)), { timeout: 30_000 }).toBe(true);
  await appears('begun');
  long.kill('SIGKILL');
  await appears('ended');
});

/** Runs a script that has the functions of `.ci/suites.sh`, and returns its exit code and summary. */
function runSuites(script: string) {
  const { cwd, env } = checkout();
  const { status, stdout } = spawnSync('bash', ['-uc', `source .ci/suites.sh; ${script}; finish`], {
    cwd,
    env,
    encoding: 'utf8',
  });
  const summary = stdout.slice(stdout.indexOf('s in all\n')).trim().split('\n').slice(1);
  return { status, stdout, summary: summary.map((line) => line.replace(/ \(.*/, '')) };
}

test('suites in the background run beside the next suite, and their failure fails the run', () => {
  const { status, stdout, summary } = runSuites(`suite first true
    some() { suite waits 'until test -e go; do sleep 0.1; done'; suite fails 'expr 6 + 36; false'; }
    in_background some
    suite last 'touch go'`);
  expect(summary).toEqual([
    'PASS first',
    'PASS last',
    'PASS waits',
    'FAIL fails',
    '3 passed, 1 failed',
  ]);
  expect(stdout).toContain('=== the end of fails once more\n42\n');
  expect(status).toBe(1);
});

test('a background that is killed fails the run', () => {
  const { status, summary } = runSuites('some() { kill -9 $BASHPID; }; in_background some');
  expect(summary).toEqual(['FAIL background', '0 passed, 1 failed']);
  expect(status).toBe(1);
});
