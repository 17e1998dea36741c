import { expect, it } from 'vitest';
import { AccountFlag, RuleVersion } from '../layout.ts';
import { AccountStatus as S } from '../status.ts';
import { accountOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { Units } from '../testing/units.ts';

it('whether an account was closed from the start counts by the rules that know of it', () => {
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
