import { expect, it } from 'vitest';
import { Places } from './places.ts';

it('keeps its reserve from a name that is alone, for the next one', () => {
  const places = new Places<object>(16, 4);
  for (const name of ['first', 'second']) while (places.hasOneFor(name)) places.take(name, {});
  expect([places.heldBy('first'), places.heldBy('second')]).toEqual([12, 2]);
  expect(places.hasOneFor('third')).toBe(true);
});
