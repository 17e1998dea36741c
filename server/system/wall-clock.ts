// The time by which a server stamps and judges its books. Certificates and tokens go by the machine's.

let aheadMs = 0;

export function wallMs(): number {
  return Date.now() + aheadMs;
}

/** Only a server with `movableClock` may call this. The clock runs on from there. */
export function advanceWallClock(byMs: number): void {
  aheadMs += byMs;
}
