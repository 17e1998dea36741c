import type { Command } from 'commander';
import type { EvenkeelClient } from '../../client/index.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';

/** Adds `audit labels`, which prints the names for auditors' working papers as JSON Lines. */
export function register(audit: Command): void {
  withConnection(audit.command('labels')).action((flags: ConnectionFlags) =>
    withClient(flags, printLabels),
  );
}

async function printLabels(client: EvenkeelClient): Promise<void> {
  const { allNames, chartOf, Institution } = await import('../../bank/index.ts');
  const [ledgers, { units }] = await Promise.all([client.ledgers(), client.topology()]);
  for (const ledger of ledgers) {
    if (ledger.currencyCode)
      console.log(toJson({ ledger: ledger.number, label: ledger.currencyCode }));
    const institution = await Institution.find(client, ledger, units);
    if (institution === null) continue;
    for (const { code, name } of (await chartOf(institution)).values())
      console.log(toJson({ ledger: ledger.number, code, label: name }));
  }
  for await (const { accountId, name } of allNames(client))
    if (name !== null) console.log(toJson({ account: accountId, label: name }));
}
