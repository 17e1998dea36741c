import { Client, credentials, type ServiceError } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { REQUEST_BYTES_MAX } from './limits.ts';
import { Harness } from './testing/harness.ts';

it.each([
  ['invalid_request', 'Ledger/CreateTransfers', Buffer.alloc(0)],
  ['invalid_request', 'Ledger/SubmitTransfers', Buffer.of(0x0a)],
  ['invalid_request', 'Bank/Draw', Buffer.of(0xff)],
  ['message_too_large', 'Ledger/CreateTransfers', Buffer.alloc(REQUEST_BYTES_MAX + 1)],
  ['message_too_large', 'Ledger/SubmitTransfers', Buffer.alloc(REQUEST_BYTES_MAX + 1)],
  ['unimplemented', 'Ledger/PrintMoney', Buffer.alloc(0)],
])('an error has its code %s in a trailer, for %s', async (code, method, request) => {
  const server = await new Harness().start();
  const client = new Client(server.address, credentials.createInsecure());
  onTestFinished(() => {
    client.close();
    server.stop();
  });
  const same = (bytes: Buffer) => bytes;
  const error = await new Promise<ServiceError | null>((resolve) => {
    client.makeUnaryRequest(`/evenkeel.v1.${method}`, same, same, request, resolve);
  });
  expect(error?.metadata.get('evenkeel-code')).toEqual([code]);
});
