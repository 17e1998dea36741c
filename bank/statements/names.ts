import type { EvenkeelClient } from '../../client/index.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { namesOf } from '../names/claims.ts';
import type { Directory } from './parties.ts';

const NAMES_AT_ONCE = 16;

/** Reads the names of a ledger's accounts, each once. */
export class AccountNames implements Directory {
  readonly isInstitution: boolean;
  readonly #names = new Map<bigint, readonly string[]>();
  readonly #client: EvenkeelClient;

  constructor(client: EvenkeelClient, isInstitution: boolean) {
    this.isInstitution = isInstitution;
    this.#client = client;
  }

  /** Gives none for an account that was not read. */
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
