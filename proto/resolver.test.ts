import type { LookupAddress } from 'node:dns';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import {
  FIRST_LOOKUP_MS_MAX,
  FRESH_WAIT_MS,
  NAMES_MAX,
  PROBLEM_KEPT_MS,
  Resolver,
  SLOW_LOOKUP_MS,
} from './resolver.ts';

const HOST = 'ledger-a.bank.example';
const OLD: LookupAddress[] = [
  { address: '2001:db8::1', family: 6 },
  { address: '192.0.2.1', family: 4 },
];
const NEW: LookupAddress[] = [{ address: '192.0.2.2', family: 4 }];
const SLOW = `the DNS lookup of ${HOST} takes over 1 s`;
const FAILS = `the DNS lookup of ${HOST} fails (EAI_AGAIN)`;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns a resolver over a name server whose delay and answer the test sets. Null fails. */
function setUp(delayMs: number) {
  const server = { delayMs, answer: OLD as LookupAddress[] | null, asked: [] as string[] };
  const resolver = new Resolver(async (host) => {
    server.asked.push(host);
    await new Promise((resolve) => setTimeout(resolve, server.delayMs));
    if (server.answer !== null) return server.answer;
    throw Object.assign(new Error('getaddrinfo'), { code: 'EAI_AGAIN', syscall: 'getaddrinfo' });
  });
  const logged: string[] = [];
  resolver.onProblem = (problem) => logged.push(problem);
  return { server, resolver, logged };
}

/** Advances the fake clock, and returns the result or error of `work`, or else 'pending'. */
async function after(ms: number, work: Promise<unknown>): Promise<unknown> {
  let outcome: unknown = 'pending';
  const settle = (value: unknown): unknown => (outcome = value);
  work.then(settle, settle);
  await vi.advanceTimersByTimeAsync(ms);
  return outcome;
}

it('shares one lookup among all callers, who get all addresses in order', async () => {
  const { server, resolver } = setUp(5_000);
  const first = resolver.resolve(HOST);
  expect(await after(4_000, first)).toBe('pending');
  expect(await after(1_000, Promise.all([first, resolver.resolve(HOST)]))).toEqual([OLD, OLD]);
  expect(server.asked).toEqual([HOST]);
});

it('gives the new address at once while the name server is healthy', async () => {
  const { server, resolver, logged } = setUp(2);
  await after(10, resolver.resolve(HOST));
  server.answer = NEW;
  expect(await after(2, resolver.resolve(HOST))).toEqual(NEW);
  expect(logged).toEqual([]);
});

it('serves the last good addresses during a slow lookup, and then follows a change', async () => {
  const { server, resolver } = setUp(2);
  await after(10, resolver.resolve(HOST));
  Object.assign(server, { delayMs: 5_000, answer: NEW });
  expect(await after(FRESH_WAIT_MS, resolver.resolve(HOST))).toEqual(OLD);
  expect(await after(0, resolver.resolve(HOST))).toEqual(OLD);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(await after(0, resolver.resolve(HOST))).toEqual(NEW);
  expect(server.asked).toHaveLength(2);
});

it('pauses after a lookup for as long as that took', async () => {
  const { server, resolver } = setUp(5_000);
  await after(9_999, resolver.resolve(HOST));
  await after(1, resolver.resolve(HOST));
  expect(server.asked).toHaveLength(1);
  await after(0, resolver.resolve(HOST));
  expect(server.asked).toHaveLength(2);
});

it('keeps the last good addresses when lookups fail', async () => {
  const { server, resolver } = setUp(2);
  await after(10, resolver.resolve(HOST));
  server.answer = null;
  expect(await after(10, resolver.resolve(HOST))).toEqual(OLD);
  expect(resolver.problems()).toEqual([FAILS]);
});

it('rejects for a name that has never resolved, and tries it again later', async () => {
  const { server, resolver } = setUp(2);
  server.answer = null;
  expect(await after(10, resolver.resolve(HOST))).toMatchObject({
    message: FAILS,
    code: 'EAI_AGAIN',
    syscall: 'getaddrinfo',
  });
  server.answer = NEW;
  expect(await after(10, resolver.resolve(HOST))).toEqual(NEW);
});

it('waits for a first lookup up to a limit, which all callers share', async () => {
  const { resolver } = setUp(60_000);
  const first = resolver.waitForAddresses([`${HOST}:7401`]);
  expect(await after(FIRST_LOOKUP_MS_MAX - 1, first)).toBe('pending');
  expect(await after(1, resolver.waitForAddresses([`${HOST}:7501`]))).toBeUndefined();
});

it('waits for the names that have no address yet, and says whether there were any', async () => {
  const { resolver } = setUp(5_000);
  void resolver.resolve(HOST);
  const waiting = resolver.waitForUnresolved();
  expect(await after(4_999, waiting)).toBe('pending');
  expect(await after(10_000, waiting)).toBe(true);
  void resolver.resolve(HOST);
  expect(await after(0, resolver.waitForUnresolved())).toBe(false);
});

it('looks up no IP address', async () => {
  const { server, resolver } = setUp(5_000);
  await resolver.waitForAddresses(['192.0.2.1:7401', '[2001:db8::1]:7401', '']);
  expect(await resolver.resolve('2001:db8::1')).toEqual([OLD[0]]);
  expect(server.asked).toEqual([]);
});

it('reports a slow name once, from during its lookup until one is fast', async () => {
  const { server, resolver, logged } = setUp(5_000);
  await after(SLOW_LOOKUP_MS, resolver.resolve(HOST));
  expect(resolver.explain('no connection')).toBe(`no connection; ${SLOW}`);
  expect(resolver.explain('no connection', 'other.example')).toBe('no connection');
  for (let i = 0; i < 3; i += 1) await after(10_000, resolver.resolve(HOST));
  expect(logged).toEqual([SLOW]);
  server.delayMs = 2;
  await after(10, resolver.resolve(HOST));
  expect(resolver.explain('no connection')).toBe('no connection');
});

it('stops reporting a name that is no longer used', async () => {
  const { resolver } = setUp(5_000);
  await after(PROBLEM_KEPT_MS, resolver.resolve(HOST));
  expect(resolver.problems()).toEqual([SLOW]);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(resolver.problems()).toEqual([]);
});

it('forgets the oldest name beyond its limit', async () => {
  const { server, resolver } = setUp(2);
  const hosts = Array.from({ length: NAMES_MAX + 1 }, (_, i) => `host-${i}.example`);
  await after(10, Promise.all(hosts.map((host) => resolver.resolve(host))));
  server.answer = null;
  expect(await after(10, resolver.resolve(hosts[1]!))).toEqual(OLD);
  expect(await after(10, resolver.resolve(hosts[0]!))).toBeInstanceOf(Error);
});
