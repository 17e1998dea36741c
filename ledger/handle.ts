declare const kind: unique symbol;

/** A branded number, so that the compiler rejects one kind of index where another is expected. */
type NumberOf<Kind extends string> = number & { readonly [kind]: Kind };

/** Index of an account in its unit: accounts are numbered from 0 in order of creation. */
export type AccountHandle = NumberOf<'account'>;

/**
 * Index of an in-flight cross-unit transfer in the memory pool that holds them between prepare and
 * commit.
 */
export type OpenSlot = NumberOf<'open crossing'>;

export const NO_ACCOUNT = -1 as AccountHandle;
