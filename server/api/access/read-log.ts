// Logs which accounts and customers a caller with a logged grant reads.
import { type DescMessage, type DescMethod, fromBinary } from '@bufbuild/protobuf';
import { type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { AccountSchema, Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { listedDetails } from '../access-log/subjects.ts';
import type { Caller } from './caller.ts';
import { inGroups } from './paired-lines.ts';

/** Reads for which only the requested account is logged, and not its counterparties. */
const STATEMENTS: readonly DescMethod[] = [
  Ledger.method.getAccountTransfers,
  Ledger.method.getStatements,
  Ledger.method.getAccountBalance,
  Bank.method.getStatement,
];

/**
 * Logs the accounts and customers that a read names or returns. Call it before the response is sent.
 * Rejects with `access_log_failed` if the caller's grant requires the log, and it can't be written.
 */
export function logRead(
  caller: Caller,
  method: DescMethod,
  request: Buffer,
  response: Buffer,
): Promise<void> {
  const found = { accounts: new Set<bigint>(), customers: new Set<bigint>() };
  const decode = (schema: DescMessage, bytes: Buffer) => reflect(schema, fromBinary(schema, bytes));
  collect(decode(method.input, request), found, true);
  collect(decode(method.output, response), found, !STATEMENTS.includes(method));
  const details = [
    ...listedDetails('accounts', found.accounts),
    ...listedDetails('customers', found.customers),
  ];
  return inGroups(details, (detail) => caller.writeActivity(detail, 'read'));
}

/** Adds every account id and customer number in a message to `found`, and if `isDeep` those in its parts. */
function collect(
  message: ReflectMessage,
  found: Readonly<Record<'accounts' | 'customers', Set<bigint>>>,
  isDeep: boolean,
): void {
  for (const field of message.fields.filter((one) => message.isSet(one))) {
    const isAccount =
      /(^|_)account_ids?$/.test(field.name) ||
      (message.desc === AccountSchema && field.name === 'id');
    if (field.message !== undefined && !isDeep) continue;
    const isCustomer = field.name === 'customer' || field.name === 'borrower';
    const values = field.fieldKind === 'list' ? [...message.get(field)] : [message.get(field)];
    for (const value of values) {
      if (field.message !== undefined) collect(value as ReflectMessage, found, true);
      else if (isAccount || isCustomer)
        for (const id of idsOf(value as Uint8Array | string))
          found[isAccount ? 'accounts' : 'customers'].add(id);
    }
  }
}

/**
 * Decodes an id, which the service Ledger sends as big-endian bytes, and the service Bank as digits.
 * Returns none for other text, by which nothing can have been read.
 */
function idsOf(value: Uint8Array | string): bigint[] {
  if (typeof value !== 'string') return [BigInt(`0x0${Buffer.from(value).toString('hex')}`)];
  return /^0*\d{1,39}$/.test(value) ? [BigInt(value)] : [];
}
