// The public types of `client.bank`. They must not depend on `@types/node`, which a user's program
// may not have.
import type { MessageShape } from '@bufbuild/protobuf';
import type { Bank, BankStatus, CorrectionKind, ReportKind } from '../proto/evenkeel/v1/bank_pb.ts';
import type { Note } from './note.ts';
import type { CallOptions } from './options.ts';

/** The methods of the Bank service, such as `draw` and `getLoan`. */
export type BankCalls = {
  readonly [Name in keyof Methods]: (
    request: BankRequest<Name>,
    options?: CallOptions,
  ) => Promise<BankResponse<Name>>;
};

/**
 * The request of a Bank method: the fields of bank.proto in camel case. Ids and amounts are bigints
 * or decimal strings, and a `kind` is a name such as `draw` or `balance_sheet`.
 */
export type BankRequest<Name extends keyof Methods> = Input<MessageShape<Methods[Name]['input']>>;

/**
 * The response of a Bank method: the fields of bank.proto in camel case. Ids and amounts are
 * decimal strings. `status` is `ok`, `created`, `exists`, or a refusal such as `over_limit`. A
 * status that only a later release knows is reported as `refused`.
 */
export type BankResponse<Name extends keyof Methods> = Output<
  MessageShape<Methods[Name]['output']>
> & {
  /**
   * False if the bank refused the request. `message` then says what to do, and the other fields are
   * empty.
   */
  readonly ok: boolean;
};

type Methods = typeof Bank.method;
type Word<Enum> = Exclude<Lowercase<keyof Enum & string>, 'unspecified'>;
type CodecKey = '$typeName' | '$unknown';
/** The field names that are mandatory in a request message that has them. */
type Needed<Message> =
  Message extends MessageShape<Methods['setOverdraft']['input']>
    ? 'ledger' | 'customer' | 'limit'
    : Message extends MessageShape<Methods['creditAsOf']['input']>
      ? 'ledger'
      : 'ledger' | 'id' | 'borrower' | 'customer';

type Input<Message> = {
  readonly [Name in keyof Message as Name & Needed<Message>]: InputValue<Message[Name]>;
} & {
  readonly [Name in keyof Message as Exclude<Name, CodecKey | Needed<Message>>]?:
    | (Name extends 'note' ? Note : InputValue<NonNullable<Message[Name]>>)
    | undefined;
};

type InputValue<Value> = [Value] extends [number]
  ? InputNumber<Value>
  : Value extends string
    ? string | bigint
    : Value extends readonly (infer Item)[]
      ? readonly InputValue<Item>[]
      : Value extends object
        ? Input<Value>
        : Value;

/**
 * The input type of a numeric field: `number`, or an enum's lower-case names. The generated enum
 * types differ only in their numbers, so the enum is identified by those.
 */
type InputNumber<Value> = number extends Value
  ? number
  : Word<ReportKind extends Value ? typeof ReportKind : typeof CorrectionKind>;

type Output<Value> = Value extends readonly (infer Item)[]
  ? readonly Output<Item>[]
  : Value extends object
    ? {
        readonly [Name in keyof Value as Exclude<Name, CodecKey>]: Name extends 'status'
          ? Word<typeof BankStatus>
          : Output<Value[Name]>;
      }
    : Value;
