import { describe, expect, it } from 'vitest';
import { RESULT_WORDS, ResultWord } from '../../../ledger/layout.ts';
import {
  AccountBit,
  accountOf,
  Flag,
  spreadId,
  type TransferFields,
  transferOf,
  U128_MAX,
} from '../../../ledger/model/fields.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import type { Result } from '../../../ledger/testing/commands.ts';
import { packTransfers } from '../../../ledger/testing/records.ts';
import { accountIn } from '../../../ledger/testing/slots.ts';
import { FORWARDED_IDS_MAX, READ_WAIT_MS_MAX } from '../limits.ts';
import { CoalescedRequest } from './coalesced-request.ts';
import { BareCluster } from './testing/bare-cluster.ts';

// `a` and `c` are in unit 1, `b` and `d` in unit 2, and `e` and `f` in unit 3.
const [a, c, b, d, e, f] = [1, 2, 3].flatMap((unit) => [
  accountIn(unit, 0),
  accountIn(unit, 1),
]) as [bigint, bigint, bigint, bigint, bigint, bigint];
const fees = spreadId(0);
const NAMES = new Map(
  Object.entries(TransferStatus).map(([name, status]) => [status as number, name]),
);

let lastId = 0n;
const pay = (debit: bigint, credit: bigint, flags = 0) =>
  transferOf({ id: ++lastId, debit, credit, amount: 10n, flags });
const linked = (debit: bigint, credit: bigint) => pay(debit, credit, Flag.linked);
const post = ({ id, debit, credit }: TransferFields) => ({
  ...pay(debit, credit, Flag.post),
  amount: U128_MAX,
  pendingId: id,
});
const names = (results: readonly Result[] | null) =>
  results?.map(({ status }) => NAMES.get(status));

function setUp() {
  const cluster = new BareCluster(1);
  cluster.createAccounts([
    ...[a, b, c, d, e, f].map((id) => accountOf({ id })),
    accountOf({ id: fees, flags: AccountBit.spread }),
  ]);
  const isOpenIn = (unit: number) => cluster.of(unit).plain.openCrossingCount > 0;
  /** Sends a request that starts in unit 1, and stops that unit until all others have booked. */
  const bookElsewhere = (events: readonly TransferFields[]) => {
    cluster.down.add(2);
    cluster.send(events);
    cluster.runUntil(() => isOpenIn(1));
    cluster.down.add(1).delete(2);
    cluster.run(200);
    expect([1, 2, 3].map(isOpenIn)).toEqual([true, false, false]);
  };
  /** Sends a request, which must get no answer before unit 1 has gone on and booked its part. */
  const answerTo = (events: readonly TransferFields[], balances = false) => {
    const call = cluster.send(events, balances);
    cluster.run(500);
    expect(call).toEqual({ results: null, error: null });
    cluster.down.clear();
    const results = cluster.finish(call);
    expect(isOpenIn(1)).toBe(false);
    return results;
  };
  return { cluster, bookElsewhere, answerTo };
}

describe('no result cites a transfer before all its units have booked it', () => {
  const [first, last] = [linked(a, b), pay(b, c)];
  const [local, far, middle] = [pay(b, d), pay(e, c), linked(e, f)];
  const [single, fee] = [pay(a, b), pay(b, fees)];
  const capped = pay(b, a, Flag.balancingCredit);
  const hold = pay(b, c, Flag.pending);

  it.each<[string, TransferFields[], TransferFields[], string[]]>([
    ['a member sent alone', [first, last], [last], ['exists']],
    ['a member within one unit', [first, local], [local], ['exists']],
    ['a member that pays a spread account', [first, fee], [fee], ['exists']],
    ['a member in the third unit', [first, far], [far], ['exists']],
    ['a member in the second of three units', [first, middle, local], [local], ['exists']],
    [
      'the end of a chain',
      [first, middle, last],
      [middle, last],
      ['exists', 'linked_event_failed'],
    ],
    [
      'a member in another chain',
      [first, last],
      [linked(b, d), last],
      ['linked_event_failed', 'exists'],
    ],
    [
      'a member that a further unit finds',
      [first, local],
      [linked(e, f), local],
      ['linked_event_failed', 'exists'],
    ],
    [
      'a chain in reverse',
      [first, last],
      [
        { ...last, flags: Flag.linked },
        { ...first, flags: 0 },
      ],
      ['exists_with_different_flags', 'linked_event_failed'],
    ],
    [
      'a member with another amount',
      [first, last],
      [{ ...last, amount: 1n }],
      ['exists_with_different_amount'],
    ],
    [
      'the id of a single transfer, in its credit unit',
      [single],
      [{ ...single, debit: d }],
      ['exists_with_different_debit_account_id'],
    ],
    [
      'a transfer that started at its credit account, in a chain',
      [capped],
      [linked(b, d), capped],
      ['linked_event_failed', 'exists'],
    ],
    [
      'too large a post of a member',
      [first, hold],
      [{ ...post(hold), amount: 11n }],
      ['exceeds_pending_transfer_amount'],
    ],
  ])('%s', (_, sent, again, statuses) => {
    const { bookElsewhere, answerTo } = setUp();
    bookElsewhere(sent);
    expect(names(answerTo(again))).toEqual(statuses);
  });

  it('a post in a chain, and a second post of its hold', () => {
    for (const isSame of [true, false]) {
      const { cluster, bookElsewhere, answerTo } = setUp();
      const posting = post(hold);
      cluster.createTransfers([hold]);
      bookElsewhere([first, posting]);
      const status = isSame ? 'exists' : 'pending_transfer_already_posted';
      expect(names(answerTo([isSame ? posting : post(hold)]))).toEqual([status]);
    }
  });

  it.each([2, 3])('after a change of the leader of unit %i', (unit) => {
    const { cluster, bookElsewhere, answerTo } = setUp();
    const member = unit === 2 ? local : pay(e, f);
    bookElsewhere([first, middle, member]);
    cluster.failOver(unit);
    expect(names(answerTo([member]))).toEqual(['exists']);
  });

  it('after a change of the leader that has passed the chain on', () => {
    const { cluster, answerTo } = setUp();
    cluster.down.add(3);
    cluster.send([first, middle, local]);
    cluster.runUntil(() => cluster.of(2).plain.openCrossingCount > 0);
    cluster.down.add(1).delete(3);
    cluster.failOver(2);
    expect(names(answerTo([local]))).toEqual(['exists']);
  });

  it('after more chains than the leader remembers', () => {
    const { cluster, bookElsewhere, answerTo } = setUp();
    bookElsewhere([first, last]);
    for (let sent = 0; sent <= FORWARDED_IDS_MAX + 8_000; sent += 8_000) {
      const others = Array.from({ length: 7_999 }, () => linked(e, f));
      cluster.createTransfers([...others, pay(e, d)]);
    }
    expect(names(answerTo([last]))).toEqual(['exists']);
  });

  it('`exists` from a further unit has the timestamp of the booked transfer', () => {
    const { cluster } = setUp();
    const [booked] = cluster.createTransfers([local]);
    const [, again] = cluster.createTransfers([linked(e, f), local]);
    expect(again).toMatchObject({ status: TransferStatus.exists, timestamp: booked!.timestamp });
  });

  it('the balances in the answer include the transfer', () => {
    const { bookElsewhere, answerTo } = setUp();
    bookElsewhere([first, last]);
    const [result] = answerTo([last], true);
    expect(result).toMatchObject({ debit: [0n, 10n, 0n, 10n], credit: [0n, 0n, 0n, 10n] });
  });

  it('a coalesced request leaves it to be sent alone, and answers the others', () => {
    const { cluster, bookElsewhere } = setUp();
    bookElsewhere([first, last]);
    let statuses: number[] | null = null;
    const done = (_: unknown, results: Uint32Array) => {
      statuses = [0, 1].map((event) => results[event * RESULT_WORDS + ResultWord.status]!);
    };
    const records = packTransfers([last, pay(b, d)]);
    new CoalescedRequest(cluster.context, records, 2, () => {}, done).start(2);
    cluster.runUntil(() => statuses !== null);
    expect(statuses).toEqual([0, TransferStatus.created]);
  });

  it('the wait ends with an error that allows a retry', () => {
    const { cluster, bookElsewhere } = setUp();
    bookElsewhere([first, last]);
    const call = cluster.send([last]);
    cluster.run(READ_WAIT_MS_MAX + 200);
    expect(call.error).toMatchObject({ code: 'unavailable', nothingDone: false });
  });
});

describe('a whole retry needs only the unit that it starts in', () => {
  const hold = pay(a, b, Flag.pending);
  const requests = [[pay(a, b)], [hold], [post(hold)], [linked(a, b), linked(e, c), pay(b, c)]];
  const repeatAll = (cluster: BareCluster) =>
    requests.map((events) => names(cluster.createTransfers(events))![0]);

  it('under the leader that booked it', () => {
    const { cluster } = setUp();
    repeatAll(cluster);
    cluster.down.add(2).add(3);
    expect(repeatAll(cluster)).toEqual(requests.map(() => 'exists'));
  });

  it('under a later leader, once that has heard from the other units', () => {
    const { cluster } = setUp();
    repeatAll(cluster);
    cluster.failOver(1);
    cluster.createTransfers(requests[0]!);
    cluster.run(200);
    cluster.down.add(2).add(3);
    expect(repeatAll(cluster)).toEqual(requests.map(() => 'exists'));
  });

  it('at once under a later leader, if the transfer has no other unit', () => {
    const { cluster } = setUp();
    const local = pay(a, c);
    cluster.createTransfers([local]);
    cluster.failOver(1);
    cluster.down.add(2).add(3);
    expect(names(cluster.createTransfers([local, { ...local, amount: 1n }]))).toEqual([
      'exists',
      'exists_with_different_amount',
    ]);
  });
});
