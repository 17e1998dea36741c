import { describe, expect, test } from 'vitest';
import { SealedAccountWord } from '../audit-layout.ts';
import { RECORD_WORDS } from '../layout.ts';
import { Random } from '../testing/random.ts';
import { bytesOf } from '../words.ts';
import { AccountStates } from './account-states.ts';
import { sha256 } from './hash.ts';
import { HASHER_START, Hasher } from './hasher.ts';
import { PostingChains } from './posting-chains.ts';

const ACCOUNTS = 9_000;
const TILES = 18;
const random = new Random(1);

describe.each([4, 8] as const)('in %i lanes', (lanes) => {
  const hasher = new Hasher(lanes);

  test.each<[string, (posting: number) => number]>([
    ['all on one account', () => 0],
    ['each on another account', (posting) => posting % ACCOUNTS],
    ['on a few accounts', () => random.below(7)],
    ['in runs on one account', (posting) => (posting % 2 ? posting >>> 7 : random.below(500))],
  ])('postings %s yield the same chain heads as sequential hashing', (_, accountOf) => {
    const states = new AccountStates(1);
    const heads = Array.from({ length: ACCOUNTS }, (_, i): Uint8Array => {
      states.create(new Uint32Array(RECORD_WORDS).fill(i + 1), 0);
      // A head may begin with the number of another account's chain.
      states.pageOf(i)[states.offsetOf(i) + SealedAccountWord.head] = i % 5;
      return bytesOf(Uint32Array.of(i % 5, 0, 0, 0, 0, 0, 0, 0));
    });
    // Other users of the hasher leave anything in its memory.
    hasher.bytes.fill(0xa5, HASHER_START);
    const chains = new PostingChains(states, hasher);
    for (let tile = 0; tile < TILES; tile += 1) {
      const leaves = Uint32Array.from({ length: 256 * 8 }, () => random.below(2 ** 32));
      const first = chains.addLeaves(leaves);
      for (let posting = 0; posting < 512; posting += 1) {
        const account = accountOf(tile * 512 + posting);
        const leaf = posting >>> 1;
        chains.add(account, first + leaf);
        const hash = bytesOf(leaves.subarray(leaf * 8, leaf * 8 + 8));
        heads[account] = sha256(Uint8Array.of(2), heads[account]!, hash);
      }
    }
    chains.finish();
    const wrong = heads.findIndex((head, account) => {
      const at = states.offsetOf(account) + SealedAccountWord.head;
      return Buffer.compare(head, bytesOf(states.pageOf(account).subarray(at, at + 8))) !== 0;
    });
    expect(wrong).toBe(-1);
  });
});
