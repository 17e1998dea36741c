import { expect, it } from 'vitest';
import { AUDIT_RECORD_WORDS, RECORD_KIND, SealBodyWord } from '../audit-layout.ts';
import { CrossingKind, DecisionRowWord, KEYS_WORDS, RuleVersion, TransferFlag } from '../layout.ts';
import { AccountBit, spreadId } from '../model/fields.ts';
import { CREATED, InternalStatus, TransferStatus } from '../status.ts';
import type { Command } from '../testing/commands.ts';
import {
  accountOf,
  getWords,
  type TransferFields,
  transferOf,
  unpackAccount,
  unpackTransfer,
} from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { UnitUnderTest } from '../testing/unit-under-test.ts';

const [debit, credit, far] = [accountIn(1, 0), accountIn(1, 1), accountIn(2, 0)];
const CLEARING = 2n ** 128n - 2n ** 64n + ((1n << 32n) | (2n << 16n) | 1n);
const F = TransferFlag;

interface Told {
  readonly kind: number;
  readonly time: bigint;
  readonly body: Uint32Array;
}

/** A unit with two accounts. `take` returns its audit records since the previous call. */
class Watched {
  readonly unit = new UnitUnderTest(1, 0);
  #cursor = { row: 0n, event: 0 };

  constructor() {
    this.unit.initialise();
    this.accounts(debit, credit);
    this.take();
  }

  accounts(...ids: bigint[]): void {
    const events = ids.map((id) => accountOf({ id }));
    this.unit.apply({ kind: 'accounts', events, balances: false });
  }

  transfers(...fields: Partial<TransferFields>[]): number[] {
    const events = fields.map((one) => transferOf({ debit, credit, ...one }));
    const command: Command = { kind: 'transfers', events, balances: false };
    return this.unit.apply(command).map(({ status }) => status);
  }

  take(): Told[] {
    this.unit.batch();
    const told: Told[] = [];
    for (;;) {
      const { records, cursor } = this.unit.books.readAudit(this.#cursor, 100);
      if (records.length === 0) return told;
      this.#cursor = cursor;
      for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
        const body = records.slice(at + 4, at + AUDIT_RECORD_WORDS);
        told.push({ kind: records[at]! >>> 8, time: getWords(records, at + 2, 2), body });
      }
    }
  }
}

const kindsOf = (told: readonly Told[]) => told.map(({ kind }) => kind);
const K = RECORD_KIND;

it('the first entry records its rule version and the hash slots', () => {
  const unit = new UnitUnderTest(1, 0);
  unit.initialise();
  unit.batch();
  const { records, contents } = unit.books.readAudit({ row: 0n, event: 0 }, 10);
  expect([records[0]! >>> 8, records[4]]).toEqual([K.rules, RuleVersion.last]);
  expect(records[AUDIT_RECORD_WORDS]! >>> 8).toBe(K.slots);
  expect(contents).toEqual([new Uint32Array(Uint16Array.from(unit.plain.slots!).buffer)]);
});

it('every account is recorded as it was created, including clearing accounts and parts of spread ones', () => {
  const watched = new Watched();
  watched.accounts(accountIn(1, 2));
  const spread = accountOf({ id: spreadId(0), flags: AccountBit.spread });
  watched.unit.apply({ kind: 'accounts', events: [spread], balances: false, parts: true });
  watched.transfers({ id: 1n, credit: far, amount: 3n });
  const told = watched.take();
  expect(kindsOf(told)).toEqual([K.account, K.account, K.account]);
  const accounts = told.map(({ body }) => unpackAccount(body, 0));
  expect(accounts.map(({ id }) => id)).toEqual([accountIn(1, 2), spreadId(0), CLEARING]);
  expect(accounts[2]).toMatchObject({ creditsPending: 0n, ledger: 1 });
});

it('a chain that fails leaves only a failed id', () => {
  const watched = new Watched();
  const [first, second] = watched.transfers(
    { id: 1n, flags: F.linked },
    { id: 2n, debit: accountIn(1, 5) },
  );
  expect([first, second]).toEqual([
    TransferStatus.linked_event_failed,
    TransferStatus.debit_account_not_found,
  ]);
  const accounts = [
    accountOf({ id: accountIn(1, 3), flags: 1 }),
    accountOf({ id: debit, code: 9 }),
  ];
  watched.unit.apply({ kind: 'accounts', events: accounts, balances: false });
  watched.accounts(accountIn(1, 4));
  const told = watched.take();
  expect(kindsOf(told)).toEqual([K.burnt, K.account]);
  expect(getWords(told[0]!.body, 0, 4)).toBe(2n);
  expect(unpackAccount(told[1]!.body, 0).id).toBe(accountIn(1, 4));
});

it('a partial post is followed by the remainder that it released', () => {
  const watched = new Watched();
  const ends = { credit: 0n, debit: 0n, ledger: 0, code: 0, pendingId: 1n };
  watched.transfers({ id: 1n, amount: 10n, flags: F.pending });
  watched.transfers({ ...ends, id: 2n, amount: 4n, flags: F.postPendingTransfer });
  watched.transfers({ id: 3n, amount: 10n, flags: F.pending });
  watched.transfers({ ...ends, id: 4n, amount: 10n, flags: F.postPendingTransfer, pendingId: 3n });
  const told = watched.take();
  expect(kindsOf(told)).toEqual([K.transfer, K.transfer, K.remainder, K.transfer, K.transfer]);
  const [, post, rest] = told;
  expect(rest!.time).toBe(post!.time);
  const posted = unpackTransfer(post!.body, 0);
  expect(unpackTransfer(rest!.body, 0)).toEqual({ ...posted, amount: 6n });
});

it('a refusal is recorded once, however often the decide is repeated', () => {
  const watched = new Watched();
  const record = transferOf({ id: 5n, debit: far, credit: accountIn(1, 7), timestamp: 1n });
  const items = [{ sequence: 1n, kind: CrossingKind.transfer, record }];
  const decide: Command = { kind: 'decide', homeUnit: 2, finished: 0n, items, balances: false };
  watched.unit.apply(decide);
  watched.unit.apply(decide);
  const told = watched.take();
  expect(kindsOf(told)).toEqual([K.burnt, K.refusal]);
  const { body } = told[1]!;
  expect(body[DecisionRowWord.homeUnit]).toBe(2);
  expect(body[DecisionRowWord.status]).toBe(TransferStatus.credit_account_not_found);
  expect(getWords(body, DecisionRowWord.sequence, 2)).toBe(1n);
});

it('a seal comes before what is booked after it', () => {
  const watched = new Watched();
  watched.transfers({ id: 1n, amount: 1n });
  const seal = watched.unit.seal();
  watched.transfers({ id: 2n, amount: 1n });
  const told = watched.take();
  expect(kindsOf(told)).toEqual([K.transfer, K.seal, K.transfer]);
  const { body } = told[1]!;
  expect(body[SealBodyWord.epoch]).toBe(1);
  expect(body[SealBodyWord.accountCount]).toBe(2);
  expect(body[SealBodyWord.contentBytes]).toBe(seal.byteLength);
});

it('a key is accepted only if it has the next generation, also after a restart', () => {
  const watched = new Watched();
  const { unit } = watched;
  const key = (generation: number) =>
    Uint32Array.from({ length: KEYS_WORDS }, (_, word) => (word === 0 ? generation : word));
  const refused = InternalStatus.other_key_generation;
  expect([2, 1, 1].map((generation) => unit.changeKey(key(generation)))).toEqual([
    refused,
    CREATED,
    refused,
  ]);
  const told = watched.take();
  expect(kindsOf(told)).toEqual([K.keys]);
  expect(told[0]!.body.slice(0, KEYS_WORDS)).toEqual(key(1));
  unit.restart();
  expect(unit.changeKey(key(1))).toBe(refused);
  expect(unit.changeKey(key(2))).toBe(CREATED);
  expect(unit.forgetful.keyGeneration).toBe(2);
});
