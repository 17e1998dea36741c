import { expect, it } from 'vitest';
import {
  RuleVersion,
  SEAL_HEADER_WORDS,
  SealWord,
  SUB_BATCH_HEADER_WORDS,
} from '../../../ledger/layout.ts';
import { SEAL_ANSWER_WORDS_MAX } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import type { Router, RouterDone } from '../peers/router.ts';
import { readSealChunk } from '../reads/seal.ts';
import type { GatewayContext } from './context.ts';
import { Slab } from './slab.ts';
import { TrialBalanceRequest } from './trial-balance.ts';

/** This unit seals when it is asked to, and keeps only its newest seal. */
class FakeUnit {
  epoch: number;
  readonly ruleVersion = RuleVersion.last;
  #after = 0;

  constructor(epoch: number) {
    this.epoch = epoch;
  }

  seal(epoch: number): void {
    if (epoch <= this.epoch) return;
    this.#after = this.epoch;
    this.epoch = epoch;
  }

  sealOf(epoch: number): Uint32Array | 'gone' {
    if (epoch <= this.#after) return 'gone';
    const seal = new Uint32Array(SEAL_HEADER_WORDS + 2 * SEAL_ANSWER_WORDS_MAX);
    seal[SealWord.epoch] = this.epoch;
    return seal;
  }
}

function take(units: readonly FakeUnit[], epoch: number) {
  const kinds: number[] = [];
  const waiting: (() => void)[] = [];
  const request = (unit: number, kind: number, words: Uint32Array, done: RouterDone) => {
    kinds.push(kind);
    const of = units[unit - 1]!;
    waiting.push(() => {
      if (kind === RequestKind.propose) of.seal(words[SUB_BATCH_HEADER_WORDS]!);
      done(0, kind === RequestKind.seal ? readSealChunk(of, words) : new Uint32Array(8));
    });
    return { cancel: () => {} };
  };
  const router = {
    request,
    propose: (unit: number, words: Uint32Array, done: RouterDone) =>
      request(unit, RequestKind.propose, words, done),
  } as unknown as Router;
  const context: GatewayContext = {
    router,
    slab: new Slab(),
    unitOf: () => 1,
    units: () => units.map((_, i) => i + 1),
    inFlightBytesMax: Number.POSITIVE_INFINITY,
    nowMs: () => 0,
    random: () => 0,
    later: () => {},
  };
  let told = '';
  new TrialBalanceRequest(context, epoch, (error, balance) => {
    told = error?.message ?? `epoch ${balance!.epoch}`;
  });
  while (waiting.length > 0) waiting.shift()!();
  return { told, proposals: kinds.filter((kind) => kind === RequestKind.propose).length, kinds };
}

it('takes the epoch after the newest of any unit, and reads long seals in chunks', () => {
  const units = [new FakeUnit(2), new FakeUnit(6)];
  const { told, proposals, kinds } = take(units, 0);
  expect([told, proposals]).toEqual(['epoch 7', 2]);
  expect(units.map(({ epoch }) => epoch)).toEqual([7, 7]);
  // There are two requests for the heads, then three parts of each seal.
  expect(kinds.length - proposals).toBe(2 + 2 * 3);
});

it('completes an epoch that only some units have', () => {
  const units = [new FakeUnit(0), new FakeUnit(3)];
  expect(take(units, 3).told).toBe('epoch 3');
  expect(units[0]!.epoch).toBe(3);
});

it('seals nothing where an epoch is yet to come', () => {
  const units = [new FakeUnit(2), new FakeUnit(3)];
  expect(take(units, 4)).toMatchObject({
    told: expect.stringContaining('newest is 3'),
    proposals: 0,
  });
});

it('names an epoch that a unit no longer keeps', () => {
  const units = [new FakeUnit(2), new FakeUnit(2)];
  take(units, 0);
  expect(take(units, 2).told).toContain('epoch_gone: unit 1');
});
