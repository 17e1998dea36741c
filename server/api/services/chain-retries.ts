// Makes the retry of a linked chain report success for every transfer. A chain stops at its first
// member that exists, so the ledger answers `exists` and then `linked_event_failed`. This file
// looks up the other members to confirm that they exist too.

import { BLOCKED } from '../../../ledger/block.ts';
import { addFlags, codeOf, flagsOf, hasFlag, isLinked, RESOLVING } from '../../../ledger/fields.ts';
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

/**
 * The lookups that check whether a retried chain of linked accounts or transfers is already stored.
 * They bypass read rights, which a writer may lack. It learns only about records that it sent
 * itself.
 */
export type ChainLookups = Pick<Gateway, 'lookupAccounts' | 'lookupTransfers'>;

/**
 * Word offsets that account and transfer records have in common. Their `linked` flag is the same
 * too.
 */
const { id: ID, codeAndFlags: CODE_AND_FLAGS, timestamp: TIMESTAMP } = TransferWord;
const CHANGING = AccountFlag.closed | BLOCKED;

const KINDS = {
  lookupAccounts: { exists: AccountStatus.exists, words: RECORD_WORDS, isSame: isSameAccount },
  lookupTransfers: {
    exists: TransferStatus.exists,
    words: TRANSFER_ROW_WORDS,
    isSame: isSameTransfer,
  },
} as const;

/**
 * Runs `create`. If a linked chain's first member already exists, it looks up the later members,
 * and sets the status CHAIN_EXISTS on those stored exactly as sent. The lookup waits for their
 * units, as booking would. An archived member can't be compared, and counts as existing because
 * chains are atomic.
 */
export function withChainRetries(
  lookups: ChainLookups,
  lookUp: keyof ChainLookups,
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
        return done(lookupFailed(failure), rows);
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

/**
 * Wraps a failed lookup as `unavailable`. The lookup's own error may claim that nothing was done,
 * which is not true of the whole request.
 */
function lookupFailed(cause: EvenkeelError): EvenkeelError {
  const text = `the first member of a chain exists, but the other members could not be looked up (${cause.message}); send the same request again`;
  return new EvenkeelError('unavailable', text, { cause });
}

/**
 * Returns the indexes of the chain members that failed only because the first member of their chain
 * already exists.
 */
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
    if (!isLinked(records, i * RECORD_WORDS)) first = i + 1;
  }
  // The last member of an unterminated chain has its own status, which must be kept.
  const { linked_event_failed } = TransferStatus;
  return members.filter((i) => results[i * stride + ResultWord.status] === linked_event_failed);
}

function byId(rows: Uint32Array, words: number): Map<bigint, Uint32Array> {
  const found = new Map<bigint, Uint32Array>();
  for (let at = 0; at < rows.length; at += words)
    found.set(toBigInt(rows, at + ID), rows.subarray(at, at + words));
  return found;
}

/**
 * Whether a stored transfer equals the one in a retried request. Comparing a post or void normally
 * needs its pending transfer. The stored post or void is used instead, because it contains the same
 * values.
 */
function isSameTransfer(request: Uint32Array, stored: Uint32Array): boolean {
  const { exists } = TransferStatus;
  // Ignore a stored `linked` flag: `salvage` may have merged this chain with the next.
  const sent = request.slice();
  if (isLinked(stored)) addFlags(sent, 0, TransferFlag.linked);
  if (!hasFlag(sent, 0, RESOLVING)) return existingTransferStatus(sent, 0, stored, 0) === exists;
  return (
    existingHeadStatus(sent, 0, stored, 0) === exists &&
    existingResolutionStatus(sent, 0, stored, 0, stored, 0) === exists
  );
}

function isSameAccount(sent: Uint32Array, stored: Uint32Array): boolean {
  const fields = sent.subarray(AccountWord.userData128, CODE_AND_FLAGS);
  return (
    fields.every((word, i) => word === stored[AccountWord.userData128 + i]) &&
    codeOf(sent) === codeOf(stored) &&
    ((flagsOf(sent) ^ flagsOf(stored)) & ~(CHANGING | AccountFlag.linked)) === 0
  );
}
