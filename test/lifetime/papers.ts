// The auditor ties the working papers to the model, as audit.md describes them.
import { deepStrictEqual, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse } from 'csv-parse/sync';
import { unarchived } from './books.ts';
import type { Life } from './life.ts';

/** The folder into which the verifier writes the working papers. */
export const PAPERS = 'papers';

const centsOf = (amount: string): bigint => BigInt(amount.replace('.', ''));

/** Checks the papers of a bundle of all books, which was exported while the customers were silent. */
export function checkPapers(life: Life): void {
  const { office, customers, model } = life;
  const table = (name: string): Record<string, string>[] =>
    parse(readFileSync(office.path(PAPERS, `${name}.csv`)), { columns: true, bom: true });
  const accounts = new Map(table('accounts').map((row) => [BigInt(row.account!), row]));
  const balances = [
    ...[...customers.accounts].map(([party, id]) => [id, model.currents.get(party)!.balance]),
    ...model.spenders.map(({ account, balance }) => [account, balance]),
  ] as [bigint, bigint][];
  for (const [id, balance] of balances) {
    const row = accounts.get(id);
    ok(row !== undefined, `the working papers have no account ${id}`);
    // The papers count debits as positive.
    deepStrictEqual([id, -centsOf(row.closing_without_limit || row.closing!)], [id, balance]);
  }
  const total = table('trial-balance').reduce((sum, { closing }) => sum + centsOf(closing!), 0n);
  deepStrictEqual({ total }, { total: 0n });
  const listed = new Set(table('transfers').map(({ id }) => BigInt(id!)));
  for (const { id, what } of unarchived(life))
    ok(!what.startsWith('a payment,') || listed.has(id!), `the working papers omit ${what}`);
}
