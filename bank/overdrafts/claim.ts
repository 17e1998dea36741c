import { claimIn } from '../loans/claim.ts';
import type { Overdraft } from './overdraft.ts';

/** Returns the written-off debt of an overdraft that is not recovered, in minor units. */
export async function claimOf(overdraft: Overdraft): Promise<bigint> {
  const { client } = overdraft.institution;
  return claimIn(overdraft, await client.lookupAccounts([overdraft.account('writtenOff')])) ?? 0n;
}
