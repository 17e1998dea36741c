import { describe, expect, it } from 'vitest';
import { InvariantError } from '../invariant.ts';
import { AccountFlag, OPEN_ROW_WORDS } from '../layout.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import type { Command } from '../testing/commands.ts';
import { accountOf, type TransferFields, transferOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { UnitUnderTest } from '../testing/unit-under-test.ts';

const debit = accountIn(1, 0);
const credit = accountIn(2, 0);
const limited = accountIn(2, 1);
const VALID = transferOf({ id: 50n, debit, credit, amount: 10n });

function pair(residentMax = 0): { home: UnitUnderTest; far: UnitUnderTest } {
  const home = new UnitUnderTest(1, residentMax);
  const far = new UnitUnderTest(2, residentMax);
  home.initialise();
  far.initialise();
  const accounts = (events: ReturnType<typeof accountOf>[]): Command => {
    return { kind: 'accounts', events, balances: false };
  };
  home.apply(accounts([accountOf({ id: debit }), accountOf({ id: accountIn(1, 1) })]));
  const flags = AccountFlag.creditsMustNotExceedDebits;
  far.apply(accounts([accountOf({ id: credit }), accountOf({ id: limited, flags })]));
  return { home, far };
}

function transfers(...events: TransferFields[]): Command {
  return { kind: 'transfers', events, balances: true };
}

/**
 * Returns all open crossings, or those of some sequences, as the home unit's leader would send
 * them.
 */
function decides(home: UnitUnderTest, sequences?: readonly bigint[]): Command {
  const items = home
    .openCrossings()
    .filter(({ sequence }) => sequences?.includes(sequence) ?? true)
    .map(({ sequence, kind, record }) => ({ sequence, kind, record }));
  return { kind: 'decide', homeUnit: 1, finished: home.finishedThrough(2), items, balances: true };
}

function completes(sequence: bigint, status: number): Command {
  return { kind: 'complete', farUnit: 2, items: [{ sequence, status }], balances: true };
}

describe('a crossing', () => {
  it('is idempotent: on a repeat the far unit returns the same answer and moves no money', () => {
    const { home, far } = pair();
    home.apply(transfers(VALID));
    const decide = decides(home);
    const [first] = far.apply(decide);
    const [second] = far.apply(decide);
    expect(second).toEqual(first);
    expect(far.account(credit)!.creditsPosted).toBe(10n);
    home.apply(completes(1n, first!.status));
    const [late] = home.apply(completes(1n, first!.status));
    expect(late!.status).toBe(InternalStatus.already_complete);
    expect(home.account(debit)!.debitsPosted).toBe(10n);
  });

  it('ignores a decide that arrives after the crossing is finished', () => {
    const { home, far } = pair();
    home.apply(transfers(VALID));
    const late = decides(home);
    far.apply(late);
    home.apply(completes(1n, TransferStatus.created));
    home.apply(transfers({ ...VALID, id: 51n }));
    far.apply(decides(home));
    far.batch('once');
    far.restart();
    const [answer] = far.apply(late);
    expect(answer!.status).toBe(InternalStatus.decision_forgotten);
    expect(far.account(credit)!.creditsPosted).toBe(20n);
  });

  it('is released only by a decision, so a refusal is final', () => {
    const { home, far } = pair();
    home.apply(transfers({ ...VALID, credit: limited }));
    const decide = decides(home);
    const [refused] = far.apply(decide);
    expect(refused!.status).toBe(TransferStatus.exceeds_debits);
    // The account can take the amount now, but the attempt is decided, and its id is recorded as
    // failed in both units.
    far.apply(transfers(transferOf({ id: 60n, debit: limited, credit, amount: 100n })));
    const [again] = far.apply(decide);
    expect(again!.status).toBe(TransferStatus.exceeds_debits);
    const [released] = home.apply(completes(1n, refused!.status));
    expect(released!.status).toBe(TransferStatus.exceeds_debits);
    expect(home.account(debit)!.debitsPending).toBe(0n);
    const [retry] = home.apply(transfers({ ...VALID, credit: limited }));
    expect(retry!.status).toBe(TransferStatus.id_already_failed);
    const [elsewhere] = far.apply(
      transfers(transferOf({ ...VALID, debit: credit, credit: limited })),
    );
    expect(elsewhere!.status).toBe(TransferStatus.id_already_failed);
  });

  it('frees its id after a refusal that is not transient, even within the same entry', () => {
    const { home, far } = pair(0);
    // A greater id leaves memory first, so that only a look-up can tell that 50 is new.
    home.apply(transfers(transferOf({ id: 999n, debit, credit: accountIn(1, 1) })));
    home.batch('once');
    home.apply(transfers(VALID));
    far.apply(transfers(transferOf({ id: 50n, debit: limited, credit })));
    const [refused] = far.apply(decides(home));
    expect(refused!.status).toBe(TransferStatus.exists_with_different_debit_account_id);
    const local = transferOf({ id: 50n, debit, credit: accountIn(1, 1) });
    const results = home.apply(transfers(local), completes(1n, refused!.status), transfers(local));
    expect(results.map(({ status }) => status)).toEqual([
      InternalStatus.in_flight,
      TransferStatus.exists_with_different_debit_account_id,
      TransferStatus.created,
    ]);
  });

  it('aborts in both units if both start one with the same id, and neither waits for the other', () => {
    const { home, far } = pair();
    home.apply(transfers(VALID));
    far.apply(transfers({ ...VALID, debit: credit, credit: debit }));
    const [refused] = far.apply(decides(home));
    expect(refused!.status).toBe(InternalStatus.gives_way);
    const items = far.openCrossings();
    const back: Command = { kind: 'decide', homeUnit: 2, finished: 0n, items, balances: false };
    expect(home.apply(back)[0]!.status).toBe(refused!.status);
    home.apply(completes(1n, refused!.status));
    expect(home.apply(transfers(VALID))[0]!.status).toBe(InternalStatus.crossing_opened);
  });

  it('is finished only when all before it on its channel are', () => {
    const { home, far } = pair();
    home.apply(transfers(...[1n, 2n, 3n].map((id) => ({ ...VALID, id }))));
    expect(home.finishedThrough(2)).toBe(0n);
    far.apply(decides(home));
    home.apply(completes(2n, TransferStatus.created));
    home.apply(completes(3n, TransferStatus.created));
    expect(home.finishedThrough(2)).toBe(0n);
    home.apply(completes(1n, TransferStatus.created));
    expect(home.finishedThrough(2)).toBe(3n);
    home.batch('once');
    home.restart();
    expect(home.finishedThrough(2)).toBe(3n);
  });

  it('that opens and closes between two write batches is never stored, nor is its decision', () => {
    const { home, far } = pair();
    home.batch('once');
    far.batch('once');
    home.apply(transfers(VALID));
    far.apply(decides(home));
    home.apply(completes(1n, TransferStatus.created));
    far.apply({ kind: 'decide', homeUnit: 1, finished: 1n, items: [], balances: false });
    const none = new Uint32Array(0);
    expect(home.forgetful.takeWriteBatch()).toMatchObject({ opened: none, closed: none });
    expect(far.forgetful.takeWriteBatch()).toMatchObject({ decisions: none });
  });

  it('makes a post of its id wait, without recording a failed id', () => {
    const { home } = pair();
    home.apply(transfers(VALID));
    const post = transferOf({ id: 60n, debit, credit: 0n, pendingId: VALID.id, flags: 1 << 2 });
    const status = () => home.apply(transfers(post))[0]!.status;
    expect(status()).toBe(InternalStatus.in_flight);
    home.batch('once');
    home.restart();
    expect(status()).toBe(InternalStatus.in_flight);
    home.apply(completes(1n, TransferStatus.created));
    expect(status()).toBe(TransferStatus.pending_transfer_not_pending);
    const refused = { ...VALID, id: 51n };
    home.apply(transfers(refused));
    home.apply(completes(2n, TransferStatus.credit_account_not_found));
    const another = { ...post, pendingId: refused.id };
    const [result] = home.apply(transfers(another));
    expect(result!.status).toBe(TransferStatus.pending_transfer_not_found);
  });

  it('is found by channel and sequence while it is open', () => {
    const { home } = pair();
    home.apply(transfers(VALID));
    const { plain } = home;
    const place = plain.findOpen(2, 1);
    const row = plain.openRows.pageOf(place).subarray(plain.openRows.offsetOf(place));
    expect(row.slice(0, OPEN_ROW_WORDS)).toEqual(plain.openCrossings());
    expect([plain.findOpen(2, 2), plain.findOpen(3, 1)]).toEqual([-1, -1]);
  });

  it('is never completed with an answer that decides nothing', () => {
    for (const status of [InternalStatus.in_flight, InternalStatus.decision_forgotten]) {
      const { home } = pair();
      home.apply(transfers(VALID));
      expect(() => home.apply(completes(1n, status))).toThrow(InvariantError);
    }
  });

  it('to a hash slot that the far unit does not own is released, to be retried', () => {
    const { home, far } = pair();
    home.apply(transfers(VALID));
    const { kind, record: sent } = home.openCrossings()[0]!;
    const record = { ...sent, credit: accountIn(3, 0) };
    const decide: Command = {
      kind: 'decide',
      homeUnit: 1,
      finished: 0n,
      items: [{ sequence: 1n, kind, record }],
      balances: false,
    };
    expect(far.statuses(decide)).toEqual([InternalStatus.wrong_unit]);
    expect(far.statuses(decide)).toEqual([InternalStatus.wrong_unit]);
    const [released] = home.apply(completes(1n, InternalStatus.wrong_unit));
    expect(released!.status).toBe(InternalStatus.wrong_unit);
    expect(home.account(debit)!.debitsPending).toBe(0n);
    const [again] = home.apply(transfers(VALID));
    expect(again!.status).toBe(InternalStatus.crossing_opened);
  });
});
