import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { GuardedCluster } from '../../server/api/access/testing/cluster.ts';
import { CALLS } from '../../server/api/http/calls.ts';
import { tempFolder } from './support/defer.ts';
import { BANK_LEDGER, openBank } from './support/institution.ts';
import { seededRandom } from './support/seed.ts';

const EXAMPLES = process.env.OPENAPI_EXAMPLES ?? '50';

/** A random ledger never exists, and every request would be refused for that alone. */
const HOOKS = `
import schemathesis

def steer(value):
    for item in value if isinstance(value, list) else value.values() if isinstance(value, dict) else ():
        steer(item)
    if isinstance(value, dict) and type(value.get("ledger")) is int and 1 < value["ledger"] < 2**32:
        value["ledger"] = ${BANK_LEDGER}

@schemathesis.hook
def before_call(context, case, **_):
    steer(case.body)
    if case.headers and str(case.headers.get("evenkeel-cluster", "")) != "any":
        case.headers.pop("evenkeel-cluster", None)
`;

test('Schemathesis finds nothing that differs from the OpenAPI document', {
  timeout: 900_000,
}, async ({ skip }) => {
  skip(spawnSync('schemathesis', ['--version']).status !== 0, 'this machine has no schemathesis');
  const httpListen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const cluster = await GuardedCluster.start(1, { httpListen });
  onTestFinished(() => cluster.remove());
  await openBank(cluster);
  await cluster.grant('local', 'compliance');
  const cwd = tempFolder(onTestFinished);
  writeFileSync(join(cwd, 'hooks.py'), HOOKS);
  const { seed } = seededRandom('Schemathesis');
  const flags = [
    ...['--checks', 'all', '--max-examples', EXAMPLES, '--seed', `${seed}`, '--no-color'],
    // A schema can't say that a ledger must exist, or that a range must not be empty.
    ...['--exclude-checks', 'positive_data_acceptance'],
    ...['--phases', 'examples,coverage,fuzzing', '--suppress-health-check', 'all'],
  ];
  const child = spawn('schemathesis', ['run', `http://${httpListen}/openapi.json`, ...flags], {
    cwd,
    env: { ...process.env, SCHEMATHESIS_HOOKS: 'hooks.py' },
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const said = Promise.all([text(child.stdout), text(child.stderr)]);
  const [code] = await once(child, 'close');
  const output = (await said).join('');
  console.log(output);
  expect(code).toBe(0);
  expect(output).toContain(`Tested: ${CALLS.size}\n`);
});
