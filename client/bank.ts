import {
  create,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf';
import { Bank, type BankStatus, BankStatusSchema } from '../proto/evenkeel/v1/bank_pb.ts';
import { NoteSchema } from '../proto/evenkeel/v1/ledger_pb.ts';
import type { BankCalls } from './bank-types.ts';
import type { ClientCalls } from './calls.ts';
import { failArg } from './encode.ts';
import { ClientError } from './error.ts';
import { checkedField } from './messages.ts';
import { type Note, noteProblem } from './note.ts';
import { type CallOptions, checkedObject } from './options.ts';

const READ = /^(Get|List|Preview|Resolve)/;
/**
 * Bank methods whose duration grows with the number of loans and deposits. They get a long timeout,
 * because a retry may start from scratch.
 */
const LONG =
  /^(CloseDay|CloseYear|GetLoanBook|GetReport|Import\w+s|ListPositions|OpenInstitution|WorkDays)$/;
const LONG_MS_MAX = 3_600_000;

/** Builds `client.bank`, with one function for each method of the Bank service. */
export function bankCalls(calls: ClientCalls): BankCalls {
  const callOf =
    ({ name, input, output }: DescMethod) =>
    (request: object, options: CallOptions = {}) => {
      const encode = () => Buffer.from(toBinary(input, create(input, fieldsOf(input, request))));
      const decode = (response: Buffer) => toResponse(fromBinary(output, response));
      const hasNoTimeout = options?.timeoutMs === undefined;
      const time = LONG.test(name) && { workMs: LONG_MS_MAX, mayOverrun: hasNoTimeout };
      const writes = !READ.test(name) && !isDryRun(request);
      const call = { method: `Bank/${name}`, encode, decode, writes, ...time };
      return calls.send(call, options);
    };
  return Object.fromEntries(Bank.methods.map((one) => [one.localName, callOf(one)])) as never;
}

/**
 * Whether a request, not yet validated, is a dry run. For `importLoans` the first loan decides, because
 * the server refuses one whose loans disagree on `dryRun`.
 */
function isDryRun(request?: { dryRun?: unknown; loans?: { dryRun?: unknown }[] }): boolean {
  return request?.dryRun === true || request?.loans?.[0]?.dryRun === true;
}

/**
 * Validates and converts the caller's fields for a protobuf message. Unknown fields are refused,
 * because ignoring a misspelt `dryRun` would book for real.
 */
function fieldsOf(schema: DescMessage, given: unknown, path = ''): Record<string, unknown> {
  const entries = Object.entries(checkedObject(path || 'request', given as object));
  const fields = entries.map(([name, value]) => {
    const [field, at] = [schema.fields.find((one) => one.localName === name), `${path}.${name}`];
    const named = path === '' ? name : at;
    if (field === undefined)
      throw new ClientError('invalid_argument', `${named}: not a field of ${schema.name}`);
    if (value === undefined) return [name, value];
    if (field.fieldKind !== 'list') return [name, fieldOf(field, value, named)];
    if (!Array.isArray(value)) failArg(named, undefined, value, 'a list');
    return [name, value.map((item, i) => fieldOf(field, item, `${named}[${i}]`))];
  });
  return Object.fromEntries(fields);
}

function fieldOf(field: DescField, value: unknown, name: string): unknown {
  if (field.message === NoteSchema) {
    const problem = noteProblem(value as Note);
    if (problem === null) return value;
    const part = problem.field && `.${problem.field}`;
    throw new ClientError('invalid_argument', `${name}${part}: ${problem.text}`);
  }
  if (field.message !== undefined) return fieldsOf(field.message, value, name);
  if (field.scalar === ScalarType.BOOL && typeof value !== 'boolean')
    failArg(name, undefined, value, 'true or false');
  const isDigits = field.scalar === ScalarType.STRING && typeof value === 'bigint';
  return checkedField(field, isDigits ? `${value}` : value, name);
}

/**
 * Converts a decoded response for the caller: each status becomes its name and an `ok` flag, and
 * the codec's `$` properties are removed.
 */
function toResponse(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toResponse);
  if (typeof value !== 'object' || value === null) return value;
  const data = Object.entries(value).filter(([name]) => !name.startsWith('$'));
  const fields = Object.fromEntries(data.map(([name, field]) => [name, toResponse(field)]));
  if (typeof fields.status !== 'number') return fields;
  const status =
    BankStatusSchema.value[fields.status as BankStatus]?.localName.toLowerCase() ?? 'refused';
  return { ...fields, status, ok: ['ok', 'created', 'exists'].includes(status) };
}
