/**
 * The protobuf tags (field number << 3 | wire type) of `Transfer`, as constants for the
 * hand-written codecs.
 */

export const TransferTag = {
  id: 0x0a,
  debitAccountId: 0x12,
  creditAccountId: 0x1a,
  amount: 0x22,
  pendingId: 0x2a,
  userData128: 0x32,
  userData64: 0x39,
  userData32: 0x40,
  timeout: 0x48,
  ledger: 0x50,
  code: 0x58,
  flags: 0x60,
  timestamp: 0x69,
  pendingState: 0x70,
  expiresTimestamp: 0x79,
  note: 0x82,
} as const;

export const AccountTag = {
  id: 0x0a,
  debitsPending: 0x12,
  debitsPosted: 0x1a,
  creditsPending: 0x22,
  creditsPosted: 0x2a,
  userData128: 0x32,
  userData64: 0x39,
  userData32: 0x40,
  ledger: 0x48,
  code: 0x50,
  flags: 0x58,
  timestamp: 0x61,
  available: 0x6a,
} as const;
