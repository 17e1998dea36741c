import { hash } from 'node:crypto';
import { chain, type EvenkeelClient, isChainDone, type NewTransfer } from '../../client/index.ts';
import { DAY_MS, type Day } from './dates.ts';
import { refused } from './error.ts';

/**
 * The id has 48 bits of the day's milliseconds, so that it sorts among the ids of its time, and then
 * 80 bits of a hash. Books that exist rest on this form, so it must never change.
 */
export function derivedId(day: Day, name: string, attempt: number): bigint {
  const hashed = BigInt(`0x${hash('sha256', `${name}/${day}/${attempt}`).slice(0, 20)}`);
  return (BigInt(day * DAY_MS) << 80n) | hashed;
}

export function isDerivedFrom(id: bigint, day: Day): boolean {
  return id >> 80n === BigInt(day * DAY_MS);
}

/** Says who has booked a thing: this call, or another one with the same or with other content. */
export type Booked = 'created' | 'exists' | 'differs';

/**
 * Books a chain that may be booked once only, whoever tries and however often. Its first id follows
 * from `day` and `name`; the others must be new ones. A refusal for a passing reason burns an id for
 * everybody, so all go on to the same next one.
 */
export async function bookOnce(
  client: EvenkeelClient,
  { day, name }: { readonly day: Day; readonly name: string },
  first: Omit<NewTransfer, 'id'>,
  others: readonly NewTransfer[] = [],
): Promise<Booked> {
  // Each refusal burns one id and ends its call, so there is always a next one that is free.
  for (let attempt = 0; ; attempt += 1) {
    const head = { ...first, id: derivedId(day, name, attempt) };
    const results =
      others.length === 0
        ? [await client.transfer(head)]
        : await client.createTransfers(chain([head, ...others]));
    const { status } = results[0]!;
    if (isChainDone(results)) return status === 'created' ? 'created' : 'exists';
    if (status.startsWith('exists_with_different_')) return 'differs';
    if (status !== 'id_already_failed') throw refused(name, results);
  }
}
