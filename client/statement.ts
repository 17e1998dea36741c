// The bank may import only the client.
export { isBanksOwn, isCustomers, roleOfParty } from '../proto/statement.ts';
