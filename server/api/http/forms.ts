// How the fields of the .proto files look in JSON. Requests, responses and the OpenAPI document all
// follow this file. It is not protobuf's own JSON, in which the amount "1250" is base64.
import {
  type DescEnum,
  type DescEnumValue,
  type DescField,
  type DescMessage,
  ScalarType,
} from '@bufbuild/protobuf';
import { TransferFlag } from '../../../ledger/layout.ts';

/**
 * `id`, `u128` and the 64-bit forms are strings of digits, because most readers round a JSON number.
 * A request may also have an `id` in hex, as commands print large ones, or as a UUID. `token` is opaque text.
 */
export type Form = 'id' | 'u128' | 'token' | 'text' | 'bool' | Integer;
export type Integer = 'uint32' | 'int32' | 'uint64' | 'int64' | 'fixed64';

const FORMS: Readonly<Partial<Record<ScalarType, Form>>> = {
  [ScalarType.STRING]: 'text',
  [ScalarType.BOOL]: 'bool',
  [ScalarType.UINT32]: 'uint32',
  [ScalarType.INT32]: 'int32',
  [ScalarType.UINT64]: 'uint64',
  [ScalarType.INT64]: 'int64',
  [ScalarType.FIXED64]: 'fixed64',
};

const ID = /(^|_)ids?$|^(borrower|customer|to)$/;

/** Only SubmitTransfers uses these fields, and HTTP has no streams. */
const STREAM_ONLY = [
  'CreateTransfersRequest.any_order',
  'CreateTransfersRequest.bundle',
  'CreateTransfersRequest.traceparents',
  'CreateTransfersResponse.message',
  'CreateTransfersResponse.messages',
];
/** Only the ledger sets these, and a request's values are dropped. */
const IGNORED = ['Transfer.pending_state', 'Transfer.expires_timestamp', 'Account.available'];
/** The bank needs these beside the ledger, ids and amounts. */
const REQUIRED = [
  'OpenLoanRequest.product',
  'CorrectRequest.kind',
  'CorrectRequest.day',
  'CloseDayRequest.day',
  'GetReportRequest.kind',
  'ClaimNameRequest.name',
  'OpenDepositRequest.deposit',
  'OpenDepositRequest.product',
  'GetDepositRequest.deposit',
  'CloseDepositRequest.deposit',
  'PreviewCloseDepositRequest.deposit',
  'CloseYearRequest.year',
  'CloseYearRequest.into',
  'WaiveRequest.debt',
  'ImportLoanRequest.product',
  'ImportLoanRequest.against',
  'ImportLoanRequest.next_due_day',
  'ImportDepositsRequest.against',
  ...['deposit', 'product', 'start_day'].map((name) => `ImportDepositRequest.${name}`),
  'OpenInstitutionRequest.file',
];

const FURTHER_AMOUNTS = [
  'ScheduleTerms.balloon',
  'ImportDepositRequest.accrued',
  'ImportDepositRequest.principal',
  ...['fee', 'instalment_fee', 'final_fee'].map((name) => `PreviewScheduleRequest.${name}`),
  ...['instalment', 'balloon', 'arrears', 'arrears_interest', 'fees'].map(
    (name) => `ImportLoanRequest.${name}`,
  ),
];
const SCHEDULE_AMOUNTS = [
  'ScheduleTerms.principal',
  'ImportLoanRequest.principal',
  ...FURTHER_AMOUNTS,
];
/** Only some requests have these amounts and ids. */
const OPTIONAL = [
  'CloseAccountRequest.to',
  'OpenDepositRequest.amount',
  'CloseDepositRequest.penalty',
  'PreviewCloseDepositRequest.penalty',
  'GetStatementRequest.account_id',
  'SetOverdraftRequest.id',
  'OpenLoanRequest.limit',
  'PreviewChangeRequest.amount',
  'WaiveRequest.amount',
  'RefundFeeRequest.amount',
  'UndoOrderRequest.order_id',
  ...FURTHER_AMOUNTS,
];

/** A void, a block and a transfer that only closes an account need no amount. */
const { voidPendingTransfer, blockingDebit, blockingCredit, closingDebit, closingCredit } =
  TransferFlag;
const WITHOUT_AMOUNT =
  voidPendingTransfer | blockingDebit | blockingCredit | closingDebit | closingCredit;
const BALANCING = TransferFlag.balancingDebit | TransferFlag.balancingCredit;

/** The statuses that a result's `ok` stands for. */
export const SUCCESSES: readonly string[] = ['ok', 'created', 'exists'];

/** Gives the form of a field's value, or of each of its values. It must be no message or enum. */
export function formOf(field: DescField): Form {
  if (field.scalar === ScalarType.BYTES) {
    if (/(token|cursor)$/.test(field.name)) return 'token';
    return ID.test(field.name) ? 'id' : 'u128';
  }
  const form = field.scalar && FORMS[field.scalar];
  if (form === undefined) throw new Error(`${nameOf(field)} has no form in JSON`);
  return form;
}

/** The service Bank has its ids and amounts as text. Requests write them as those of Ledger. */
export function numberFormOf(field: DescField): 'id' | 'u128' | null {
  if (SCHEDULE_AMOUNTS.includes(nameOf(field))) return 'u128';
  if (field.scalar !== ScalarType.STRING || !field.parent.name.endsWith('Request')) return null;
  if (ID.test(field.name)) return 'id';
  return ['amount', 'limit', 'penalty'].includes(field.name) ? 'u128' : null;
}

/** A request may give this field as a list of the names of these values. */
export function flagsOf({ name, parent }: DescField): DescEnum | undefined {
  return name === 'flags'
    ? parent.file.enums.find((one) => one.name === `${parent.name}Flag`)
    : undefined;
}

/** Payments have references that are UUIDs, such as the UETR, and user data is the place for them. */
export function mayBeUuid(field: DescField): boolean {
  return (numberFormOf(field) ?? formOf(field)) === 'id' || field.name === 'user_data_128';
}

/** Lists the fields without which the bank would refuse a request. */
export function requiredOf(message: DescMessage): DescField[] {
  return message.fields.filter(
    (field) =>
      REQUIRED.includes(nameOf(field)) ||
      (field.fieldKind === 'scalar' &&
        !OPTIONAL.includes(nameOf(field)) &&
        (numberFormOf(field) !== null || (isOfBank(message) && field.name === 'ledger'))),
  );
}

/** Protobuf can't tell an amount of 0 from none, but JSON can, and none is most often a mistake. */
export function needsAmount(flags: number): boolean {
  return (flags & WITHOUT_AMOUNT) === 0 || (flags & BALANCING) !== 0;
}

export function isOfBank({ file }: DescMessage): boolean {
  return file.name.endsWith('/bank');
}

export function fieldsOf({ fields }: DescMessage): DescField[] {
  return fields.filter((field) => !STREAM_ONLY.includes(nameOf(field)));
}

export function isIgnored(field: DescField): boolean {
  return IGNORED.includes(nameOf(field));
}

/** Gives the field `status` of a message that is a result, which may be a refusal. */
export function statusOf({ fields }: DescMessage): DescField | undefined {
  return fields.find(
    (field) =>
      field.name === 'status' && field.enum?.values.some((one) => wordOf(one) === 'exists'),
  );
}

/** An enum's value is written in lower case and without its prefix, such as `exceeds_credits`. */
export function wordOf({ localName }: DescEnumValue): string {
  return localName.toLowerCase();
}

/** Keeps what `make` gives for each message, so that the work is not repeated for every row. */
export function perMessage<T>(make: (message: DescMessage) => T): (message: DescMessage) => T {
  const made = new Map<DescMessage, T>();
  return (message) => made.get(message) ?? made.set(message, make(message)).get(message)!;
}

function nameOf({ parent, name }: DescField): string {
  return `${parent.name}.${name}`;
}
