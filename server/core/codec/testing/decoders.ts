import type { DescFile } from '@bufbuild/protobuf';
import { file_evenkeel_v1_audit } from '../../../../proto/evenkeel/v1/audit_pb.ts';
import { file_evenkeel_v1_cluster } from '../../../../proto/evenkeel/v1/cluster_pb.ts';
import { file_evenkeel_v1_ledger } from '../../../../proto/evenkeel/v1/ledger_pb.ts';
import { decodeRequest } from '../messages.ts';
import * as readRequests from '../read-requests.ts';
import * as requests from '../requests.ts';
import type { RequestDecoder } from './fuzz.ts';

/** These requests have a decoder of their own. */
const MESSAGES: Readonly<Record<string, readonly string[]>> = {
  decodeCreateTransfers: ['CreateTransfersRequest'],
  decodeCreateAccounts: ['CreateAccountsRequest'],
  decodeLookup: ['LookupAccountsRequest'],
  decodeTransferLookup: ['LookupTransfersRequest'],
  decodeAccountTransfers: ['GetAccountTransfersRequest'],
  decodeStatements: ['GetStatementsRequest'],
  decodeAccountBalance: ['GetAccountBalanceRequest'],
  decodeQueryAccounts: ['QueryAccountsRequest'],
  decodeQueryTransfers: ['QueryTransfersRequest'],
  decodeWatch: ['WatchEventsRequest'],
};

const own = Object.entries({ ...requests, ...readRequests }).map(([name, decode]) => ({
  name,
  decode,
  messages: MESSAGES[name] ?? [],
}));

const requestsOf = ({ messages }: DescFile) =>
  messages.filter(({ name }) => name.endsWith('Request'));

const others = [file_evenkeel_v1_ledger, file_evenkeel_v1_cluster, file_evenkeel_v1_audit]
  .flatMap(requestsOf)
  .filter(({ name }) => !own.some(({ messages }) => messages.includes(name)))
  .map((schema) => ({
    name: `decodeRequest of ${schema.name}`,
    decode: (bytes: Uint8Array) => decodeRequest(schema, bytes),
    messages: [schema.name],
  }));

export const DECODERS: RequestDecoder[] = [...own, ...others];
