import http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { NoServerError, withProbe } from './probe.ts';

const WAIT = { ms: 10_000, isGiven: false };
const never = () => new Promise<never>(() => {});

async function nobody(): Promise<string> {
  const [port] = await freePorts(1);
  return `127.0.0.1:${port}`;
}

async function listening(): Promise<string> {
  const server = http2.createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('work fails at once, with a hint, if every server refuses the connection', async () => {
  const addresses = [await nobody(), await nobody()];
  const end = await withProbe(addresses, WAIT, never).catch((error: unknown) => error);
  expect(end).toBeInstanceOf(NoServerError);
  expect((end as Error).message).toContain(`${addresses.join(', ')} (ECONNREFUSED)`);
  expect((end as NoServerError).facts.hint).toContain('evenkeel up');
});

test('the hint points at DNS only if no name could be looked up', () => {
  const hintFor = (...errors: string[]) =>
    new NoServerError(errors.map((error) => ({ address: 'bank.example:7400', error }))).facts.hint;
  expect(hintFor('EAI_AGAIN', 'ENOTFOUND')).toContain('#dns-is-slow-or-fails');
  expect(hintFor('EAI_AGAIN', 'ECONNREFUSED')).toContain('evenkeel up');
});

test('work goes on if one server listens, or the user has said how long to wait', async () => {
  const work = () => new Promise((resolve) => setTimeout(resolve, 200, 'done'));
  expect(await withProbe([await nobody(), await listening()], WAIT, work)).toBe('done');
  expect(await withProbe([await nobody()], { ...WAIT, isGiven: true }, work)).toBe('done');
});
