import type { EvenkeelClient } from '../../client/index.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { namesOf } from '../names/claims.ts';
import type { NameDirectory } from './parties.ts';

const NAMES_AT_ONCE = 16;

/** A cache of the IBANs and account numbers of a ledger's accounts, for statements. */
export class AccountNames implements NameDirectory {
  readonly isInstitution: boolean;
  readonly #names = new Map<bigint, readonly string[]>();
  readonly #client: EvenkeelClient;

  constructor(client: EvenkeelClient, isInstitution: boolean) {
    this.isInstitution = isInstitution;
    this.#client = client;
  }

  /**
   * Returns an account's IBANs and account numbers, oldest first. Empty unless `read` has loaded
   * the account.
   */
  readonly namesOf = (accountId: bigint): readonly string[] => this.#names.get(accountId) ?? [];

  async read(ids: readonly bigint[], timeoutMs?: number): Promise<true> {
    const unknown = [...new Set(ids)].filter((id) => !this.#names.has(id));
    await inParallel(unknown, NAMES_AT_ONCE, async (id) => {
      const found = await namesOf(this.#client, id, { timeoutMs });
      this.#names.set(
        id,
        found.flatMap(({ name }) => name ?? []),
      );
    });
    return true;
  }
}
