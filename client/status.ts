import {
  AccountStatus as Account,
  TransferStatus as Transfer,
} from '../proto/evenkeel/v1/ledger_pb.ts';

/** A status that only a newer release knows, by its number. Treat it as a refusal. */
type UnknownStatus = `status_${number}`;
type NameOf<Statuses> = Exclude<Lowercase<keyof Statuses & string>, 'unspecified'> | UnknownStatus;

/**
 * The outcome of creating an account, such as `created` or `exists`. The manual's API reference
 * describes each status.
 */
export type AccountStatus = NameOf<typeof Account>;
/**
 * The outcome of a transfer, such as `created`, `exists` or `exceeds_credits`. The manual's API
 * reference describes each status.
 */
export type TransferStatus = NameOf<typeof Transfer>;

const accountNames = namesOf(Account);
const transferNames = namesOf(Transfer);

/** Returns the name of an account status. `number` is its wire value as an unsigned integer. */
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
