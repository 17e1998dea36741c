// The bank may import only the client.
export * from '../proto/bank/codes.ts';
export * from '../proto/bank/ids.ts';
export * from '../proto/bank/transfers.ts';
