import { expect, it } from 'vitest';
import {
  AccountWord,
  RECORD_WORDS,
  ResultWord,
  TRANSFER_ROW_WORDS,
  TransferWord,
} from '../../ledger/layout.ts';
import { TransferStatus } from '../../ledger/status.ts';
import { unlimitedGrant } from '../../server/core/access/grant.ts';
import { rightsOf } from '../../server/core/access/rights.ts';
import type { GatewayDone } from '../../server/core/gateway/api.ts';
import { ScopedGateway } from '../../server/core/gateway/scoped-gateway.ts';
import { concat } from '../../server/core/words.ts';
import { startedWorld } from '../testing/started-world.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const codes = [{ first: 7, last: 7 }];
const CARDS = rightsOf(
  (['reader', 'writer'] as const).map((role) => ({ ...unlimitedGrant('', role), codes })),
);

function record(id: number, code: number, sides: readonly number[] = [0, 0]): Uint32Array {
  const words = new Uint32Array(RECORD_WORDS);
  words[AccountWord.id] = id;
  words[AccountWord.ledger] = 978;
  words[AccountWord.codeAndFlags] = code;
  words[TransferWord.debitAccountId] = sides[0]!;
  words[TransferWord.creditAccountId] = sides[1]!;
  return words;
}

it("a limited caller is authorized correctly by a server whose replicas don't have the accounts yet", () => {
  const { world, until } = startedWorld(seed, 2);
  const ask = (start: (done: GatewayDone) => void) => {
    const answers: (string | Uint32Array)[] = [];
    start((error, words) => answers.push(error?.code ?? words.slice()));
    until('an answer', () => answers.length > 0);
    return answers[0]!;
  };
  const { gateway } = world.host(3).server!;
  const cards = new ScopedGateway(gateway, () => null, 'cert:cards', CARDS);
  const accounts = concat([record(9_001, 7), record(9_002, 7), record(9_003, 8), record(9_004, 8)]);
  ask((done) => gateway.createAccounts(accounts, 4, done));
  ask((done) => gateway.createTransfers(record(9_101, 1, [9_003, 9_004]), 1, false, done));

  const pay = (id: number, to: number) =>
    ask((done) => cards.createTransfers(record(id, 1, [9_001, to]), 1, false, done));
  expect(pay(9_102, 9_002)[ResultWord.status]).toBe(TransferStatus.created);
  expect([pay(9_103, 9_003), pay(9_104, 9_999)]).toEqual([
    'permission_denied',
    'permission_denied',
  ]);
  const rows = ask((done) =>
    cards.lookupTransfers(Uint32Array.of(9_101, 0, 0, 0, 9_102, 0, 0, 0), 2, done),
  );
  expect([rows.length, rows[TransferWord.id]]).toEqual([TRANSFER_ROW_WORDS, 9_102]);
  const hasBalance = (id: number) =>
    ask((done) => cards.accountBalance(Uint32Array.of(id, 0, 0, 0), 0n, done)).length > 0;
  expect([hasBalance(9_001), hasBalance(9_003)]).toEqual([true, false]);
});
