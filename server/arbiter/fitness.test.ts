import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { assertFit, probeBucket } from './fitness.ts';
import type { ArbiterStore } from './objects.ts';

const URL = 's3://bank/retail';

/** A `racy` store looks for the name, and writes it a moment later. */
function storeOf(kind: 'sound' | 'racy' | 'unconditional' = 'sound'): ArbiterStore {
  const objects = new Map<string, string>();
  return {
    read: async (_, name) => objects.get(name) ?? null,
    create: async (_, name, text) => {
      if (objects.has(name) && kind !== 'unconditional') return false;
      if (kind === 'racy') await turn();
      objects.set(name, text);
      return true;
    },
  };
}

function check(...stores: ArbiterStore[]): Promise<void> {
  const servers = stores.map((_, i) => ({ id: i + 1, address: `${i}` }));
  return assertFit(URL, servers, (address, id) =>
    probeBucket(stores[Number(address)]!, URL, 'c', id),
  );
}

it('takes a bucket that lets one writer create each name', async () => {
  const store = storeOf();
  await expect(check(store, store, store)).resolves.toBeUndefined();
});

it.each(['racy', 'unconditional'] as const)('refuses a bucket that is %s', async (kind) => {
  const store = storeOf(kind);
  await expect(check(store, store)).rejects.toThrow(/^arbiter_unfit: .*: it lets two writers/);
});

it('refuses servers that reach different buckets', async () => {
  await expect(check(storeOf(), storeOf())).rejects.toThrow(/arbiter_unfit: .*different endpoints/);
});

it('names a server that may only read', async () => {
  const store = storeOf();
  const reader = { ...store, create: () => Promise.reject(new Error('Access Denied')) };
  await expect(check(store, reader)).rejects.toThrow(/server 2 can't use it: Access Denied/);
});

it("takes a bucket that answers all of one server's racing creates with an error", async () => {
  const store = storeOf();
  const raced = new Set<string>();
  const loser: ArbiterStore = {
    ...store,
    create: async (url, name, text) => {
      const isRacing = !raced.has(name);
      await turn();
      raced.add(name);
      if (isRacing) throw new Error('internal error');
      return store.create(url, name, text);
    },
  };
  await expect(check(store, loser)).resolves.toBeUndefined();
  await expect(check(loser)).resolves.toBeUndefined();
});
