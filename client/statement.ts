// Re-exports the rules for account statements, because bank/ may import only from client/.
export { isBankOwned, isCustomers, isLimitId, roleOfParty } from '../proto/statement.ts';
