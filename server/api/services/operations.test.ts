import { service as healthService } from 'grpc-health-check';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { until } from '../../../proto/testing/clock.ts';
import { Harness } from './testing/harness.ts';

let server: Harness;
beforeEach(async () => {
  server = await new Harness().start();
});
afterEach(() => server.stop());

function health(service: string): Promise<string> {
  const { path, requestSerialize, responseDeserialize } = healthService.Check as {
    path: string;
    requestSerialize: (value: { service: string }) => Buffer;
    responseDeserialize: (bytes: Buffer) => { status: string };
  };
  return new Promise((resolve, reject) => {
    server.client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      { service },
      (error, response) => (error ? reject(error) : resolve(response!.status)),
    );
  });
}

it('health follows what the server says of itself', async () => {
  expect(await health('')).toBe('NOT_SERVING');
  expect(await health('evenkeel.v1.Ledger')).toBe('NOT_SERVING');
  expect(await health('evenkeel.v1.Cluster')).toBe('SERVING');
  expect(await health('evenkeel.v1.Audit')).toBe('NOT_SERVING');
  server.services.setServing(true);
  expect(await health('')).toBe('SERVING');
  expect(await health('evenkeel.v1.Ledger')).toBe('SERVING');
  expect(await health('evenkeel.v1.Bank')).toBe('SERVING');
  server.services.setServing(false);
  expect(await health('evenkeel.v1.Ledger')).toBe('NOT_SERVING');
  await expect(health('evenkeel.v1.Nothing')).rejects.toMatchObject({ details: /unknown/ });
});

it('health notifies watchers only of changes', async () => {
  const { path, requestSerialize, responseDeserialize } = healthService.Watch as {
    path: string;
    requestSerialize: (value: { service: string }) => Buffer;
    responseDeserialize: (bytes: Buffer) => { status: string };
  };
  const request = { service: 'evenkeel.v1.Ledger' };
  const call = server.client.makeServerStreamRequest(
    path,
    requestSerialize,
    responseDeserialize,
    request,
  );
  call.on('error', () => {}); // it is cancelled at the end
  const told: string[] = [];
  call.on('data', (response: { status: string }) => told.push(response.status));
  await until(() => told.length === 1);
  for (const isServing of [false, true, true, true, false, false]) {
    server.services.setServing(isServing);
  }
  await until(() => told.at(-1) === 'NOT_SERVING' && told.length > 1);
  expect(told).toEqual(['NOT_SERVING', 'SERVING', 'NOT_SERVING']);
  call.cancel();
});

/**
 * Sends a ServerReflectionRequest of one text field, and gives the response's bytes to search in.
 */
function reflect(field: number, value: string): Promise<string> {
  const request = Buffer.concat([Buffer.of((field << 3) | 2, value.length), Buffer.from(value)]);
  const call = server.client.makeBidiStreamRequest<Buffer, Buffer>(
    '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    (bytes) => bytes,
    (bytes) => bytes,
  );
  return new Promise((resolve, reject) => {
    call.on('data', (bytes: Buffer) => resolve(bytes.toString('latin1')));
    call.on('error', reject);
    call.write(request);
    call.end();
  });
}

it('reflection lists the services and describes their messages', async () => {
  const services = await reflect(7, '*');
  expect(services).toContain('evenkeel.v1.Ledger');
  expect(services).toContain('evenkeel.v1.Cluster');
  expect(services).toContain('evenkeel.v1.Audit');
  expect(services).toContain('evenkeel.v1.Bank');
  expect(services).toContain('evenkeel.v1.AccessLog');
  expect(services).toContain('grpc.health.v1.Health');
  expect(await reflect(4, 'grpc.health.v1.Health')).toContain('HealthCheckRequest');
  // The answer has the file that bank.proto imports too.
  expect(await reflect(4, 'evenkeel.v1.Bank')).toMatch(/ReverseRepayment.*party_account/s);
  const file = await reflect(4, 'evenkeel.v1.Ledger');
  expect(file).toContain('SubmitTransfers');
  expect(file).toContain('user_data_128');
  expect(file).toContain('TRANSFER_STATUS_EXISTS');
});
