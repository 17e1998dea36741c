import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { derivedId } from '../bank/basics/derived-id.ts';
import {
  BusyError,
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  chargeFee,
  draw,
  Institution,
  Loan,
  type Order,
  openInstalmentLoan,
  openInstitution,
  openLoan,
  parseCharter,
  type Receipt,
  refundFee,
  repay,
  reverseRepayment,
  setLimit,
  standingOf,
  TransferCode,
  undoOrder,
  waive,
  writeOff,
} from '../bank/index.ts';
import { ClientCalls } from '../client/calls.ts';
import { block, blockAccount, ClientError, id, liftOf } from '../client/index.ts';
import { TransferSubmitter } from '../client/submitter.ts';
import { institutionOf } from '../cmd/bank/institutions.ts';
import { Router } from '../server/core/peers/router.ts';
import { chargesOf, FIRST, refusal, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();

const order = (amount: bigint, more: object = {}) => ({ id: id(), amount, ...more });
const limitTo = (loan: Loan, limit: bigint) => setLimit(loan, { id: id(), limit });
const SENDS: Record<string, (loan: Loan, order: Order) => Promise<Receipt>> = {
  draw: bookDraw,
  fee: bookFee,
  repayment: bookRepayment,
  correction: (loan, one) => bookCorrection(loan, { ...one, kind: 'draw', day: FIRST + 1 }),
};

describe('a receipt', () => {
  it('gives a retry the day and the allocation of the first attempt, even much later', async () => {
    const { close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    await close(0);
    const sends = Object.values(SENDS).map((send) => send.bind(null, loan, order(10_00n)));
    const all = () => Array.fromAsync(sends, (send) => send());
    const firsts = await all();
    expect(firsts).toMatchObject(Array(4).fill({ isNew: true, day: FIRST + 1 }));
    await close(2);
    const [current, cash] = [loan.account('current'), loan.institution.own('cash')];
    await client.createTransfers(
      Array.from({ length: 50 }, () => loan.transfer(77, cash, current, 1n)),
    );
    const retried = firsts.map((first) => ({ ...first, isNew: false }));
    expect(await all()).toEqual(retried);
    // A new repayment would be refused now.
    await client.transfer(loan.transfer(77, current, cash, (await loan.balances()).current));
    expect(await all()).toEqual(retried);
    expect(await chargesOf(loan)).toEqual([1_00n]);
  });

  it('is new for one of several tries at once, and refused for other content', async () => {
    const loan = await (await newBank()).lend(1_000_00n);
    for (const send of [bookDraw, bookFee, bookRepayment]) {
      const one = order(600_00n);
      const receipts = await Promise.all([1, 2, 3].map(() => send(loan, one)));
      expect(receipts.filter(({ isNew }) => isNew)).toHaveLength(1);
      expect(await refusal(send(loan, { ...one, amount: 1n }))).toBe('id_used');
    }
  });

  it('is not given while others keep changing the loan, and a refused id stays free', async () => {
    const loan = await (await newBank()).lend(1_00n);
    await bookFee(loan, order(1_00n));
    const one = order(2_00n);
    expect(await refusal(repay(loan, one))).toBe('insufficient_funds');
    const losing = vi.spyOn(client, 'createTransfers').mockImplementation(async (chain) =>
      chain.map((_, i) => ({
        status: i === 1 ? 'exists' : 'linked_event_failed',
        ok: false,
        timestamp: 0n,
      })),
    );
    const error: unknown = await repay(loan, { ...one, paysIn: true }).catch(
      (thrown: unknown) => thrown,
    );
    losing.mockRestore();
    expect([error instanceof BusyError, error]).toMatchObject([true, { code: 'refused' }]);
    expect(await bookRepayment(loan, { ...one, paysIn: true })).toMatchObject({ isNew: true });
  });
});

describe('a limit', () => {
  it('below the principal takes nothing back, and frees credit only below itself', async () => {
    const { close, lend, wrong } = await newBank();
    const loan = await lend(1_000_00n);
    const lower = { id: id(), limit: 600_00n };
    expect(await setLimit(loan, lower)).toEqual({ isNew: true, day: FIRST });
    await repay(loan, order(300_00n));
    expect(await standingOf(loan)).toMatchObject({
      limit: 600_00n,
      undrawn: 0n,
      overLimit: 100_00n,
    });
    expect(await refusal(draw(loan, order(1n)))).toBe('over_limit');
    await repay(loan, order(150_00n));
    expect((await loan.balances()).undrawn).toBe(50_00n);
    await close(0);
    await Promise.all([700_00n, 700_00n, 700_00n].map((limit) => limitTo(loan, limit)));
    expect(await setLimit(loan, lower)).toEqual({ isNew: false, day: FIRST });
    expect(await refusal(setLimit(loan, { ...lower, limit: 0n }))).toBe('id_used');
    expect(await refusal(limitTo(loan, -1n))).toBe('bad_input');
    expect(await standingOf(loan)).toMatchObject({ limit: 700_00n, undrawn: 150_00n });
    const opening = { ...loan.contract, party: loan.party, limit: 5_000_00n };
    expect((await openLoan(loan.institution, opening)).isNew).toBe(false);
    expect(await wrong()).toEqual([]);
  });

  it('holds after a repayment by an earlier release, which frees all that it repays', async () => {
    const { institution, lend } = await newBank();
    const loan = await lend(1_000_00n);
    await limitTo(loan, 600_00n);
    await client.createTransfers([
      loan.transfer(
        TransferCode.payment,
        loan.account('current'),
        loan.account('principal'),
        500_00n,
      ),
      loan.transfer(
        TransferCode.limit,
        institution.own('granted'),
        loan.account('undrawn'),
        500_00n,
      ),
    ]);
    await expect(draw(loan, order(100_01n))).rejects.toThrow(/the 100.00 \S+ of credit/);
    await draw(loan, order(100_00n));
    expect(await standingOf(loan)).toMatchObject({
      principal: 600_00n,
      undrawn: 0n,
      overLimit: 0n,
    });
  });

  it('counts for a backdated draw as it was on each day', async () => {
    const { close, lend } = await newBank();
    const loan = await lend(4_000_00n);
    await close(0);
    await limitTo(loan, 9_000_00n);
    const drawn = (day: number) =>
      refusal(bookCorrection(loan, { ...order(1_000_01n), kind: 'draw', day: FIRST + day }));
    expect([await drawn(0), await drawn(1)]).toEqual(['over_limit', 'done']);
  });
});

describe('a reversal', () => {
  it.each([true, false])('happens once, beyond the limit too (paid in: %s)', async (paysIn) => {
    const { close, work, lend, wrong } = await newBank();
    const loan = await lend(5_000_00n);
    const bounced = order(1_000_00n, { paysIn });
    await repay(loan, bounced);
    await draw(loan, order(1_000_00n));
    await close(1);
    await repay(loan, order(100_00n));
    const asked = [id(), id(), id()].map((one) => ({ id: one, repaymentId: bounced.id }));
    const ends = await Promise.all(asked.map((one) => refusal(reverseRepayment(loan, one))));
    expect(ends.toSorted()).toEqual(['already_reversed', 'already_reversed', 'done']);
    const again = await reverseRepayment(loan, asked[ends.indexOf('done')]!);
    expect(again).toEqual({ isNew: false, day: FIRST, amount: 1_000_00n });
    // Two days of 6,000.00 have cost 12.00, so the later repayment has paid 88.00 of principal.
    expect(await standingOf(loan)).toMatchObject({
      owed: 5_912_00n,
      principal: 5_912_00n,
      overLimit: 912_00n,
      current: 5_900_00n,
    });
    await close(2);
    expect((await work()).map(({ totals }) => totals[0]!.amount)).toEqual([5_00n, 5_00n, 7_91n]);
    await close(3);
    expect(await wrong()).toEqual([]);
  });

  it('is refused for what is no repayment, and while what was left over is spent', async () => {
    const { institution, lend } = await newBank();
    const loan = await lend(100_00n);
    const [fee, paid] = [order(1_00n), order(300_00n, { paysIn: true })];
    await bookFee(loan, fee);
    await repay(loan, paid);
    await client.transfer(
      loan.transfer(77, loan.account('current'), institution.own('cash'), 150_00n),
    );
    const reverse = (repaymentId: bigint) => reverseRepayment(loan, { id: id(), repaymentId });
    expect(await refusal(reverse(fee.id))).toBe('repayment_unknown');
    await expect(reverse(paid.id)).rejects.toThrow('the current account lacks 50.00');
  });
});

describe('a note', () => {
  const note = { reference: '=1+1', text: '<script>房租', metadata: { b: '2', a: '1' } };
  const notesOn = async (loan: Loan, name: 'current' | 'feesDue') =>
    (await Array.fromAsync(client.statement(loan.account(name), { notes: true }))).filter(
      (row) => row.note,
    );

  it.each(Object.keys(SENDS))(
    'of a %s is where the customer looks, and part of the order',
    async (kind) => {
      const { close, lend } = await newBank();
      const loan = await lend(1_000_00n);
      const [send, noted, plain] = [SENDS[kind]!, order(50n, { note }), order(50n)];
      await close(kind === 'correction' ? 1 : 0);
      for (const one of [noted, plain]) await send(loan, one);
      await close(2);
      const rows = await notesOn(loan, kind === 'fee' ? 'feesDue' : 'current');
      expect(rows).toMatchObject([{ amount: 50n, note: { ...note, valueDay: '2024-01-02' } }]);
      const retry = (one: Order, other?: object) => refusal(send(loan, { ...one, note: other }));
      expect(await retry(noted, { ...note, metadata: { a: '1', b: '2' }, partyName: '' })).toBe(
        'done',
      );
      expect(await retry(plain, {})).toBe('done');
      const others = [retry(noted, { ...note, text: 'x' }), retry(noted), retry(plain, note)];
      expect(await Promise.all(others)).toEqual(Array(3).fill('id_used'));
      await client.eraseNotes([rows[0]!.id]);
      expect(await retry(noted, note)).toBe('done');
    },
  );

  it("of a reversal has the repayment's day", async () => {
    const { close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    const paid = order(5_00n, { paysIn: true });
    await repay(loan, paid);
    await close(0);
    await reverseRepayment(loan, { id: id(), repaymentId: paid.id, note });
    expect(await notesOn(loan, 'current')).toMatchObject(
      Array(2).fill({ amount: 5_00n, note: { valueDay: '2024-01-01' } }),
    );
  });

  it.each([
    ['a credit line', 0],
    ['a numbered credit line', 1],
    ['an instalment loan', 2],
  ])('on %s is erased from all transfers by the id of its order', async (_, number) => {
    const { institution, close } = await newBank();
    const contract = { party: await client.partyIn(1), number, product: 1 };
    const plan = { principal: 900_00n, count: 3, every: 2, step: 'days' } as const;
    const { loan } = await (number === 2
      ? openInstalmentLoan(institution, { ...contract, ...plan })
      : openLoan(institution, { ...contract, margin: 0, dueDate: 6, limit: 1_000_00n }));
    const noted = (amount: bigint, text: string) => order(amount, { paysIn: true, note: { text } });
    const [drawn, paid, other] = [
      noted(900_00n, 'draw'),
      noted(50_00n, 'paid'),
      noted(9n, 'other'),
    ];
    const [corrected, reversed] = [noted(7_00n, 'corrected'), noted(1n, 'reversed')];
    await draw(loan, drawn);
    await close(1);
    for (const one of [paid, other]) await repay(loan, one);
    await bookCorrection(loan, { ...corrected, kind: 'repayment', day: FIRST + 1 });
    await reverseRepayment(loan, { ...reversed, repaymentId: paid.id });
    const texts = async () => [
      ...new Set((await notesOn(loan, 'current')).flatMap((row) => row.note!.text || [])),
    ];
    const erase = async (one: bigint) => (await client.eraseNotes([one]))[0]!.status;
    const left = ['draw', 'paid', 'other', 'corrected', 'reversed'];
    expect(await texts()).toEqual(left);
    for (const [i, one] of [drawn, paid].entries()) {
      expect([await erase(one.id), await erase(one.id)]).toEqual(['erased', 'already_erased']);
      expect(await texts()).toEqual(left.slice(i + 1));
    }
    await client.eraseNotes([corrected.id, reversed.id]);
    expect(await texts()).toEqual(['other']);
    // A statement shows the ids of the members.
    const copies = (await notesOn(loan, 'current')).filter((row) => row.note!.text === 'other');
    expect([copies.length > 1, await erase(copies.at(-1)!.id)]).toEqual([true, 'erased']);
    expect(await texts()).toEqual([]);
  });

  it.each(['a credit line', 'an instalment loan'])(
    'of servicing %s is erased too',
    async (kind) => {
      const { institution, liveThrough } = await newBank();
      const contract = { party: await client.partyIn(2), number: 1, product: 1 };
      const plan = { principal: 900_00n, count: 3, every: 2, step: 'days' } as const;
      const { loan } = await (kind === 'a credit line'
        ? openLoan(institution, { ...contract, margin: 0, dueDate: 6, limit: 1_000_00n })
        : openInstalmentLoan(institution, { ...contract, ...plan }));
      await draw(loan, order(900_00n));
      await liveThrough(0);
      const ids: bigint[] = [];
      const noted = () => {
        ids.push(id());
        return { id: ids.at(-1)!, note: { text: `order ${ids.length}` } };
      };
      await chargeFee(loan, { ...noted(), amount: 9_00n });
      await waive(loan, { ...noted(), debt: 'fees', amount: 1_00n });
      await repay(loan, { ...noted(), amount: 400_00n });
      await refundFee(loan, { ...noted(), amount: 2_00n });
      await writeOff(loan, noted());
      const recovery = { ...noted(), amount: 5_00n, paysIn: true };
      await repay(loan, recovery);
      await reverseRepayment(loan, { ...noted(), repaymentId: recovery.id });
      await undoOrder(loan, noted());
      const texts = async (): Promise<Set<string>> => {
        const rows = client.queryTransfers({ ledger: institution.ledger.number, notes: true });
        const all = await Array.fromAsync(rows, ({ note }) => note?.text ?? '');
        return new Set(all.filter((text) => text.startsWith('order ')));
      };
      expect((await texts()).size).toBe(ids.length);
      await client.eraseNotes(ids);
      expect([...(await texts())]).toEqual([]);
    },
  );

  it('stays on a transfer that only names an order', async () => {
    const loan = await (await newBank()).lend(1_000_00n);
    const paid = order(5_00n, { paysIn: true, note });
    await repay(loan, paid);
    const [cash, current] = [loan.institution.own('cash'), loan.account('current')];
    const [first, second] = ['first', 'second'].map((text) => ({
      ...loan.transfer(TransferCode.payment, cash, current, 1n),
      ...{ userData128: paid.id, note: { text } },
    }));
    await client.createTransfers([first!, second!]);
    const texts = async () =>
      (await notesOn(loan, 'current')).flatMap((row) => row.note!.text || []);
    await client.eraseNotes([first!.id]);
    expect(await texts()).toEqual([note.text, note.text, 'second']);
    await client.eraseNotes([paid.id]);
    expect(await texts()).toEqual(['second']);
  });

  it('with a long printed IBAN is the same in a retry', async () => {
    const loan = await (await newBank()).lend(1_00n);
    const one = order(1n, { note: { partyAccount: 'MT84 MALT 0110 0001 2345 MTLC AST0 01S' } });
    await draw(loan, one);
    expect(await refusal(draw(loan, one))).toBe('done');
  });

  it('is refused with its field', async () => {
    const loan = await (await newBank()).lend(1_00n);
    for (const bad of [{ text: 'a\nb' }, { valueDay: '2024-01-01' }])
      await expect(draw(loan, order(1n, { note: bad }))).rejects.toThrow(
        `note.${Object.keys(bad)[0]}: `,
      );
  });
});

describe('a block', () => {
  /** Gives the function that lifts the block. */
  async function blocked(loan: Loan, accountId: bigint, sides: 'debits' | 'credits') {
    const ledger = loan.institution.ledger.number;
    await client.createAccounts([blockAccount(ledger)]);
    const one = block({ id: id(), accountId, ledger, sides, reason: 'Court order' });
    expect((await client.transfer(one)).status).toBe('created');
    return () => client.transfer(liftOf(one, { id: id() }));
  }

  it.each([
    ['current', 'debits', 0, 'done'],
    ['current', 'credits', 0, 'account_blocked'],
    ['undrawn', 'credits', 0, 'done'],
    ['interestDue', 'debits', 1, 'done'],
  ] as const)(
    'on %s for %s uses up no id, and stops no other loan',
    async (name, side, refusals, drawn) => {
      const { close, work, lend, wrong } = await newBank();
      const [loan, other] = [await lend(1_000_00n), await lend(1_000_00n)];
      const lift = await blocked(loan, loan.account(name), side);
      await close(4);
      expect((await work()).at(-1)!.refusals.count).toBe(refusals);
      expect(await chargesOf(other)).toEqual([5_00n]);
      const one = order(100_00n);
      expect(await refusal(repay(loan, one))).toBe('account_blocked');
      expect(await refusal(draw(loan, order(1n)))).toBe(drawn);
      await lift();
      expect(await repay(loan, one)).toMatchObject({ interest: 5_00n });
      const names = [
        `the charge of account ${loan.account('principal')}`,
        `turn 0 of account ${loan.account('undrawn')}`,
      ];
      expect(
        await client.lookupTransfers(names.map((one) => derivedId(FIRST, one, 0))),
      ).toHaveLength(2);
      await close(5);
      expect(await wrong()).toEqual([]);
    },
  );
});

describe('a repayment', () => {
  /** Counts the client's requests of both kinds: single calls, and transfers on its stream. */
  async function callsOf(act: () => Promise<unknown>): Promise<number> {
    const spies = [
      vi.spyOn(ClientCalls.prototype, 'send'),
      vi.spyOn(TransferSubmitter.prototype, 'submit'),
    ];
    // The minute after which the cluster's clock is read again may end at any time.
    const clockReads = vi.spyOn(client, 'topology');
    try {
      await act();
      const all = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
      return all - clockReads.mock.calls.length;
    } finally {
      for (const spy of [...spies, clockReads]) spy.mockRestore();
    }
  }

  it('takes five calls with the loading of its loan, whatever has happened since the last', async () => {
    const { institution, file, close, work, lend } = await newBank();
    const { party } = await lend(1_000_00n);
    const kept = await Institution.load(client, institution.ledger);
    const send = async (one = order(40_00n)) => bookRepayment(await Loan.load(kept, party), one);
    const counts = [await callsOf(send)];
    for (const day of [0, 3]) {
      await close(day);
      counts.push(await callsOf(send), await callsOf(send));
    }
    const terms = [TERMS, { ...TERMS, from: '2024-01-05', rate: '0%' }];
    await openInstitution(client, parseCharter({ ...file, terms }));
    await close(70);
    const last = order(1_00n, { paysIn: true });
    counts.push(await callsOf(() => send(last)), await callsOf(() => send(last)));
    await close(100);
    await work();
    counts.push(await callsOf(async () => expect((await send()).paid.interest).toBe(0n)));
    // The first use of an institution finds the last close.
    expect(counts).toEqual([6, 5, 5, 5, 5, 5, 5, 5]);
  });

  it('is right after more rows than it reads at once', async () => {
    const { institution, close, lend } = await newBank();
    const loan = await lend(500_00n);
    await close(0);
    await repay(loan, order(50n));
    const many = (name: 'principal' | 'interestDue', amount: bigint) =>
      Array.from({ length: 50 }, () =>
        loan.transfer(77, loan.account(name), institution.own('cash'), amount),
      );
    await close(1);
    await client.createTransfers([...many('principal', 10_00n), ...many('interestDue', 1n)]);
    await close(2);
    expect((await repay(loan, order(9_00n))).interest).toBe(50n + 1_00n + 50n);
  });

  it("needs only the loan's unit and that of the control records, like other orders", async () => {
    const { institution, close, lend } = await newBank();
    const unit = institution.unitOf(institution.controlRecords.accountId);
    const { party } = await lend(1_000_00n, unit);
    await close(9);
    // The other unit gets no request until the test is over.
    // oxlint-disable-next-line typescript/unbound-method
    const { request } = Router.prototype;
    const down = vi.spyOn(Router.prototype, 'request').mockImplementation(function (
      this: Router,
      ...asked
    ) {
      return asked[0] === 3 - unit
        ? { cancel: () => {}, mayBeDone: false }
        : request.apply(this, asked);
    });
    onTestFinished(() => down.mockRestore());
    await expect(client.lookupTransfers([1n], { timeoutMs: 50 })).rejects.toThrow(ClientError);
    const loaded = await institutionOf(client, {
      institution: institution.ledger.currency,
    } as never);
    const loan = await Loan.load(loaded, party);
    for (const send of Object.values(SENDS)) {
      const one = order(20_00n, { note: { text: 'rent' } });
      expect([(await send(loan, one)).isNew, (await send(loan, one)).isNew]).toEqual([true, false]);
    }
    expect(await refusal(repay(loan, order(9_000_00n)))).toBe('insufficient_funds');
    await repay(loan, order(9_000_00n, { paysIn: true }));
    await limitTo(loan, 0n);
    expect(await standingOf(loan)).toMatchObject({ owed: 0n, limit: 0n });
  });
});
