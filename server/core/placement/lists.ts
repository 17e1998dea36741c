import type { ServerId } from '../../../consensus/types.ts';

export function isSameOrder(some: readonly ServerId[], others: readonly ServerId[]): boolean {
  return some.length === others.length && some.every((id, i) => id === others[i]);
}

export function isSameSet(some: readonly ServerId[], others: readonly ServerId[]): boolean {
  return some.length === others.length && some.every((id) => others.includes(id));
}

export function without(some: readonly ServerId[], others: readonly ServerId[]): ServerId[] {
  return some.filter((id) => !others.includes(id));
}

/** Returns the list with `coming` in the position of `going`. */
export function swapped(list: readonly ServerId[], going: ServerId, coming: ServerId): ServerId[] {
  return list.map((id) => (id === going ? coming : id));
}

export function withFirst(list: readonly ServerId[], first: ServerId): ServerId[] {
  return [first, ...without(list, [first])];
}
