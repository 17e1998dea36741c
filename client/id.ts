import { randomBytes, randomFillSync } from 'node:crypto';
import { inspect } from 'node:util';
import { ClientError } from './error.ts';

const RANDOM_BITS = 80n;
const RANDOM_MAX = (1n << RANDOM_BITS) - 1n;
/** Random bytes for this many ids are drawn at a time. */
const POOL_IDS = 512;
const RANDOM_BYTES = 10;

/**
 * Makes ids that ascend within a process and, to a millisecond, between processes: 48 bits of
 * milliseconds, and then 80 random bits. The ledger finds duplicates of such ids fastest.
 *
 * Within a millisecond, or while the clock is behind, the last id is counted up, so that no id is
 * given twice.
 */
export class IdSource {
  readonly #nowMs: () => number;
  readonly #pool = Buffer.alloc(POOL_IDS * RANDOM_BYTES);
  #poolAt = this.#pool.length;
  #lastMs = 0;
  #last = 0n;
  /** After so many more ids the random bits overflow. It is exact wherever it can reach 0. */
  #room = 0;

  constructor(nowMs: () => number = Date.now) {
    this.#nowMs = nowMs;
  }

  next(): bigint {
    const nowMs = this.#nowMs();
    if (nowMs > this.#lastMs) {
      this.#lastMs = nowMs;
      const random = this.#random();
      this.#last = (BigInt(nowMs) << RANDOM_BITS) | random;
      this.#room = Number(RANDOM_MAX - random) + 1;
    } else {
      // If all random bits overflow, the milliseconds go up by one. The ids still ascend.
      this.#last += 1n;
      this.#room -= 1;
      if (this.#room === 0) this.#lastMs += 1;
    }
    return this.#last;
  }

  #random(): bigint {
    if (this.#poolAt === this.#pool.length) {
      randomFillSync(this.#pool);
      this.#poolAt = 0;
    }
    const high = BigInt(this.#pool.readUInt16BE(this.#poolAt));
    const low = this.#pool.readBigUInt64BE(this.#poolAt + 2);
    this.#poolAt += RANDOM_BYTES;
    return (high << 64n) | low;
  }
}

const source = new IdSource();

/** Gives a new id for a transfer. */
export function id(): bigint {
  return source.next();
}

/** The highest value belongs to the ledger itself, and the next one to spread accounts. */
const PARTY_MAX = 2n ** 64n - 3n;
const SPREAD_PARTY = 2n ** 64n - 2n;
const LOW_MAX = 2n ** 64n - 1n;

/**
 * Gives a new id for an account.
 *
 * Accounts of one party live in one unit, where transfers between them are cheapest. A party is a
 * customer, a number from 1 to 2^64-3 in the high half of the id. Without a party the account gets
 * a random unit, while ids in order of time would put all accounts of a moment into the same one.
 */
export function accountId(party: bigint = newParty()): bigint {
  if (typeof party !== 'bigint' || party < 1n || party > PARTY_MAX) {
    throw new ClientError('invalid_argument', `party: ${party}, must be a bigint, 1 .. 2^64-3`);
  }
  return (party << 64n) | randomBytes(8).readBigUInt64BE();
}

/**
 * Gives an id for an account with the flag `spread`, which the ledger recognises by its id. Choose
 * a `number` from 0 to 2^64-1, so that all programs of a bank know its few accounts of this kind.
 */
export function spreadAccountId(number: bigint): bigint {
  if (typeof number !== 'bigint' || number < 0n || number > LOW_MAX) {
    throw new ClientError('invalid_argument', `number: ${number}, must be a bigint, 0 .. 2^64-1`);
  }
  return (SPREAD_PARTY << 64n) | number;
}

export function newParty(): bigint {
  return (randomBytes(8).readBigUInt64BE() % PARTY_MAX) + 1n;
}

/** Writes an id as the command does: below 2^64 in decimal, and otherwise in hex after 0x. */
export function formatId(id: bigint): string {
  return id < 2n ** 64n ? `${id}` : `0x${id.toString(16)}`;
}

/** Reads an id in decimal, or in hex after 0x. */
export function parseId(text: string): bigint {
  const isNumber = typeof text === 'string' && /^(\d+|0x[0-9a-f]+)$/i.test(text);
  const id = isNumber ? BigInt(text) : -1n;
  if (id >= 0n && id < 2n ** 128n) return id;
  throw new ClientError(
    'invalid_argument',
    `id: ${inspect(text)}, must be the text of a whole number below 2^128, decimal or 0x...`,
  );
}
