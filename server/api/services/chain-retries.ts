import { BLOCKED } from '../../../ledger/block.ts';
// A chain stops at its first member that exists, so the ledger answers a retry with `exists` and then
// `linked_event_failed`. Here the other members are looked up, so that the caller learns that they exist too.
import {
  AccountFlag,
  AccountWord,
  RECORD_WORDS,
  ResultWord,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import { AccountStatus, TransferStatus } from '../../../ledger/status.ts';
import {
  existingHeadStatus,
  existingResolutionStatus,
  existingTransferStatus,
} from '../../../ledger/transfers/exists-rules.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { CHAIN_EXISTS } from '../../core/codec/responses.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { Gateway, GatewayDone, RequestHandle } from '../../core/gateway/api.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import { concat } from '../../core/words.ts';

/** Writers need not be readers, so this gateway checks no rights. They learn only of events that they sent. */
export type Lookups = Pick<Gateway, 'lookupAccounts' | 'lookupTransfers'>;

/** Accounts and transfers have their id, flags and timestamp at the same places, and the same `linked`. */
const { id: ID, codeAndFlags: CODE_AND_FLAGS, timestamp: TIMESTAMP } = TransferWord;
const LINKED = TransferFlag.linked << 16;
const RESOLVING = (TransferFlag.postPendingTransfer | TransferFlag.voidPendingTransfer) << 16;
const CHANGING = (AccountFlag.closed | BLOCKED) << 16;

const KINDS = {
  lookupAccounts: { exists: AccountStatus.exists, words: RECORD_WORDS, isSame: isSameAccount },
  lookupTransfers: {
    exists: TransferStatus.exists,
    words: TRANSFER_ROW_WORDS,
    isSame: isSameTransfer,
  },
} as const;

/**
 * Calls `create`, and gives the status CHAIN_EXISTS to the later members of a chain that exist as they
 * were sent. The lookup needs the units of those members, and waits for them as their booking would.
 * A member that is archived can't be compared, and counts as existing, since no chain is done in part.
 */
export function withChainRetries(
  lookups: Lookups,
  lookUp: keyof Lookups,
  { records, count }: { readonly records: Uint32Array; readonly count: number },
  done: GatewayDone,
  create: (done: GatewayDone) => RequestHandle,
): RequestHandle {
  if (count === 1) return create(done);
  const { exists, words, isSame } = KINDS[lookUp];
  const recordOf = (i: number) => records.subarray(i * RECORD_WORDS, (i + 1) * RECORD_WORDS);
  let lookup: RequestHandle | undefined;
  const created = create((error, results) => {
    const members = error === null ? laterMembers(records, count, results, exists) : [];
    if (members.length === 0) return done(error, results);
    const answer: GatewayDone = (failure, rows) => {
      if (failure !== null && !(failure instanceof ArchivedError))
        return done(unconfirmed(failure), rows);
      const found = byId(rows, words);
      const archived = new Set(failure?.positions);
      for (const [position, i] of members.entries()) {
        const at = (i * results.length) / count;
        const stored = found.get(toBigInt(recordOf(i), ID));
        if (!(stored ? isSame(recordOf(i), stored) : archived.has(position))) continue;
        results[at + ResultWord.status] = CHAIN_EXISTS;
        if (stored)
          results.set(stored.subarray(TIMESTAMP, TIMESTAMP + 2), at + ResultWord.timestamp);
      }
      done(null, results);
    };
    const ids = concat(members.map((i) => recordOf(i).subarray(ID, ID + 4)));
    lookup = lookups[lookUp](ids, members.length, answer, false, concat(members.map(recordOf)));
  });
  return {
    cancel: () => {
      created.cancel();
      lookup?.cancel();
    },
  };
}

/** The lookup's own error may say that nothing was done, which is not true of the request. */
function unconfirmed(cause: EvenkeelError): EvenkeelError {
  const text = `the first member of a chain exists, but the others could not be looked up (${cause.message}); send the same request again`;
  return new EvenkeelError('unavailable', text, { cause });
}

/** Lists the events that follow an existing first member in its chain. */
function laterMembers(
  records: Uint32Array,
  count: number,
  results: Uint32Array,
  exists: number,
): number[] {
  const members: number[] = [];
  const stride = results.length / count;
  let first = 0;
  for (let i = 0; i < count; i += 1) {
    if (i > first && results[first * stride + ResultWord.status] === exists) members.push(i);
    if ((records[i * RECORD_WORDS + CODE_AND_FLAGS]! & LINKED) === 0) first = i + 1;
  }
  // The last member of a chain without an end has a status of its own, which must stay.
  const { linked_event_failed } = TransferStatus;
  return members.filter((i) => results[i * stride + ResultWord.status] === linked_event_failed);
}

function byId(rows: Uint32Array, words: number): Map<bigint, Uint32Array> {
  const found = new Map<bigint, Uint32Array>();
  for (let at = 0; at < rows.length; at += words)
    found.set(toBigInt(rows, at + ID), rows.subarray(at, at + words));
  return found;
}

/** A stored post or void has the values of its pending transfer, so it can stand in for that. */
function isSameTransfer(asked: Uint32Array, stored: Uint32Array): boolean {
  const { exists } = TransferStatus;
  // `salvage` may have booked this chain as one with the next.
  const sent = asked.with(
    CODE_AND_FLAGS,
    asked[CODE_AND_FLAGS]! | (stored[CODE_AND_FLAGS]! & LINKED),
  );
  if ((sent[CODE_AND_FLAGS]! & RESOLVING) === 0)
    return existingTransferStatus(sent, 0, stored, 0) === exists;
  return (
    existingHeadStatus(sent, 0, stored, 0) === exists &&
    existingResolutionStatus(sent, 0, stored, 0, stored, 0) === exists
  );
}

function isSameAccount(sent: Uint32Array, stored: Uint32Array): boolean {
  const fields = sent.subarray(AccountWord.userData128, CODE_AND_FLAGS);
  return (
    fields.every((word, i) => word === stored[AccountWord.userData128 + i]) &&
    ((sent[CODE_AND_FLAGS]! ^ stored[CODE_AND_FLAGS]!) & ~(CHANGING | LINKED)) === 0
  );
}
