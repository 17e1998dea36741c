import { create } from '@bufbuild/protobuf';
import type { PendingState } from '../../../ledger/layout.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import type {
  GetAccountTransfersRequest,
  QueryAccountsRequest,
  QueryTransfersRequest,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import {
  GetAccountBalanceRequestSchema,
  GetAccountTransfersRequestSchema,
  GetStatementsRequestSchema,
  QueryAccountsRequestSchema,
  QueryTransfersRequestSchema,
  WatchEventsRequestSchema,
} from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { NOTE_CHARACTERS_MAX } from '../../../proto/note.ts';
import { NOTED_ROWS_MAX, READ_ROWS_MAX, STATEMENTS_MAX } from '../limits.ts';
import type {
  AccountFilter,
  AccountsRequest,
  AccountTransfersRequest,
  AmountBounds,
  TransferFilter,
} from '../reads/query.ts';
import { TIMESTAMP_MAX } from '../reads/source.ts';
import { decodeRequest } from './messages.ts';
import { checkText } from './note.ts';
import { invalid, ProtoReader } from './reader.ts';
import { u128Of, wireWords } from './values.ts';

/**
 * Decodes the requests of the read API. A filter that nothing can match is refused, because its
 * empty result would look as if there were no such row.
 */

export interface DecodedBalanceQuery {
  readonly accountId: Uint32Array;
  /** The time as of which to read the balance, in ns. 0n means now. */
  readonly timestamp: bigint;
}

export interface DecodedStatements {
  /** One query per requested account. */
  readonly queries: readonly AccountTransfersRequest[];
  readonly consistent: boolean;
}

export interface DecodedWatch {
  readonly unit: number;
  readonly afterTimestamp: bigint;
  readonly cursor: Uint8Array;
  readonly tellCaughtUp: boolean;
  readonly notes?: true;
}

const SIDES = [undefined, 'debits', 'credits'] as const;

export function decodeAccountTransfers(bytes: Uint8Array): AccountTransfersRequest {
  return accountTransfersOf(decodeRequest(GetAccountTransfersRequestSchema, bytes));
}

export function decodeStatements(bytes: Uint8Array): DecodedStatements {
  const request = decodeRequest(GetStatementsRequestSchema, bytes);
  const { accountIds, query = create(GetAccountTransfersRequestSchema) } = request;
  const count = accountIds.length;
  if (count < 1 || count > STATEMENTS_MAX)
    throw invalid(`account_ids: ${count}, must be 1 .. ${STATEMENTS_MAX}`);
  if (query.accountId.length > 0)
    throw invalid('query.account_id: must not be set; list the accounts in account_ids');
  if (query.pageToken.length > 0)
    throw invalid('query.page_token: must not be set in this call; use GetAccountTransfers');
  if (query.unit !== 0)
    throw invalid('query.unit: must not be set in this call; use GetAccountTransfers');
  const quota = Math.floor(READ_ROWS_MAX / count);
  if (query.limit > quota)
    throw invalid(`query.limit: ${query.limit}, at most ${quota} for ${count} accounts`);
  const limit = Math.min(
    query.limit || quota,
    query.notes ? Math.floor(NOTED_ROWS_MAX / count) : quota,
  );
  const shared = accountTransfersOf({ ...query, limit });
  const queries = accountIds.map((id, i) => {
    const accountId = wireWords(id, `account_ids[${i}]`);
    // An account sharded over all units would have to ask each of them for hundreds of rows.
    if (isSpreadId(accountId, 0))
      throw invalid(`account_ids[${i}]: is a spread account; read it with GetAccountTransfers`);
    return { ...shared, accountId, isBrief: true };
  });
  return { queries, consistent: request.consistent };
}

export function decodeAccountBalance(bytes: Uint8Array): DecodedBalanceQuery {
  const { accountId, timestamp } = decodeRequest(GetAccountBalanceRequestSchema, bytes);
  checkTimestamp('timestamp', timestamp);
  return { accountId: wireWords(accountId, 'account_id'), timestamp };
}

export function decodeQueryAccounts(bytes: Uint8Array): AccountsRequest {
  const request = decodeRequest(QueryAccountsRequestSchema, bytes);
  const { unit, at } = request;
  checkTimestamp('at', at);
  if (at !== 0n && unit === 0) throw invalid('at: needs unit, because each unit has its own time');
  if (at !== 0n && request.fromTimestamp > at) throw invalid('from_timestamp: after at');
  return {
    ...queryOf(request),
    ...ledgerOf(request),
    ...(at !== 0n && { at }),
  };
}

export function decodeQueryTransfers(bytes: Uint8Array): TransferFilter {
  const request = decodeRequest(QueryTransfersRequestSchema, bytes);
  return {
    ...queryOf(request),
    ...ledgerOf(request),
    ...amountsOf(request),
    pendingState: request.pendingState as PendingState,
    ...notesOf(request),
    ...(request.ifReference.case && { reference: referenceOf(request.ifReference.value) }),
  };
}

export function decodeWatch(bytes: Uint8Array): DecodedWatch {
  const request = decodeRequest(WatchEventsRequestSchema, bytes);
  const { unit, afterTimestamp, cursor, tellCaughtUp } = request;
  if (unit === 0) throw invalid('unit: 0, units are numbered from 1');
  checkTimestamp('after_timestamp', afterTimestamp);
  if (cursor.length > 0 && afterTimestamp !== 0n) {
    throw invalid('cursor: excludes after_timestamp');
  }
  return { unit, afterTimestamp, cursor, tellCaughtUp, ...(request.notes && { notes: true }) };
}

function accountTransfersOf(request: GetAccountTransfersRequest): AccountTransfersRequest {
  const side = SIDES[request.side];
  if (request.blocks && request.balances) throw invalid('blocks: excludes balances');
  return {
    ...queryOf(request),
    accountId: wireWords(request.accountId, 'account_id'),
    balances: request.balances,
    ...amountsOf(request),
    ...(request.blocks && { blocks: true }),
    ...notesOf(request),
    ...(side !== undefined && { side }),
  };
}

function amountsOf({
  ifAmountMin,
  ifAmountMax,
}: GetAccountTransfersRequest | QueryTransfersRequest): AmountBounds {
  const amountMin = ifAmountMin.case && u128Of(ifAmountMin.value, 'amount_min');
  const amountMax = ifAmountMax.case && u128Of(ifAmountMax.value, 'amount_max');
  if (amountMin !== undefined && amountMax !== undefined && amountMin > amountMax) {
    throw invalid('amount_min: above amount_max');
  }
  return {
    ...(amountMin !== undefined && { amountMin }),
    ...(amountMax !== undefined && { amountMax }),
  };
}

type Query = GetAccountTransfersRequest | QueryAccountsRequest | QueryTransfersRequest;

function queryOf(request: Query): AccountFilter {
  const { fromTimestamp, reversed, limit, pageToken, ifCode } = request;
  const { ifUserData128, ifUserData64, ifUserData32 } = request;
  const toTimestamp = request.toTimestamp || TIMESTAMP_MAX;
  checkTimestamp('from_timestamp', fromTimestamp);
  checkTimestamp('to_timestamp', toTimestamp);
  if (fromTimestamp > toTimestamp) throw invalid('from_timestamp: after to_timestamp');
  if (limit > READ_ROWS_MAX) throw invalid(`limit: ${limit}, at most ${READ_ROWS_MAX}`);
  return {
    fromTimestamp,
    toTimestamp,
    reversed,
    limit: limit === 0 ? READ_ROWS_MAX : limit,
    ...(pageToken.length > 0 && { pageToken }),
    ...(request.unit !== 0 && { unit: request.unit }),
    ...(ifUserData128.case && { userData128: u128Of(ifUserData128.value, 'user_data_128') }),
    ...(ifUserData64.case && { userData64: ifUserData64.value }),
    ...(ifUserData32.case && { userData32: ifUserData32.value }),
    ...(ifCode.case && { code: matchable('code', ifCode.value, 0xffff) }),
  };
}

/**
 * If the request asks for the transfers' remittance information (notes), returns the query fields
 * for that, with the smaller page size NOTED_ROWS_MAX. Otherwise returns false.
 */
function notesOf({ notes, limit }: GetAccountTransfersRequest | QueryTransfersRequest) {
  return notes && { notes, limit: Math.min(limit || NOTED_ROWS_MAX, NOTED_ROWS_MAX) };
}

function referenceOf(text: string): Uint8Array {
  if (text === '')
    throw invalid('reference: empty matches nothing; leave the field out to match any value');
  const bytes = Buffer.from(text);
  // A reader that has read no tag uses the name of field 0 in its errors.
  checkText(new ProtoReader(bytes, ['reference']), bytes.length, NOTE_CHARACTERS_MAX.reference);
  return bytes;
}

function ledgerOf({ ifLedger }: QueryAccountsRequest | QueryTransfersRequest) {
  return ifLedger.case && { ledger: matchable('ledger', ifLedger.value) };
}

function checkTimestamp(name: string, timestamp: bigint): void {
  if (timestamp > TIMESTAMP_MAX) throw invalid(`${name}: above 2^63-1`);
}

/**
 * Returns a filter value after checking that it can match: no record has 0 in the field, or more
 * than `max`. To match any value, a client omits the field.
 */
function matchable(name: string, value: number, max = 0xffff_ffff): number {
  if (value > max) throw invalid(`${name}: ${value}, at most ${max}`);
  if (value === 0)
    throw invalid(`${name}: 0 matches nothing; leave the field out to match any value`);
  return value;
}
