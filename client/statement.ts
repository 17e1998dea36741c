// The bank may import only the client.
export { isBanksOwn, isCustomers, isLimitId, roleOfParty } from '../proto/statement.ts';
