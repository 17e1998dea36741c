import { CommanderError } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BankError } from '../bank/index.ts';
import { ClientError } from '../client/index.ts';
import { PlanError } from '../sim/plan/error.ts';
import { FailedError, MisuseError } from '../tools/terminal/exit.ts';
import { errorJson, errorText, exitWith } from './exit-with.ts';

const cause = new ClientError('outcome_unknown', 'no answer came in time');

it.each([
  [
    new CommanderError(1, 'commander.unknownOption', "error: unknown option '--x'"),
    { code: 'wrong_usage', message: "unknown option '--x'" },
  ],
  [new PlanError(['no']), { code: 'wrong_usage', message: 'the plan is not valid: no' }],
  [new MisuseError('--limit takes'), { code: 'wrong_usage', message: '--limit takes' }],
  [
    new ClientError('already_exists', 'member_exists: server 1 is a member already'),
    { code: 'member_exists', message: 'member_exists: server 1 is a member already' },
  ],
  [
    new ClientError('permission_denied', 'a:1: own_request: it is yours'),
    { code: 'permission_denied', message: 'a:1: own_request: it is yours' },
  ],
  [
    new ClientError('invalid_argument', 'transfers[0].code: above 65535'),
    { code: 'invalid_argument', message: 'transfers[0].code: above 65535' },
  ],
  [
    new FailedError(cause.message, { cause, hint: 'repeat it', transferId: 2n ** 64n }),
    {
      code: 'outcome_unknown',
      message: 'no answer came in time',
      hint: 'repeat it',
      transferId: '0x10000000000000000',
    },
  ],
  [
    new FailedError('no account', { code: 'account_not_found', accountIds: [7n, 2n ** 64n] }),
    {
      code: 'account_not_found',
      message: 'no account',
      accountIds: ['7', '0x10000000000000000'],
    },
  ],
  [new FailedError('line 1\nline 2'), { code: 'failed', message: 'line 1\nline 2' }],
  [new TypeError('a bug'), { code: 'internal_error', message: expect.stringContaining('at ') }],
])('an error is one line of JSON with a stable code: %s', (error, expected) => {
  const text = errorJson(error);
  expect(text).not.toContain('\n');
  expect(JSON.parse(text)).toEqual({ error: expected });
});

const refusal = new ClientError('not_found', 'epoch_not_found: no epoch 9 yet');
const HELP = "\n  'evenkeel loan draw --help' shows the usage, with examples";

it.each([
  [
    new CommanderError(1, 'commander.x', "error: unknown option '--x'"),
    `wrong_usage: unknown option '--x'${HELP}`,
  ],
  [
    new MisuseError(`--at: ${refusal.message}`, { cause: refusal }),
    `wrong_usage: --at: no epoch 9 yet${HELP}`,
  ],
  [
    new ClientError('already_exists', 'member_exists: server 1 is one'),
    'member_exists: server 1 is one',
  ],
  [
    new ClientError('permission_denied', 'a:1: permission_denied: no'),
    'permission_denied: a:1: no',
  ],
  [
    new ClientError('permission_denied', 'a:1: own_request: it is yours'),
    'own_request: a:1: it is yours',
  ],
  [
    new ClientError('unavailable', 'no server (last: a:1: access_log_failed: it is full)'),
    'access_log_failed: no server (last: a:1: it is full)',
  ],
  [
    new ClientError('unavailable', 'no server (last: a:1: outcome_unknown: no leader)'),
    'unavailable: no server (last: a:1: no leader)',
  ],
  [
    new ClientError('outcome_unknown', 'late (last: [unauthenticated] a:1: token_expired: old)'),
    'outcome_unknown: late (last: a:1: old)\n  check whether it took effect before you repeat it',
  ],
  [
    new MisuseError("ENOENT: no such file or directory, open 'a'"),
    `wrong_usage: no such file or directory, open 'a'${HELP}`,
  ],
  [
    new BankError('refused', 'the draw was refused: too much'),
    'refused: the draw was refused: too much',
  ],
  [
    new FailedError('transfer 7 was refused: exceeds_credits: too much', {
      code: 'exceeds_credits',
      hint: 'pay in',
    }),
    'exceeds_credits: transfer 7 was refused: too much\n  pay in',
  ],
  [new FailedError('no grant', { code: 'grant_not_found' }), 'grant_not_found: no grant'],
])('an error for people has its code once, the cause, and what to do: %s', (error, expected) => {
  expect(errorText(error, ['loan', 'draw'])).toBe(`evenkeel: ${expected}`);
});

it.each([
  ['access', 'Another administrator must'],
  ['member', 'Another operator or an administrator must'],
])('a request of %s that awaits approval is no error, but exits non-zero', (command, who) => {
  const waits = new ClientError('failed_precondition', 'approval_needed: request 12 waits a day');
  const [log, error] = (['log', 'error'] as const).map((name) =>
    vi.spyOn(console, name).mockImplementation(() => {}),
  );
  onTestFinished(() => {
    vi.restoreAllMocks();
    process.exitCode = undefined;
  });
  exitWith(waits, false, [command]);
  expect(log).toHaveBeenCalledWith(
    expect.stringMatching(`${who}.*\n  evenkeel access approve 12\n`),
  );
  expect(error).not.toHaveBeenCalled();
  expect(process.exitCode).toBe(1);
  expect(JSON.parse(errorJson(waits)).error).toMatchObject({
    code: 'approval_needed',
    requestNumber: 12,
  });
});

it("reports the code of an export that a server refuses as 'archived'", () => {
  const refused = new FailedError('archived: it is old', { cause: new Error('status 9') });
  expect(errorText(refused)).toBe('evenkeel: archived: it is old');
});
