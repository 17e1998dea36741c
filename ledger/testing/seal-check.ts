import { checkClearing, parseContent } from '../audit/bundle/verify.mjs';
import { trialBalance } from '../books/trial-balance.ts';
import { highHalf, lowHalf } from '../fields.ts';
import { TOTAL_ROW_WORDS, TotalRowWord } from '../layout.ts';
import type { AccountFields } from '../model/fields.ts';
import { bytesOf } from '../words.ts';
import { getWords } from './records.ts';
import { same } from './same.ts';
import { dealtSlots, UNITS, unitOfAccount } from './slots.ts';

const SLOTS = new Uint8Array(dealtSlots(UNITS.length).buffer);

/** Checks that all units' seals of one epoch balance, also with the auditors' verifier. */
export function checkCut(epoch: number, seals: readonly Uint32Array[]): void {
  const unitOf = (words: Uint32Array, at: number) => unitOfAccount(getWords(words, at, 4));
  same(trialBalance(epoch, seals, unitOf).wrong, [], `what is wrong at epoch ${epoch}`);
  checkClearing(
    seals.map((seal) => parseContent(bytesOf(seal))),
    SLOTS,
  );
}

/** Checks that a seal's TOTAL rows equal the sums over the accounts. */
export function checkTotals(accounts: readonly AccountFields[], totals: Uint32Array): void {
  const expected = new Map<string, bigint[]>();
  for (const account of accounts) {
    const isClearing = account.id >> 64n === 2n ** 64n - 1n;
    const unit = isClearing ? (account.id >> 16n) & 0xffffn : 0n;
    const key = `${account.ledger}/${unit}/${account.code}`;
    const sums = expected.get(key) ?? [0n, 0n, 0n, 0n, 0n];
    const { debitsPending, debitsPosted, creditsPending, creditsPosted } = account;
    const one = [1n, debitsPending, debitsPosted, creditsPending, creditsPosted];
    expected.set(
      key,
      sums.map((sum, i) => sum + one[i]!),
    );
  }
  const found = new Map<string, bigint[]>();
  for (let at = 0; at < totals.length; at += TOTAL_ROW_WORDS) {
    const codeAndUnit = totals[at + TotalRowWord.codeAndUnit]!;
    const key = `${totals[at]}/${highHalf(codeAndUnit)}/${lowHalf(codeAndUnit)}`;
    const { debitsPending, debitsPosted, creditsPending, creditsPosted } = TotalRowWord;
    const sums = [debitsPending, debitsPosted, creditsPending, creditsPosted];
    const count = BigInt(totals[at + TotalRowWord.accounts]!);
    found.set(key, [count, ...sums.map((word) => getWords(totals, at + word, 5))]);
  }
  const inOrder = (all: Map<string, bigint[]>) => [...all].sort(([a], [b]) => (a < b ? -1 : 1));
  same(inOrder(found), inOrder(expected), 'totals');
}
