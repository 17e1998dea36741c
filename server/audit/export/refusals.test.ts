import { describe, expect, it } from 'vitest';
import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { clearingId, madeUpLogs } from '../testing/made-up-logs.ts';
import { filesOf, smallBank } from '../testing/small-bank.ts';
import type { ExportedLogs } from './cluster-logs.ts';

const logs = madeUpLogs(smallBank(), 2);
const others = madeUpLogs(smallBank(), 2, { secret: '7'.repeat(64) });
const checkpoint = logs.units[0]!.store.newestCheckpoint()!.note;

function refusal(request: Partial<BundleRequest>, of: ExportedLogs = logs): string {
  try {
    filesOf(of, request);
  } catch (error) {
    const { code, message } = error as { code: string; message: string };
    expect(message).toMatch(/^[^\n]+$/);
    return code;
  }
  return 'exported';
}

describe('a refused export names the reason', () => {
  it.each<[string, Partial<BundleRequest>]>([
    ['no_seal', { to: { epoch: 3 } }],
    ['no_seal', { to: { epoch: 0 } }],
    ['no_seal', { from: { epoch: 9 } }],
    // These points are a time that is still to come, and an empty period.
    ['no_seal', { from: { timeNs: 10n ** 18n } }],
    ['no_seal', { from: { epoch: 1 }, to: { epoch: 1 } }],
    ['no_seal', { to: { timeNs: 10n ** 18n } }],
    ['bad_range', { from: { epoch: 2 }, to: { epoch: 1 } }],
    ['account_not_found', { scope: { kind: 'account', account: 4_711n } }],
    ['account_not_found', { scope: { kind: 'balance', account: 0n } }],
    // The account was opened after this epoch.
    ['account_not_found', { scope: { kind: 'account', account: 6n }, to: { epoch: 1 } }],
    // These accounts are a spread account without a part in every unit, and a clearing account.
    ['account_not_found', { scope: { kind: 'account', account: 2n ** 128n - 2n ** 65n + 5n } }],
    ['account_not_found', { scope: { kind: 'balance', account: clearingId(1, 2) } }],
    ['transfer_not_found', { scope: { kind: 'transfer', transfer: 4_711n } }],
    ['ledger_not_found', { scope: { kind: 'ledger', ledger: 99 } }],
    ['bad_note', { since: ['nonsense'] }],
    ['log_unknown', { since: [checkpoint.replaceAll('c0ffee', 'decade')] }],
    ['log_unknown', { since: [checkpoint.replaceAll('unit-1', 'unit-9')] }],
  ])('%s: %o', (code, request) => {
    expect(refusal(request)).toBe(code);
  });

  it('no_checkpoint of logs that nobody has signed yet', () => {
    expect(refusal({}, madeUpLogs(smallBank(), 0))).toBe('no_checkpoint');
    expect(refusal({}, others)).toBe('exported');
  });
});
