import type { HelpText } from './help.ts';

/** Help for the commands that book and read, and for those of the bank. */
export const BOOKS: Readonly<Record<string, HelpText>> = {
  ledger: [
    'add and list ledgers',
    'A ledger holds one currency or other asset. Each account belongs to one ledger, and a transfer stays within it.',
    'ledger list',
  ],
  'ledger add': [
    'add a ledger',
    'Add a ledger with a number and a code. The code is an ISO 4217 currency such as EUR, or a name of your own, which needs --scale or --currency. Ledgers may share a --currency, and one that exists can be given it once. A ledger cannot be removed.',
    'ledger add 756 CHF',
    'ledger add 9001 POINTS --scale 0',
    'ledger add 7001 minibank --currency CNY',
  ],
  'ledger list': [
    'list all ledgers',
    'List all ledgers with their number, currency and decimal places.',
    'ledger list',
  ],
  account: [
    'create accounts and show their balances',
    'An account sums the debits and credits of its transfers, posted and pending, in one ledger.',
    'account create 1 --ledger EUR --code 1000',
    'account show 1',
  ],
  'account create': [
    'create an account',
    'Create an account. The id is a 128-bit number, in decimal or in hex with 0x. Repeating the command with the same values changes nothing.',
    'account create 1 --ledger EUR --code 1000',
    'account create 2 --ledger EUR --code 2000 --debits-must-not-exceed-credits',
  ],
  'account show': [
    'show accounts and their balances',
    'Show the current balances, names, flags and user data of one or more accounts, each given by its id or a name.',
    'account show 1 2',
  ],
  'account claim': [
    'give an account an IBAN or account number',
    'Give an account a name for good, which commands then take in place of its id. A name of digits alone is written there as name:12345678. Repeating the command changes nothing.',
    'account claim 2 DE89370400440532013000',
  ],
  'account names': [
    'list the names of accounts',
    'List the names of an account, or of all accounts, oldest first, each with the transfer that claimed it.',
    'account names 2',
    'account names --ledger EUR',
  ],
  transfer: [
    'book a transfer, or post or void a pending one',
    "Debit one account and credit another. The amount is written as in its currency, such as 12.34. With --pending the amount is only reserved, until a later transfer posts or voids it. A transfer is booked at most once for each id. Each kind takes a note, and 'transfer show ID' prints a transfer with its note.",
    'transfer 1 2 12.34 --ledger EUR',
    'transfer 2 1 5.00 --ledger EUR --pending --timeout 600 --id 100',
    'transfer --post 100 --amount 4.50',
    "transfer 1 2 800 --ledger EUR --reference INV-17 --text 'Rent for March'",
    'transfer show 100',
  ],
  block: [
    "block an account's debits or credits",
    'A block refuses new transfers on one side of an account, or on both, until it is lifted or ends. An account can have several. Setting and lifting need the role compliance.',
    "block add 2 --debits --reason 'Court order' --id 900",
    'block list 2',
  ],
  'block add': [
    'block an account',
    'Block the debits of an account, its credits, or both. Money still arrives on an account that is blocked for debits, and earlier pending transfers can still be posted.',
    "block add 2 --debits --reason 'Court order' --reference 2026-K-17 --for 180d",
    "block add 2 --debits --credits --reason 'Sanctions review' --id 900",
  ],
  'block lift': [
    'lift a block',
    'Lift one block by its id. The other blocks of the account stay.',
    "block lift 900 --reason 'Review closed'",
  ],
  'block list': [
    "list an account's blocks",
    'List the blocks that stand on an account, oldest first, with their reasons and ends.',
    'block list 2',
  ],
  note: [
    'erase the notes of transfers',
    'A note says what a transfer was for. It never changes, but it can be erased.',
    'note erase 100',
  ],
  'note erase': [
    'erase notes for good',
    'Erase the notes of up to 256 transfers, except for their value days. The id of a loan order erases its note from all its transfers. The transfers and all audit proofs stay valid. This needs the role compliance, and under four eyes a second person. Exits with 1 if a transfer is not found, or if only the backup can have its note.',
    'note erase 100 101',
  ],
  statement: [
    "print an account's statement",
    "Print a statement for the account's holder, with the opening and closing balance, and the dates, reference, other party and text of each booking. It has the latest bookings, or all of --month, --day or --from. In an institution dates are business days, except that --json and --details read --from and --to in UTC.",
    'statement 2',
    'statement 2 --from 2026-01-01 --to 2026-01-31',
    'statement 2 --month 2026-01 --camt053',
  ],
  balance: [
    "show an account's balance at any time",
    'Show the balances of an account, now or at any time since it was created.',
    'balance 2 --at 2026-01-31',
  ],
  'trial-balance': [
    'check that debits equal credits',
    'Sum all accounts of all units at one consistent cut, by ledger and account code. Exits with 1 if the books do not balance.',
    'trial-balance --ledger EUR',
  ],
  query: [
    'search transfers or accounts',
    'Search all units for the transfers or accounts that meet every given condition.',
    'query transfers --ledger EUR --amount-min 1000',
  ],
  'query transfers': [
    'search transfers',
    'List the transfers that meet every given condition, in the order in which they were booked.',
    'query transfers --pending-state pending',
    'query transfers --user-data-64 4711',
    'query transfers --reference INV-17',
  ],
  'query accounts': [
    'search accounts',
    'List the accounts that meet every given condition, in the order in which they were created.',
    'query accounts --ledger EUR --code 2000',
  ],
  watch: [
    'print events as they are booked',
    'Print new accounts, transfers and expiries until Ctrl-C. The events of one unit are in order; there is no order between units.',
    'watch',
    'watch --from 0 --count 10 --json',
  ],
  bank: [
    'open an institution, or run the bank demo',
    'An institution is a lender with its own ledger, loan products and business days.',
    'bank open institution.json',
  ],
  'bank open': [
    'create or update an institution',
    'Create an institution with its accounts and products from a JSON file. Run it again with a changed file to add terms, a currency or codes of the chart, or to correct the institution. docs/develop/bank.md describes the file.',
    'bank open institution.json',
  ],
  'bank demo': [
    'run a year of lending on a temporary cluster',
    'Start three zones, run a year of credit lines and instalment loans on them, with arrears and write-offs, and check all interest, collections and schedules with an independent Python program.',
    'bank demo --borrowers 100 --days 30',
  ],
  loan: [
    'plan, open, draw, repay and inspect loans',
    'Manage the credit lines and instalment loans of an institution. A loan is named by the party number of its borrower, or by a name of the current account, and by --loan if the borrower has several.',
    'loan open 7 --product 1 --limit 5000',
    'loan draw 7 1000',
  ],
  'loan plan': [
    'work out a schedule of instalments',
    'Print the instalments of a loan with its total cost and its effective yearly rate. It needs no cluster.',
    'loan plan --principal 10,000.00 --rate 12% --start 2026-01-31 --count 6 --every 1m --day-count MONTH/12',
  ],
  'loan open': [
    'open a loan',
    'Open a credit line, or with a schedule an instalment loan, which one draw then pays out. The borrower is a party number; without one, a new number is chosen and printed.',
    'loan open 7 --product 1 --limit 5000 --margin 1.5%',
    'loan open 7 --product 1 --principal 10,000.00 --count 6 --every 1m --rate 12%',
  ],
  'loan draw': [
    'draw on a loan',
    "Pay an amount out of the credit line into the borrower's current account. An instalment loan is paid out by one draw. A borrower in arrears cannot draw.",
    'loan draw 7 1000',
  ],
  'loan repay': [
    'repay a loan',
    "Charge the interest of all closed days, then pay the borrower's debts from the current account. On a loan that is written off, the payment is a recovery.",
    'loan repay 7 250 --pay-in',
    'loan repay 7 250 --id 1001 --reference INV-2026-17',
  ],
  'loan fee': ['charge a fee', 'Add a fee to what the borrower owes.', 'loan fee 7 15'],
  'loan list': [
    "list a borrower's loans",
    'List the loans of a borrower, with what is owed and what is past due.',
    'loan list 7',
  ],
  'loan show': [
    'show a loan',
    'Show the terms of a loan, its accounts, and what the borrower owes. An instalment loan also has its schedule with what is paid, its payments, its days past due and its pay-off figure.',
    'loan show 7',
    'loan show 7 --loan 1 --day 2026-06-30',
  ],
  'loan correct': [
    'book a backdated draw or repayment',
    'Book a draw or a repayment that counts for interest from an earlier business day.',
    'loan correct 7 --repay 250 --day 2026-01-15',
  ],
  'loan reverse': [
    'reverse a repayment that bounced',
    'Correct a loan as if the repayment or collection with this id had never come, and send its money back to where it came from.',
    'loan reverse 7 1001 --reference RETURN-17',
  ],
  'loan limit': [
    "change a loan's limit",
    'Set how much principal the borrower may owe. A limit below what is drawn leaves no credit, and takes nothing back.',
    'loan limit 7 8000',
  ],
  'loan write-off': [
    'write a loan off',
    'Take the principal, interest and fees of a loan to the losses. Interest stops, and the borrower still owes the sum. This cannot be undone.',
    'loan write-off 7 --loan 1',
  ],
  'loan cost': [
    'estimate what a loan costs to run',
    'Estimate, at your prices, the CPU and disk that one loan has used, and its share of the whole cluster.',
    'loan cost 7 --core-hour 0.04 --gb-month 0.08 --years 10',
  ],
  day: [
    'close business days and book interest',
    'Close the business days of an institution, book their interest and charges, and check the result.',
    'day close',
    'day status',
  ],
  'day close': [
    'close business days and book their interest',
    "Close a business day, then book its interest and charges. Without a date, close every day that has ended in the institution's time zone.",
    'day close --all',
    'day close 2026-01-31',
  ],
  'day run': [
    'book outstanding interest and charges',
    'Book the interest and charges of all closed days that do not have them yet, and collect the instalments that are due. It is safe to run again after an interruption.',
    'day run --all',
  ],
  'day status': [
    'show the open day and outstanding work',
    'Show the open business day, the last closed one, and how many days still need their interest or are overdue.',
    'day status --all',
  ],
  'day check': [
    'check the balances of a closed day',
    'Compare the balances recorded for a closed day with the individual accounts. Without a date, check the last closed day.',
    'day check 2026-01-31',
  ],
  report: [
    'show a balance sheet, profit and loss, or the loan book',
    "Report on an institution's closed business days, by the classes of its chart of accounts, or on its loans.",
    'report balance-sheet',
  ],
  'report balance-sheet': [
    'show the balance sheet of a closed day',
    "Show assets, liabilities and equity at the end of a closed day, with that day's interest. Without a date, show the last closed day.",
    'report balance-sheet 2026-01-31',
  ],
  'report loan-book': [
    'show the loans by days past due',
    'Count the loans, their principal and what is due by days past due, as they stand now, and those that are written off.',
    'report loan-book',
  ],
  'report profit-and-loss': [
    'show income and expenses of closed days',
    'Show income, expenses and the result up to a closed day, by default the last one, from the start of its year or from --from. For one day alone, give it as --from too.',
    'report profit-and-loss',
    'report profit-and-loss --from 2026-01-01 --to 2026-01-31',
  ],
};
