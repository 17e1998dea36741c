/** A range of consecutive hash slots, including both ends. */
export interface SlotRange {
  readonly first: number;
  last: number;
}

/**
 * Groups the hash slots into ranges, by unit. `owners` has each slot's unit. It makes a single
 * pass, because one for each of hundreds of units would stall the server.
 */
export function slotRanges(owners: Uint16Array): Map<number, SlotRange[]> {
  const ranges = new Map<number, SlotRange[]>();
  let open: SlotRange | null = null;
  owners.forEach((owner, slot) => {
    if (open !== null && owners[slot - 1] === owner) {
      open.last = slot;
      return;
    }
    open = { first: slot, last: slot };
    const others = ranges.get(owner);
    if (others === undefined) ranges.set(owner, [open]);
    else others.push(open);
  });
  return ranges;
}
