import type { HelpText } from './help-text.ts';

/**
 * Help texts of the commands for certificates, access control, audit, backup and recovery, feeds
 * and migration.
 */
export const DATA_HELP: Readonly<Record<string, HelpText>> = {
  cert: [
    'create and inspect TLS certificates',
    'Create a certificate authority (CA) and certificates for servers and clients, or inspect existing ones.',
    'cert client cards --dir retail/certs',
  ],
  'cert ca': [
    'create a certificate authority',
    'Create a certificate authority, in the files ca.crt and ca.key. An existing one is never replaced.',
    'cert ca --dir certs',
  ],
  'cert server': [
    "create a server's certificate",
    'Create NAME.crt and NAME.key for the server whose certName is NAME.',
    'cert server server-4 --host 10.1.1.1',
  ],
  'cert client': [
    "create a client's certificate",
    'Create NAME.crt and NAME.key for a program or a person. Grants refer to its holder as cert:NAME.',
    'cert client cards --dir retail/certs',
  ],
  'cert renew': [
    'renew certificates with the same names',
    'Replace each NAME.crt, and the NAME.key beside it, by new ones with the same names, addresses and uses.',
    'cert renew retail/hz1-1/server.crt retail/certs/cards.crt',
  ],
  'cert show': [
    'inspect a certificate',
    'Show the names, uses and validity of the certificates in a file. Exits with 1 if one of them is not valid now.',
    'cert show certs/cards.crt --ca certs/ca.crt',
  ],
  access: [
    'manage roles and read the access log',
    'Control who may do what, and see who did what. Callers are named by their certificate or token, and grants give roles to names.',
    'access whoami',
    'access grant cert:cards writer',
  ],
  'access grant': [
    'give a role to a name',
    "Give a role to a name, or several with commas between them. This replaces the name's earlier grant of the same role in the same ledger. A name may have several roles, and no role includes another.",
    'access grant cert:cards reader,writer --ledger EUR --codes 2000-2999',
    'access grant token:ann auditor',
  ],
  'access revoke': [
    'take a role from a name',
    'Take a role away from a name. This also applies to streams that are already open.',
    'access revoke cert:cards writer',
  ],
  'access revoke-name': [
    'lock a name out, as when someone leaves',
    "Delete all grants of a name, and make every server refuse the name, even if its groups or a server's configuration would allow it.",
    'access revoke-name cert:ann',
  ],
  'access list': [
    'list grants and waiting requests',
    'List all grants, and the requests that are waiting for a second person.',
    'access list',
  ],
  'access whoami': [
    'show your name and grants',
    'Show the name by which the cluster knows you, and your grants.',
    'access whoami',
  ],
  'access enable': [
    'start enforcing grants',
    'Start enforcing grants. Until then every caller who can connect may do everything. This cannot be undone.',
    'access enable',
    'access enable --four-eyes',
  ],
  'access approve': [
    "approve another person's request",
    "Approve and carry out a request that is waiting for a second person. 'evenkeel access list' shows the requests and their numbers.",
    'access approve 1',
  ],
  'access reject': [
    'reject a waiting request',
    'Drop a request that is waiting for a second person.',
    'access reject 1',
  ],
  'access log': [
    'read or verify the access log',
    'List who did what, from the access logs of all servers: refused calls, blocks, orders to a bank, the calls of operators, auditors and administrators, and the transfers and reads made under grants that are logged.',
    'access log --from 2026-01-31 --who cert:cards',
    'access log --transfer 100',
    'access log --customer 7 --backup backups',
    'access log --verify',
  ],
  audit: [
    'export and verify books for auditors',
    'Export the books as a bundle that an auditor can verify without trusting the cluster, and convert bundles for other tools.',
    'audit export books',
    'audit verify books --policy policy.txt',
  ],
  'audit export': [
    'export books with their proofs',
    'Write a bundle into a new folder: the books, the signed checkpoints that prove them, and a program that verifies them.',
    'audit export books',
    'audit export january --ledger EUR --from 2026-01-01 --to 2026-01-31',
  ],
  'audit prove': [
    'export the proof of one claim',
    "Write a small bundle that proves one claim into a new folder. 'evenkeel audit verify' checks it.",
    'audit prove transfer 100 proof',
  ],
  'audit prove transfer': [
    'prove that a transfer was booked',
    'Write the proof that a transfer is in the books, exactly as it was booked. An archived transfer needs --backup: its record is read from the backup, and proved against the newest checkpoint.',
    'audit prove transfer 100 proof',
    'audit prove transfer 100 proof --backup /backups/retail --from 2026-01-01 --to 2026-01-31',
  ],
  'audit prove balance': [
    "prove an account's balance",
    "Write the proof of an account's balance at an epoch, at the end of a business day, or at a time. The command prints the value of --to that the verifier needs.",
    'audit prove balance 2 proof --at 2026-01-31',
  ],
  'audit prove statement': [
    'prove that a statement is complete',
    'Write the proof that a statement has all postings of an account in a period. The proof also covers the resulting balance.',
    'audit prove statement 2 proof --from 2026-01-01 --to 2026-01-31',
  ],
  'audit prove trial-balance': [
    'prove that debits equal credits',
    'Write the proof that debits equal credits over all accounts of all units.',
    'audit prove trial-balance proof',
  ],
  'audit prove consistency': [
    'prove that history was not rewritten',
    'Write the proof that nothing before the checkpoints given with --since has been changed.',
    'audit prove consistency proof --since kept/checkpoint',
  ],
  'audit verify': [
    'verify a bundle',
    'Verify a bundle, without a cluster. Exits with 0 if it is verified, 1 if it fails, and 2 on wrong usage. Without --policy, which says whose signatures to trust, a bundle can only be shown to be self-consistent, and the exit code is then 3.',
    'audit verify books --policy policy.txt',
    'audit verify books --policy policy.txt --from 2026-01-01 --to 2026-12-31 --csv papers',
  ],
  'audit policy': [
    'print the keys that auditors trust',
    'Print the policy: the public keys whose signatures make the audit log valid. Auditors keep it apart from the bundles that they verify with it.',
    'audit policy > policy.txt',
  ],
  'audit labels': [
    "print names for auditors' working papers",
    "Print the accounts' IBANs and numbers, and the institutions' charts of accounts, for 'audit verify --labels'. The working papers mark the labels that no proof covers.",
    'audit labels > labels.jsonl',
  ],
  'audit witness': [
    'have an outside witness cosign the logs',
    'Have a witness that the bank does not run cosign the audit logs, by the C2SP tlog-witness protocol. The witness refuses to cosign a conflicting history, so all auditors who trust it see the same books. Bookings never wait for the witness.',
    'audit witness https://witness.example.com --every 10m',
    'audit witness https://witness.example.com --bundle books -o seen.json',
  ],
  'audit hledger': [
    'convert a bundle to an hledger journal',
    'Write a bundle as a journal with balance assertions, so that hledger can check the sums independently.',
    'audit hledger books --output books.journal',
  ],
  'audit csv': [
    'convert a bundle to CSV',
    'Write all transfers of a bundle as CSV, one row for each.',
    'audit csv books --output transfers.csv',
  ],
  'audit camt053': [
    'convert a bundle to ISO 20022 statements',
    "Write the account statements of a bundle as ISO 20022 camt.053.001.08. Export the bundle with --notes. With --from and --to the statements cover exactly those business days. For one customer, 'statement --camt053' needs no bundle.",
    'audit camt053 books --account 2 --output statement.xml',
    'audit camt053 january --from 2026-01-01 --to 2026-01-31 --look-up',
  ],
  'audit rotate-keys': [
    'switch to new signing keys',
    'Sign the audit logs with the keys from the next line of the secret file. Add that line on every server first, and give auditors the new policy afterwards.',
    'audit rotate-keys',
  ],
  'audit retire-key': [
    'destroy the secrets that no longer sign',
    "Rewrite the secret files without the secrets that 'audit rotate-keys' has replaced, and check that no server still has them. Signatures that the old keys have made so far stay valid. Any later signature by those keys is refused.",
    'audit retire-key /etc/evenkeel/audit-secret.txt',
  ],
  backup: [
    'back up a running cluster',
    'Back up a running cluster. Each run adds a cut: an increment with the records that are new since the last cut, consistent across all units. Each of --list, --verify, --base, --copy-base and --forget-before selects another mode.',
    'backup /backups/retail',
    'backup /backups/retail --base --before 2027-01-01',
    'backup s3://backups/retail --verify --policy policy.txt',
  ],
  restore: [
    'create a new cluster from a backup',
    "Create a new cluster from a cut of a backup. With --server it writes the files for each machine, as 'evenkeel init' does; otherwise it writes a folder for 'evenkeel up'.",
    'restore /backups/retail --into rehearsal',
    'restore s3://backups/retail --to 2026-01-31T12:00:00Z --policy policy.txt --into retail-2 --server hangzhou/hz1=10.0.0.1 --server hangzhou/hz2=10.0.1.1 --server shanghai/sh1=10.1.0.1',
  ],
  archive: [
    'delete old transfers that the backup holds',
    "Verify that the backup holds all records up to a date, and have all servers delete those transfers. The backup needs a base at that cut ('evenkeel backup --base'). Without --confirm the command changes nothing: it prints what would be deleted and kept, and the code for --confirm. Archiving can't be undone.",
    'archive --before 2027-01-01 --backup /backups/retail --dry-run',
    'archive --before 2027-01-01 --backup s3://backups/retail --policy policy.txt --confirm 3f9c2a71d04e',
  ],
  promote: [
    'carry on with one server after the loss of a city',
    'After all other servers are lost, make the surviving server the first server of a new cluster. The server must be stopped, and must hold all units. Without --confirm the command changes nothing: it prints what would be kept and lost, and the code for --confirm. If it is interrupted, run the same command again.',
    'promote --config /etc/evenkeel/config.json',
    "promote --config /etc/evenkeel/config.json --confirm 3f9c2a71d04e --reason 'Hangzhou is flooded'",
    'promote --config /etc/evenkeel/config.json --when-alone 30s',
  ],
  salvage: [
    'find and book what a promotion or a rollback has lost',
    'Compare the data folders of lost servers with the promoted cluster. Each account and transfer is listed as present, missing, different or replaced. The list starts one minute before the cut, the point up to which the promotion kept the log. Without --report, do the same for a server whose history has diverged from the running cluster.',
    'salvage /mnt/hz1/data /mnt/hz2/data --report report.json',
    'salvage /mnt/hz1/data /mnt/hz2/data --report report.json --book',
    'salvage /mnt/hz1/data --report report.json --bundle lost --secret audit-secret.txt',
    'salvage /var/lib/evenkeel/former-server-3-Xk2p9Q --book',
  ],
  'verify-books': [
    'check books on disk',
    "Recompute the books of one unit from its transfers, and report the first difference. Given a server's data folder instead of a unit's file, it checks all units there, on all cores. It only reads, so the server may be running. Exits with 1 if there is a difference, and with 3 if a file could not be read.",
    'verify-books /var/lib/evenkeel',
    'verify-books /var/lib/evenkeel/books/unit-1.sqlite',
  ],
  feed: [
    'stream events to PostgreSQL, Kafka or Parquet',
    "Deliver every event to a target. The events of each unit arrive in order. The target stores the feed's position, so a feed that is started again continues where it stopped.",
    'feed postgres://feed@db.bank.example:5432/warehouse',
    'feed ./lake --until now',
  ],
  replay: [
    "book a bank's transactions from a CSV file",
    "Book a CSV file of a bank's transactions into a running cluster, and compare every balance with the one that the file records.",
    'replay book.csv.gz --rate max',
  ],
  compare: [
    "compare another system's balances with the ledger",
    'Compare the daily balances of an old core banking system, given as CSV files, with the ledger.',
    'compare balances.csv --ledger EUR --account-column Konto --day-column Datum --balance-column Saldo --number-in user-data-64 --time-zone Europe/Berlin',
  ],
  'generate-bank': [
    'generate a CSV file of sample transactions',
    "Write the transactions of a fictitious bank as CSV, for 'evenkeel replay'. The same seed always gives the same file.",
    'generate-bank --seed 1 --rows 10000 --output book.csv.gz',
  ],
};
