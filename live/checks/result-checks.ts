import type { EvenkeelClient, Transfer } from '../../client/index.ts';
import { pinnedClientsOf } from '../cluster/clients.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { verifyFiles } from './books-files.ts';
import { checkBooks } from './check-books.ts';
import type { ClientResults } from './client-results.ts';

const IDS_AT_ONCE = 4_000;
/** Approximate number of acknowledged transfers that are resent to check idempotency. */
const RESENT_SAMPLE = 20;
/** Maximum number of problems that are listed in full. The rest are only counted. */
const LISTED_MAX = 5;

/**
 * Compares the results that clients received with what each server of a local cluster returns. Each
 * check returns a list of problems, which is empty if it passes.
 */
export class ResultChecks {
  readonly #cluster: LocalCluster;
  readonly #results: ClientResults;
  /** One client per server, without failover to other servers. */
  readonly #clients: readonly EvenkeelClient[];

  constructor(cluster: LocalCluster, results: ClientResults) {
    this.#cluster = cluster;
    this.#results = results;
    this.#clients = pinnedClientsOf(cluster);
  }

  /**
   * Checks through every server that the acknowledged transfers among `ids` exist as acknowledged,
   * and that the refused ones don't exist.
   */
  async compare(ids: readonly bigint[]): Promise<string[]> {
    const found = await Promise.all(
      this.#clients.map((client) => this.#compareThrough(client, ids)),
    );
    return found.flat();
  }

  /**
   * Resends a sample of the acknowledged transfers among `ids`, and checks that each returns
   * `exists` with its original timestamp.
   */
  async resendSample(ids: readonly bigint[]): Promise<string[]> {
    const { acknowledged } = this.#results;
    const booked = ids.filter((id) => acknowledged.has(id));
    const every = Math.ceil(booked.length / RESENT_SAMPLE);
    const wrong: string[] = [];
    const resend = async (id: bigint, i: number): Promise<void> => {
      const { transfer, timestamp } = acknowledged.get(id)!;
      const client = this.#clients[i % this.#clients.length]!;
      const { status, timestamp: again } = await client.transfer(transfer);
      if (status === 'exists' && again === timestamp) return;
      wrong.push(`${id}, asked again, was ${status} at ${again}, first booked at ${timestamp}`);
    };
    await Promise.all(booked.filter((_, i) => i % every === 0).map(resend));
    return wrong;
  }

  /**
   * Checks through every server that each account's posted debits and credits equal the sums of its
   * acknowledged transfers.
   */
  async compareSums(accounts: readonly bigint[]): Promise<string[]> {
    const wrong: string[] = [];
    for (const client of this.#clients) {
      for (const { id, debitsPosted, creditsPosted } of await client.lookupAccounts(accounts)) {
        const { debits, credits } = this.#results.sums.get(id) ?? { debits: 0n, credits: 0n };
        if (debits === debitsPosted && credits === creditsPosted) continue;
        wrong.push(
          `account ${id}: debits ${debitsPosted}, credits ${creditsPosted}; acknowledged ${debits}, ${credits}`,
        );
      }
    }
    return wrong;
  }

  /**
   * Checks that the stopped cluster's SQLite books are identical on all servers, are balanced,
   * contain each acknowledged transfer once, and match a recomputation from their rows.
   */
  checkFiles(): string[] {
    const books = checkBooks(this.#cluster, [...this.#results.acknowledged.keys()]);
    const wrong: string[] = [];
    if (!books.replicasEqual) wrong.push('the books of the zones differ');
    if (!books.debitsEqualCredits) wrong.push('debits and credits do not sum to zero');
    if (books.acknowledgedLost > 0)
      wrong.push(`${books.acknowledgedLost} acknowledged lost in the files`);
    if (books.duplicates > 0) wrong.push(`${books.duplicates} booked twice`);
    return [...wrong, ...verifyFiles(this.#cluster)];
  }

  async #compareThrough(client: EvenkeelClient, ids: readonly bigint[]): Promise<string[]> {
    const wrong: string[] = [];
    for (let at = 0; at < ids.length; at += IDS_AT_ONCE) {
      const chunk = ids.slice(at, at + IDS_AT_ONCE);
      const found = new Map((await client.lookupTransfers(chunk)).map((row) => [row.id, row]));
      for (const id of chunk) {
        const problem = this.#problemOf(id, found.get(id));
        if (problem !== null) wrong.push(problem);
      }
    }
    return wrong;
  }

  #problemOf(id: bigint, row: Transfer | undefined): string | null {
    const wanted = this.#results.acknowledged.get(id);
    if (wanted === undefined) {
      if (this.#results.refused.has(id) && row !== undefined)
        return `${id} was refused and is booked`;
      return null;
    }
    if (row === undefined) return `${id} was acknowledged and is lost`;
    const { transfer, timestamp } = wanted;
    const same =
      row.timestamp === timestamp &&
      row.amount === transfer.amount &&
      row.debitAccountId === transfer.debitAccountId &&
      row.creditAccountId === transfer.creditAccountId;
    return same ? null : `${id} is not what was acknowledged`;
  }
}

/** Shortens a list of problems to the first `LISTED_MAX` and a line "and N more". */
export function firstProblems(wrong: readonly string[]): string[] {
  if (wrong.length <= LISTED_MAX) return [...wrong];
  return [...wrong.slice(0, LISTED_MAX), `and ${wrong.length - LISTED_MAX} more`];
}
