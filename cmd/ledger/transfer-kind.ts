import { TransferFlag } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseId, parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { parseTimestamp } from '../../tools/terminal/time.ts';

/** The options of `transfer` that determine its kind, such as pending, post, void or balancing. */
export interface KindFlags {
  readonly pending?: true;
  readonly timeout?: string;
  readonly post?: string;
  readonly void?: string;
  readonly accounts?: string;
  readonly balancingDebit?: true;
  readonly balancingCredit?: true;
  readonly overdrawing?: true;
  readonly closingDebit?: true;
  readonly closingCredit?: true;
  readonly importedAt?: string;
  readonly ledger?: string;
  readonly code?: string;
}

/** What `transfer` books: a new transfer, or a resolution (post or void) of a pending one. */
export type TransferKind =
  | {
      readonly kind: 'new';
      readonly flags: number;
      readonly timeout: number;
      readonly timestamp: bigint;
    }
  | { readonly kind: 'resolution'; readonly flags: number; readonly pendingId: bigint };

/** Derives a transfer's kind and flags from the options. Throws `MisuseError` if they conflict. */
export function transferKind(options: KindFlags): TransferKind {
  if (options.post !== undefined || options.void !== undefined) return resolutionOf(options);
  if (options.accounts !== undefined) throw new MisuseError('--accounts needs --post or --void');
  const { pending, timeout, closingDebit, closingCredit, importedAt } = options;
  if (timeout !== undefined && !pending) throw new MisuseError('--timeout needs --pending');
  if (closingDebit && !pending) throw new MisuseError('--closing-debit needs --pending');
  if (closingCredit && !pending) throw new MisuseError('--closing-credit needs --pending');
  if (options.overdrawing && options.balancingDebit)
    throw new MisuseError('--overdrawing and --balancing-debit exclude each other');
  if (timeout !== undefined && importedAt !== undefined) {
    throw new MisuseError('--timeout and --imported-at exclude each other');
  }
  return {
    kind: 'new',
    flags:
      bit(pending, TransferFlag.pending) |
      bit(options.balancingDebit, TransferFlag.balancingDebit) |
      bit(options.balancingCredit, TransferFlag.balancingCredit) |
      bit(options.overdrawing, TransferFlag.overdrawing) |
      bit(closingDebit, TransferFlag.closingDebit) |
      bit(closingCredit, TransferFlag.closingCredit) |
      bit(importedAt !== undefined, TransferFlag.imported),
    timeout: timeout === undefined ? 0 : parseWhole('--timeout', timeout, U32_MAX, 1),
    timestamp: importedAt === undefined ? 0n : parseTimestamp('--imported-at', importedAt),
  };
}

function resolutionOf(options: KindFlags): TransferKind {
  const { post, void: voided, ...others } = options;
  const name = post === undefined ? '--void' : '--post';
  if (post !== undefined && voided !== undefined) {
    throw new MisuseError('--post and --void exclude each other');
  }
  if (options.accounts !== undefined) delete others.ledger;
  const excluded = NEW_TRANSFER_OPTIONS.find(([option]) => others[option] !== undefined);
  if (excluded !== undefined)
    throw new MisuseError(`${name} and ${excluded[1]} exclude each other`);
  return {
    kind: 'resolution',
    flags: post === undefined ? TransferFlag.voidPendingTransfer : TransferFlag.postPendingTransfer,
    pendingId: parseId(name, post ?? voided ?? ''),
  };
}

const NEW_TRANSFER_OPTIONS = [
  ['pending', '--pending'],
  ['timeout', '--timeout'],
  ['balancingDebit', '--balancing-debit'],
  ['balancingCredit', '--balancing-credit'],
  ['overdrawing', '--overdrawing'],
  ['closingDebit', '--closing-debit'],
  ['closingCredit', '--closing-credit'],
  ['importedAt', '--imported-at'],
  // A post or void takes its ledger and code from the pending transfer.
  ['ledger', '--ledger'],
  ['code', '--code'],
] as const;

function bit(set: boolean | undefined, flag: number): number {
  return set ? flag : 0;
}
