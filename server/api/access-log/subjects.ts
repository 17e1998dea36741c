// The accounts, customers and transfers that a line of the access log is about: how they are written
// into its `detail`, and how they are found again.
import type { RecordLine } from './format.ts';

export type SubjectKind = 'accounts' | 'customers' | 'transfers';

/** What to look for in the access log. A line matches if it is about any of those that are given. */
export interface Subject {
  readonly transfer?: bigint | undefined;
  readonly account?: bigint | undefined;
  /** A bank's customer number, which is also the party of each of the customer's accounts. */
  readonly customer?: bigint | undefined;
}

/** The detail of a read that may show any account within the caller's grants, such as a stream of events. */
export const ALL_ACCOUNTS = 'all accounts';

/** Ids per line. With 39 digits and a space each, they fit into DETAIL_CHARS_MAX. */
const IDS_PER_LINE = 48;
const NUMBER = '(0x[\\da-f]+|\\d+)';
/** Patterns that find ids in the lines about blocks and loans, and in a request's JSON. */
const PATTERNS: Readonly<Record<SubjectKind, RegExp>> = {
  transfers: new RegExp(`(?:by transfer |set block |"id":")${NUMBER}`, 'g'),
  accounts: new RegExp(`(?:of account |"(?:accountId|fromAccountId|to)":")${NUMBER}`, 'g'),
  customers: new RegExp(`(?:, borrower |"(?:customer|borrower)":")${NUMBER}`, 'g'),
};

/** The detail of a line about erased notes, with the ids of their transfers. */
const ERASURE = /^(?:asked to erase|erased) the notes of (0x[\da-f]+(?:, 0x[\da-f]+)*)$/;

/** Returns the details that list these ids, such as `accounts 7 8`, one for each line. */
export function listedDetails(kind: SubjectKind, ids: Iterable<bigint>): string[] {
  const all = [...ids];
  return Array.from({ length: Math.ceil(all.length / IDS_PER_LINE) }, (_, i) =>
    [kind, ...all.slice(i * IDS_PER_LINE, (i + 1) * IDS_PER_LINE)].join(' '),
  );
}

export function isAbout(line: RecordLine, { transfer, account, customer }: Subject): boolean {
  const detail = line.call === 'Audit/Export' ? accountsOfExport(line.detail) : line.detail;
  if (detail === ALL_ACCOUNTS) return (account ?? customer) !== undefined;
  if (idsIn(detail, 'transfers').some((id) => id === transfer)) return true;
  if (idsIn(detail, 'accounts').some((id) => id === account || id >> 64n === customer)) return true;
  return idsIn(detail, 'customers').some((id) => id === customer);
}

/** Restates the request of an auditor's export, whose ids are in base64, as the detail of a read. */
function accountsOfExport(request: string): string {
  if (/"(all|ledger)":/.test(request)) return ALL_ACCOUNTS;
  const [, id] = /"(?:account|balance)":"([\w+/=]+)"/.exec(request) ?? [];
  return id === undefined
    ? ''
    : `accounts ${BigInt(`0x0${Buffer.from(id, 'base64').toString('hex')}`)}`;
}

function idsIn(detail: string, kind: SubjectKind): bigint[] {
  const [, listed, ids] = /^(\w+)((?: \d+)+)$/.exec(detail) ?? [];
  if (listed === kind) return ids!.trim().split(' ').map(BigInt);
  const [, erased] = ERASURE.exec(detail) ?? [];
  if (erased !== undefined && kind === 'transfers') return erased.split(', ').map(BigInt);
  return [...detail.matchAll(PATTERNS[kind])].map(([, id]) => BigInt(id!));
}
