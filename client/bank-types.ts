// The published types must not lead to those of Node, which a program may lack.
import type { MessageShape } from '@bufbuild/protobuf';
import type { Bank, BankStatus, CorrectionKind, ReportKind } from '../proto/evenkeel/v1/bank_pb.ts';
import type { Note } from './note.ts';
import type { CallOptions } from './options.ts';

/** The calls of the service Bank by their names, such as `draw` and `getLoan`. */
export type BankCalls = {
  readonly [Name in keyof Methods]: (
    request: BankRequest<Name>,
    options?: CallOptions,
  ) => Promise<BankResponse<Name>>;
};

/**
 * A call's request has the fields of bank.proto in camel case. Ids and amounts are bigints or strings
 * of digits, and a `kind` is a word such as `draw` or `balance_sheet`.
 */
export type BankRequest<Name extends keyof Methods> = Given<MessageShape<Methods[Name]['input']>>;

/**
 * A call's response has the fields of bank.proto in camel case. Ids and amounts are strings of digits.
 * `status` is `ok`, `created`, `exists`, or a refusal such as `over_limit`. One of a later release is `refused`.
 */
export type BankResponse<Name extends keyof Methods> = Told<
  MessageShape<Methods[Name]['output']>
> & {
  /** False for a refusal. `message` then says what to do, and the other fields are empty. */
  readonly ok: boolean;
};

type Methods = typeof Bank.method;
type Word<Enum> = Exclude<Lowercase<keyof Enum & string>, 'unspecified'>;
type OfCodec = '$typeName' | '$unknown';
/** A request that has one of these fields is refused without it. */
type Needed<Message> =
  Message extends MessageShape<Methods['setOverdraft']['input']>
    ? 'ledger' | 'customer' | 'limit'
    : 'ledger' | 'id' | 'borrower' | 'customer';

type Given<Message> = {
  readonly [Name in keyof Message as Name & Needed<Message>]: GivenValue<Message[Name]>;
} & {
  readonly [Name in keyof Message as Exclude<Name, OfCodec | Needed<Message>>]?:
    | (Name extends 'note' ? Note : GivenValue<NonNullable<Message[Name]>>)
    | undefined;
};

type GivenValue<Value> = [Value] extends [number]
  ? GivenNumber<Value>
  : Value extends string
    ? string | bigint
    : Value extends readonly (infer Item)[]
      ? readonly GivenValue<Item>[]
      : Value extends object
        ? Given<Value>
        : Value;

/** The generated types tell enums apart by their numbers alone. */
type GivenNumber<Value> = number extends Value
  ? number
  : Word<ReportKind extends Value ? typeof ReportKind : typeof CorrectionKind>;

type Told<Value> = Value extends readonly (infer Item)[]
  ? readonly Told<Item>[]
  : Value extends object
    ? {
        readonly [Name in keyof Value as Exclude<Name, OfCodec>]: Name extends 'status'
          ? Word<typeof BankStatus>
          : Told<Value[Name]>;
      }
    : Value;
