import { expect, it } from 'vitest';
import { AccountFlag, RuleVersion, TransferFlag } from '../layout.ts';
import { AccountStatus as S, TransferStatus } from '../status.ts';
import { accountOf, transferOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { Units } from '../testing/units.ts';

it("a repeated account's flag `closed` is compared only from the rule version that added the check", () => {
  const unit = new Units(0, RuleVersion.common).of(1);
  const open = accountOf({ id: accountIn(1, 0) });
  const closed = accountOf({ id: accountIn(1, 1), flags: AccountFlag.closed });
  const ask = (ruleVersion: number, ...events: (typeof open)[]) => {
    unit.ruleVersion = ruleVersion;
    return unit.statuses({ kind: 'accounts', events, balances: false });
  };
  const { common, closedFirst } = RuleVersion;
  expect(ask(common, open, closed)).toEqual([S.created, S.created]);
  const others = [
    { ...open, flags: closed.flags },
    { ...closed, flags: 0 },
  ];
  expect(ask(common, ...others)).toEqual([S.exists, S.exists]);
  const differ = S.exists_with_different_flags;
  expect(ask(closedFirst, ...others, open, closed)).toEqual([differ, differ, S.exists, S.exists]);
});

it('the blocking flags are reserved in rule versions without blocks', () => {
  const unit = new Units(0, RuleVersion.blocks - 1).of(1);
  const flags = TransferFlag.pending | TransferFlag.blockingDebit;
  const events = [transferOf({ debit: accountIn(1, 0), credit: accountIn(1, 1), flags })];
  const ask = () => unit.statuses({ kind: 'transfers', events, balances: false });
  expect(ask()).toEqual([TransferStatus.reserved_flag]);
  unit.ruleVersion = RuleVersion.blocks;
  expect(ask()).toEqual([TransferStatus.block_must_be_pending_and_zero]);
});

it('the flags for overdrawing and blocking an amount are reserved in earlier rule versions', () => {
  const unit = new Units(0, RuleVersion.overdrawing - 1).of(1);
  const events = [TransferFlag.overdrawing, TransferFlag.blockingAmount].map((flags, i) =>
    transferOf({ id: BigInt(i + 1), debit: accountIn(1, 0), credit: accountIn(1, 1), flags }),
  );
  const ask = () => unit.statuses({ kind: 'transfers', events, balances: false });
  expect(ask()).toEqual([TransferStatus.reserved_flag, TransferStatus.reserved_flag]);
  unit.ruleVersion = RuleVersion.overdrawing;
  expect(ask()).toEqual([
    TransferStatus.debit_account_not_found,
    TransferStatus.amount_block_must_be_pending_and_positive,
  ]);
});
