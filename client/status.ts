import {
  AccountStatus as Account,
  TransferStatus as Transfer,
} from '../proto/evenkeel/v1/ledger_pb.ts';

/** A status of a newer release has no name here. Take it as a refusal. */
type Unknown = `status_${number}`;
type NameOf<Statuses> = Exclude<Lowercase<keyof Statuses & string>, 'unspecified'> | Unknown;

/** A name such as `created` or `exists`. The manual's API reference describes each status. */
export type AccountStatus = NameOf<typeof Account>;
export type TransferStatus = NameOf<typeof Transfer>;

const accountNames = namesOf(Account);
const transferNames = namesOf(Transfer);

/** `number` is unsigned. */
export function accountStatus(number: number): AccountStatus {
  return accountNames.get(number) ?? `status_${number}`;
}

export function transferStatus(number: number): TransferStatus {
  return transferNames.get(number) ?? `status_${number}`;
}

function namesOf<Statuses extends object>(statuses: Statuses): Map<number, NameOf<Statuses>> {
  const named = Object.entries(statuses).filter(([, number]) => number !== 0);
  return new Map(
    named.map(([name, number]) => [number >>> 0, name.toLowerCase() as NameOf<Statuses>]),
  );
}
