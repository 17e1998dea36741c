import { expect, it } from 'vitest';
import { drawParty } from '../client/party.ts';
import { slotOf } from '../ledger/slot.ts';

const UNITS = Array.from({ length: 16 }, (_, i) => ({
  id: i + 1,
  slots: [{ first: i * 64, last: i * 64 + 63 }],
}));

it('a drawn party lives in the unit, as the ledger sees it', () => {
  for (let i = 0; i < 160; i += 1) {
    const unit = 1 + (i % 16);
    const party = drawParty(UNITS, unit);
    const words = Uint32Array.of(7, 0, Number(party & 0xffff_ffffn), Number(party >> 32n));
    expect(1 + Math.floor(slotOf(words, 0) / 64)).toBe(unit);
  }
});

it.each([0, 17, 1.5, Number.NaN])('there is no party in unit %s', (unit) => {
  expect(() => drawParty(UNITS, unit)).toThrow(/invalid_argument.*must be 1 \.\. 16/);
});

it('there is no party while the server knows no slots', () => {
  expect(() => drawParty([{ id: 1, slots: [] }], 1)).toThrow('unavailable');
});
