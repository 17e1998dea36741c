import { expect, it } from 'vitest';
import { AccountWord, RECORD_WORDS } from '../../../ledger/layout.ts';
import { unlimitedGrant } from '../access/grant.ts';
import { rightsOf } from '../access/rights.ts';
import type { GatewayDone, LedgerGateway } from './api.ts';
import { ScopedGateway } from './scoped-gateway.ts';

const OWN_LEDGER = 978;

function accountIn(ledger: number): Uint32Array {
  const record = new Uint32Array(RECORD_WORDS);
  record[AccountWord.id] = 7;
  record[AccountWord.ledger] = ledger;
  return record;
}

it.each([
  ['permission_denied', accountIn(840)],
  ['passed on', accountIn(OWN_LEDGER)],
  ['passed on', new Uint32Array(0)],
])(
  'an account of a unit that this server lacks is %s by what its leader has (%#)',
  (outcome, stored) => {
    const answers =
      (words: Uint32Array) => (_records: Uint32Array, _count: number, done: GatewayDone) => {
        done(null, words);
        return { cancel: () => {} };
      };
    const gateway = {
      lookupAccounts: answers(stored),
      createAccounts: answers(new Uint32Array(0)),
    };
    const rights = rightsOf([{ ...unlimitedGrant('teller', 'writer'), ledger: OWN_LEDGER }]);
    const scoped = new ScopedGateway(gateway as LedgerGateway, () => undefined, 'teller', rights);
    const outcomes: string[] = [];
    scoped.createAccounts(accountIn(OWN_LEDGER), 1, (error) =>
      outcomes.push(error?.code ?? 'passed on'),
    );
    expect(outcomes).toEqual([outcome]);
  },
);

it('passes `consistent` on, and leaves out the statements of accounts outside', () => {
  const handle = { cancel: () => {} };
  const asked: (boolean | undefined)[] = [];
  const lookUp: LedgerGateway['lookupAccounts'] = (_ids, _count, _done, consistent) => {
    asked.push(consistent);
    return handle;
  };
  const pages = [840, OWN_LEDGER].map((ledger) => ({
    words: accountIn(ledger),
    token: new Uint8Array(0),
  }));
  const gateway: Partial<LedgerGateway> = {
    lookupAccounts: lookUp,
    lookupTransfers: lookUp,
    consistentStatements: (_queries, done) => {
      done(null, pages);
      return handle;
    },
  };
  const rights = rightsOf([{ ...unlimitedGrant('clerk', 'reader'), ledger: OWN_LEDGER }]);
  const scoped = new ScopedGateway(gateway as LedgerGateway, () => undefined, 'clerk', rights);
  scoped.lookupAccounts(new Uint32Array(4), 1, () => {}, true);
  scoped.lookupTransfers(new Uint32Array(4), 1, () => {}, true);
  expect(asked).toEqual([true, true]);
  const shown: unknown[] = [];
  scoped.consistentStatements([], (_error, some) => shown.push(...some));
  expect(shown).toEqual([pages[1]]);
});

it.each([
  [{}, true],
  [{ ledger: OWN_LEDGER }, false],
])('lets a writer with the limits %o coalesce by debit unit: %s', (limits, expected) => {
  const rights = rightsOf([{ ...unlimitedGrant('teller', 'writer'), ...limits }]);
  const gateway = { coalescesByDebitUnit: true } as LedgerGateway;
  const scoped = new ScopedGateway(gateway, () => undefined, 'teller', rights);
  expect(scoped.coalescesByDebitUnit).toBe(expected);
});
