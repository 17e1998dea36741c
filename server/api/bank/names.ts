import { inParallel } from '../../../bank/basics/in-parallel.ts';
import { claimName, namesOf, parseName, resolveNames } from '../../../bank/index.ts';
import { invalid } from '../../core/codec/reader.ts';
import { type BankHandlers, numberIn, statusOfWrite } from './fields.ts';

const NAMES_MAX = 100;
const ACCOUNTS_AT_ONCE = 16;

/**
 * Handlers of the Bank service's RPCs for account names (IBANs and account numbers). These work in
 * any ledger, not only an institution's.
 */
export const NAME_CALLS = {
  async claimName(request, { institutions: { client }, ledgers: [ledger] }) {
    const accountId = numberIn('account_id', request.accountId);
    const claimed = await claimName(client, { name: request.name, accountId, ledger });
    return { status: statusOfWrite(claimed), name: claimed.name };
  },

  async resolveNames(request, { institutions: { client }, ledgers }) {
    const ledger = request.ledger || undefined;
    const names = listIn('names', request.names, parseName);
    const ids = listIn('account_ids', request.accountIds, numberIn);
    // A caller whose grants are all limited to some codes can use no ledger.
    const mayRead = ledgers.length > 0;
    const found = mayRead ? await resolveNames(client, names, { ledger }) : [];
    const named = ids.map((id) => ({ accountId: `${id}`, names: [] as string[] }));
    await inParallel([...ids.entries()], ACCOUNTS_AT_ONCE, async ([i, id]) => {
      // A query for user data of 0 would match every claim.
      const claims = id === 0n || !mayRead ? [] : await namesOf(client, id);
      named[i]!.names = claims.flatMap((one) =>
        one.ledger === (ledger ?? one.ledger) ? (one.name ?? []) : [],
      );
    });
    return {
      accounts: names.flatMap((name, i) =>
        found[i]?.length
          ? found[i].map((one) => ({ ...one, accountId: `${one.accountId}` }))
          : { name, ledger: 0, accountId: '' },
      ),
      names: named,
    };
  },
} satisfies Partial<BankHandlers>;

function listIn<Value>(
  field: string,
  texts: readonly string[],
  read: (field: string, text: string) => Value,
): Value[] {
  if (texts.length > NAMES_MAX)
    throw invalid(`${field}: ${texts.length}, at most ${NAMES_MAX}; ask in several calls`);
  return texts.map((text, i) => read(`${field}[${i}]`, text));
}
