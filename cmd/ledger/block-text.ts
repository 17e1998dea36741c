import { type Account, AccountFlag } from '../../client/index.ts';

const { debitsBlocked, creditsBlocked, amountBlocked } = AccountFlag;

export function isBlocked({ flags }: Pick<Account, 'flags'>): boolean {
  return (flags & (debitsBlocked | creditsBlocked | amountBlocked)) !== 0;
}

/** Describes an account's blocks (freezes), such as "blocked for debits" or "not blocked". */
export function blockedText(account: Pick<Account, 'flags'>): string {
  if (!isBlocked(account)) return 'not blocked';
  const sides = [
    account.flags & debitsBlocked && 'debits',
    account.flags & creditsBlocked && 'credits',
    account.flags & amountBlocked && 'an amount',
  ];
  return `blocked for ${sides.filter(Boolean).join(' and ')}`;
}
