import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import timersPromises from 'node:timers/promises';
import { EvenkeelError } from '../../server/core/error.ts';

/**
 * A source tells a time, draws a chance that the seed does not decide, or lets something happen by
 * itself.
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

/** This many calls of `withoutEntropy` are under way, and the innermost one may be lifted. */
const state = { depth: 0, isLifted: false };

/**
 * While simulated code runs all of SOURCES throw `entropy_reached`, each by its name, so that
 * nothing but the seed can decide anything. `run` must not be asynchronous, or others would be
 * caught by it.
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

/** The progress that people see looks at the real clock, so this is cheap. */
export function withEntropy<Result>(run: () => Result): Result {
  const wasLifted = state.isLifted;
  state.isLifted = true;
  try {
    return run();
  } finally {
    state.isLifted = wasLifted;
  }
}

function install(): () => void {
  const found = SOURCES.map(({ owner, key }) => Object.getOwnPropertyDescriptor(owner, key));
  for (const { owner, key, name } of SOURCES) {
    const value = guarded(name, Reflect.get(owner, key) as (...args: unknown[]) => unknown);
    Object.defineProperty(owner, key, { value, configurable: true, writable: true });
  }
  // Named imports of Node's modules follow.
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
 * The guarded thing throws when it is called or made, and so do the functions that hang from it,
 * such as Date.now.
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

/** Leaves out what this Node lacks, as Node 22 does `randomUUIDv7`. */
function sourcesOf(owner: object, prefix: string, keys: readonly string[]): Source[] {
  return keys.filter((key) => key in owner).map((key) => ({ owner, name: `${prefix}${key}`, key }));
}
