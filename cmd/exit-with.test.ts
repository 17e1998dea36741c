import { CommanderError } from 'commander';
import { expect, it } from 'vitest';
import { ClientError } from '../client/index.ts';
import { FailedError, MisuseError } from '../tools/terminal/exit.ts';
import { errorJson } from './exit-with.ts';

const cause = new ClientError('outcome_unknown', 'no answer came in time');

it.each([
  [
    new CommanderError(1, 'commander.unknownOption', "error: unknown option '--x'"),
    { code: 'wrong_usage', message: "unknown option '--x'" },
  ],
  [new MisuseError('--limit takes'), { code: 'wrong_usage', message: '--limit takes' }],
  [
    new ClientError('already_exists', 'member_exists: server 1 is a member already'),
    { code: 'member_exists', message: 'member_exists: server 1 is a member already' },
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
])('an error is one line of JSON with a code that stays: %s', (error, expected) => {
  const text = errorJson(error);
  expect(text).not.toContain('\n');
  expect(JSON.parse(text)).toEqual({ error: expected });
});
