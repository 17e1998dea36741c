// Re-exports the bank's codes and id formats, because bank/ may import only from client/.
export * from '../proto/bank/codes.ts';
export * from '../proto/bank/ids.ts';
export * from '../proto/bank/transfers.ts';
