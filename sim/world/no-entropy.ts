import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import timersPromises from 'node:timers/promises';
import { EvenkeelError } from '../../server/core/error.ts';

/**
 * A global source of nondeterminism, `owner[key]`: a clock, a random generator, a timer or the
 * like.
 */
interface Source {
  readonly owner: object;
  readonly name: string;
  readonly key: PropertyKey;
}

const TIMERS = ['setTimeout', 'setInterval', 'setImmediate'] as const;
const RANDOM = [
  'randomBytes',
  'randomFill',
  'randomFillSync',
  'randomInt',
  'randomUUID',
  'randomUUIDv7',
  'generateKey',
  'generateKeySync',
  'generateKeyPair',
  'generateKeyPairSync',
  'generatePrime',
  'generatePrimeSync',
] as const;

const SOURCES: readonly Source[] = [
  ...sourcesOf(globalThis, '', ['Date', ...TIMERS, 'queueMicrotask', 'fetch']),
  ...sourcesOf(Math, 'Math.', ['random']),
  ...sourcesOf(performance, 'performance.', ['now']),
  ...sourcesOf(process, 'process.', ['hrtime', 'uptime', 'nextTick']),
  ...sourcesOf(crypto, 'crypto.', RANDOM),
  ...sourcesOf(crypto.webcrypto, 'crypto.', ['getRandomValues', 'randomUUID']),
  ...sourcesOf(timers, 'timers.', TIMERS),
  ...sourcesOf(timersPromises, 'timers/promises.', TIMERS),
];

/** Nesting depth of `withoutEntropy`, and whether `withEntropy` has lifted the ban for now. */
const state = { depth: 0, isLifted: false };

/**
 * Calls `run` with all real clocks, random generators and timers replaced by stubs that throw
 * `entropy_reached`, so that only the seed determines a simulation. `run` must be synchronous,
 * because the stubs are global.
 */
export function withoutEntropy<Result>(run: () => Result): Result {
  const wasLifted = state.isLifted;
  state.isLifted = false;
  const restore = state.depth === 0 ? install() : () => {};
  state.depth += 1;
  try {
    return run();
  } finally {
    state.depth -= 1;
    state.isLifted = wasLifted;
    restore();
  }
}

/**
 * Calls `run` with real clocks and randomness allowed again inside `withoutEntropy`, for work that
 * can't affect the simulation. It only sets a flag, and so is cheap.
 */
export function withEntropy<Result>(run: () => Result): Result {
  const wasLifted = state.isLifted;
  state.isLifted = true;
  try {
    return run();
  } finally {
    state.isLifted = wasLifted;
  }
}

/** Replaces all sources of nondeterminism by guards. Returns a function that restores them. */
function install(): () => void {
  const found = SOURCES.map(({ owner, key }) => Object.getOwnPropertyDescriptor(owner, key));
  for (const { owner, key, name } of SOURCES) {
    const value = guarded(name, Reflect.get(owner, key) as (...args: unknown[]) => unknown);
    Object.defineProperty(owner, key, { value, configurable: true, writable: true });
  }
  // Update the named imports of Node's built-in modules too.
  syncBuiltinESMExports();
  return () => {
    SOURCES.forEach(({ owner, key }, i) => {
      if (found[i] === undefined) Reflect.deleteProperty(owner, key);
      else Object.defineProperty(owner, key, found[i]);
    });
    syncBuiltinESMExports();
  };
}

/**
 * Wraps a function or constructor so that it throws while nondeterminism is banned. Its static
 * methods, such as `Date.now`, are wrapped too.
 */
function guarded(name: string, real: (...args: unknown[]) => unknown): unknown {
  const check = () => {
    if (!state.isLifted) throw reached(name);
  };
  return new Proxy(real, {
    apply(target, self, args) {
      check();
      return Reflect.apply(target, self, args);
    },
    construct(target, args, newTarget) {
      check();
      return Reflect.construct(target, args, newTarget) as object;
    },
    get(target, key) {
      const member: unknown = Reflect.get(target, key, target);
      if (typeof member !== 'function' || key === 'prototype' || key === 'constructor')
        return member;
      return guarded(`${name}.${String(key)}`, member.bind(target) as () => unknown);
    },
  });
}

function reached(name: string): EvenkeelError {
  return new EvenkeelError(
    'entropy_reached',
    `entropy_reached: simulated code has called ${name}, so that the seed no longer decides what happens; take time, chance and timers from the Environment`,
  );
}

/**
 * Describes the given members of `owner`, except those that this Node version doesn't have, such as
 * `randomUUIDv7` in Node 22.
 */
function sourcesOf(owner: object, prefix: string, keys: readonly string[]): Source[] {
  return keys.filter((key) => key in owner).map((key) => ({ owner, name: `${prefix}${key}`, key }));
}
