import { expect, it } from 'vitest';
import { FairSlots } from './fair-slots.ts';

it('keeps its reserve from a name that is alone, for the next one', () => {
  const places = new FairSlots<object>(16, 4);
  for (const name of ['first', 'second']) while (places.canTake(name)) places.take(name, {});
  expect([places.heldBy('first'), places.heldBy('second')]).toEqual([12, 2]);
  expect(places.canTake('third')).toBe(true);
});
