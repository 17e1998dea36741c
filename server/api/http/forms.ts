// Defines how the fields of the .proto files are represented in JSON, for requests, responses and
// the OpenAPI document. It is not protobuf's canonical JSON, in which a `bytes` amount would be
// base64.
import {
  type DescEnum,
  type DescEnumValue,
  type DescField,
  type DescMessage,
  ScalarType,
} from '@bufbuild/protobuf';
import { TransferFlag } from '../../../ledger/layout.ts';

/**
 * The JSON representation of a scalar field. `id`, `u128` and the 64-bit forms are strings of
 * digits, because most parsers round JSON numbers. A request may also write an `id` in hex or as a
 * UUID. `token` is opaque text.
 */
export type JsonForm = 'id' | 'u128' | 'token' | 'text' | 'bool' | IntegerForm;
export type IntegerForm = 'uint32' | 'int32' | 'uint64' | 'int64' | 'fixed64';

const FORMS: Readonly<Partial<Record<ScalarType, JsonForm>>> = {
  [ScalarType.STRING]: 'text',
  [ScalarType.BOOL]: 'bool',
  [ScalarType.UINT32]: 'uint32',
  [ScalarType.INT32]: 'int32',
  [ScalarType.UINT64]: 'uint64',
  [ScalarType.INT64]: 'int64',
  [ScalarType.FIXED64]: 'fixed64',
};

const ID = /(^|_)ids?$|^(borrower|customer|to)$/;

/** Fields omitted from the JSON API, because only the gRPC stream SubmitTransfers uses them. */
const STREAM_ONLY = [
  'CreateTransfersRequest.any_order',
  'CreateTransfersRequest.bundle',
  'CreateTransfersRequest.traceparents',
  'CreateTransfersResponse.message',
  'CreateTransfersResponse.messages',
];
/** Output-only fields. A request may contain them, but their values are dropped. */
const IGNORED = ['Transfer.pending_state', 'Transfer.expires_timestamp', 'Account.available'];
/**
 * Required fields of requests to the service Bank, besides the ledger, ids and amounts, which are
 * required by default.
 */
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
  'ImportAccountsRequest.against',
  'ImportAccountRequest.balance',
  'ImportCreditLinesRequest.against',
  ...['product', 'due_day'].map((name) => `ImportCreditLineRequest.${name}`),
  'OpenInstitutionRequest.file',
];

const FURTHER_AMOUNTS = [
  'ScheduleTerms.balloon',
  'ImportDepositRequest.accrued',
  'ImportDepositRequest.principal',
  'ImportDepositRequest.posted',
  'ImportedBlocks.amount',
  ...['limit', 'accrued'].map((name) => `ImportAccountRequest.${name}`),
  ...['arrears', 'fees'].map((name) => `ImportCreditLineRequest.${name}`),
  ...['fee', 'instalment_fee', 'final_fee'].map((name) => `PreviewScheduleRequest.${name}`),
  ...['instalment', 'balloon', 'arrears', 'arrears_interest', 'fees', 'accrued'].map(
    (name) => `ImportLoanRequest.${name}`,
  ),
];
const SCHEDULE_AMOUNTS = [
  'ScheduleTerms.principal',
  'ImportLoanRequest.principal',
  'ImportCreditLineRequest.principal',
  ...FURTHER_AMOUNTS,
];
/** Ids and amounts in requests to the service Bank that are optional. All others are required. */
const OPTIONAL = [
  'CloseAccountRequest.to',
  'OpenDepositRequest.amount',
  'CloseDepositRequest.penalty',
  'PreviewCloseDepositRequest.penalty',
  'GetStatementRequest.account_id',
  'SetOverdraftRequest.id',
  ...['id', 'account_id', 'amount', 'from_account_id', 'transfer_id'].map(
    (name) => `CreditAsOfRequest.${name}`,
  ),
  'OpenLoanRequest.limit',
  'PreviewChangeRequest.amount',
  'WaiveRequest.amount',
  'RefundFeeRequest.amount',
  'UndoOrderRequest.order_id',
  ...FURTHER_AMOUNTS,
];

const { voidPendingTransfer, blockingDebit, blockingCredit, closingDebit, closingCredit } =
  TransferFlag;
/** Flags of transfers that need no amount: voids, account blocks (freezes) and closings. */
const WITHOUT_AMOUNT =
  voidPendingTransfer | blockingDebit | blockingCredit | closingDebit | closingCredit;
const BALANCING = TransferFlag.balancingDebit | TransferFlag.balancingCredit;

/** The statuses for which a JSON result has `ok: true`. */
export const SUCCESSES: readonly string[] = ['ok', 'created', 'exists'];

/**
 * Returns the JSON representation of a scalar field, or of its elements. Throws for a message or
 * enum field.
 */
export function formOf(field: DescField): JsonForm {
  if (field.scalar === ScalarType.BYTES) {
    if (/(token|cursor)$/.test(field.name)) return 'token';
    return ID.test(field.name) ? 'id' : 'u128';
  }
  const form = field.scalar && FORMS[field.scalar];
  if (form === undefined) throw new Error(`${nameOf(field)} has no form in JSON`);
  return form;
}

/**
 * Returns the JSON form of an id or amount that the service Bank declares as a protobuf string, or
 * null for other fields. In JSON such fields are written like the ids and amounts of the service
 * Ledger.
 */
export function numberFormOf(field: DescField): 'id' | 'u128' | null {
  if (SCHEDULE_AMOUNTS.includes(nameOf(field))) return 'u128';
  if (field.scalar !== ScalarType.STRING || !field.parent.name.endsWith('Request')) return null;
  if (ID.test(field.name)) return 'id';
  return ['amount', 'limit', 'penalty'].includes(field.name) ? 'u128' : null;
}

/**
 * Returns the enum for a `flags` field, which a request may write as a list of that enum's names.
 * Undefined for other fields.
 */
export function flagsOf({ name, parent }: DescField): DescEnum | undefined {
  return name === 'flags'
    ? parent.file.enums.find((one) => one.name === `${parent.name}Flag`)
    : undefined;
}

/**
 * Whether a request may write the field as a UUID or in hex: ids, and `user_data_128`, which often
 * contains a payment reference such as the UETR.
 */
export function mayBeUuid(field: DescField): boolean {
  return (numberFormOf(field) ?? formOf(field)) === 'id' || field.name === 'user_data_128';
}

/** Returns the fields that a request to the service Bank must have. */
export function requiredOf(message: DescMessage): DescField[] {
  return message.fields.filter(
    (field) =>
      REQUIRED.includes(nameOf(field)) ||
      (field.fieldKind === 'scalar' &&
        !OPTIONAL.includes(nameOf(field)) &&
        (numberFormOf(field) !== null || (isOfBank(message) && field.name === 'ledger'))),
  );
}

/**
 * Whether a JSON transfer with these flags must state its amount. Protobuf can't distinguish 0 from
 * a missing amount, but JSON can, and omitting it is usually a mistake.
 */
export function needsAmount(flags: number): boolean {
  return (flags & WITHOUT_AMOUNT) === 0 || (flags & BALANCING) !== 0;
}

export function isOfBank({ file }: DescMessage): boolean {
  return file.name.endsWith('/bank');
}

export function formFields({ fields }: DescMessage): DescField[] {
  return fields.filter((field) => !STREAM_ONLY.includes(nameOf(field)));
}

export function isIgnored(field: DescField): boolean {
  return IGNORED.includes(nameOf(field));
}

/** Returns the `status` field if the message is the result of an operation, or else undefined. */
export function statusOf({ fields }: DescMessage): DescField | undefined {
  return fields.find(
    (field) =>
      field.name === 'status' && field.enum?.values.some((one) => enumName(one) === 'exists'),
  );
}

/**
 * Returns an enum value's name in JSON: lower case and without its prefix, such as
 * `exceeds_credits`.
 */
export function enumName({ localName }: DescEnumValue): string {
  return localName.toLowerCase();
}

/** Memoizes `make` per message type, so that its work is not repeated for every row. */
export function perMessage<T>(make: (message: DescMessage) => T): (message: DescMessage) => T {
  const made = new Map<DescMessage, T>();
  return (message) => made.get(message) ?? made.set(message, make(message)).get(message)!;
}

function nameOf({ parent, name }: DescField): string {
  return `${parent.name}.${name}`;
}
