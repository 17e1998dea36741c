import { expect, it } from 'vitest';
import { asEntryWords } from '../entry.ts';
import { EntryBuilder } from '../entry-builder.ts';
import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  CrossingKind,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RuleVersion,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import { Machine } from '../machine/machine.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import { type Command, packCommand, unpackResults } from '../testing/commands.ts';
import { accountOf, transferOf } from '../testing/records.ts';
import { accountIn, dealtSlots } from '../testing/slots.ts';
import { emptyImage } from '../write-batch.ts';

const OPEN_MAX = 1 << 18;
const UNFINISHED_MAX = 1 << 24;
const debit = accountIn(1, 0);
const elsewhere = Number(accountIn(2, 0));

/**
 * Returns unit 1 with unanswered crossings to unit 2: the given number of resolutions, the last
 * with the given sequence.
 */
function waiting(
  open: number,
  last: number,
  ruleVersion: number = RuleVersion.last,
): (command: Command) => number[] {
  const channels = new Uint32Array(CHANNEL_ROW_WORDS);
  channels[ChannelRowWord.otherUnit] = 2;
  channels[ChannelRowWord.lastSequence] = last;
  const opened = new Uint32Array(open * OPEN_ROW_WORDS);
  for (let i = 0, at = 0; i < open; i += 1, at += OPEN_ROW_WORDS) {
    opened[at + OpenRowWord.farUnit] = 2;
    opened[at + OpenRowWord.kindAndFlags] = CrossingKind.resolution;
    opened[at + OpenRowWord.sequence] = i + 1;
    opened[at + OpenRowWord.record + TransferWord.pendingId] = 1_000 + i;
    // Neither account is of this unit, so it need not exist.
    opened[at + OpenRowWord.record + TransferWord.debitAccountId] = elsewhere;
    opened[at + OpenRowWord.record + TransferWord.creditAccountId] = elsewhere;
  }
  const image = { ...emptyImage(1), slots: dealtSlots(3), channels, opened };
  const idFilter = { bytesMax: () => 256, windowIds: 20 };
  const options = { unit: 1, residentTransfersMax: 100, idFilter, hashSeed: 1 };
  const machine = Machine.load(options, image);
  return (command) => {
    const builder = new EntryBuilder();
    builder.add(packCommand(command));
    const time = machine.lastTimestamp + 1n;
    const payload = asEntryWords(builder.finish(time, ruleVersion));
    machine.missing(payload);
    const results = machine.apply(machine.index + 1, 1, payload, [], []);
    return unpackResults(results, 0).map(({ status }) => status);
  };
}

it.each([
  ['as many are open as there may be', OPEN_MAX, OPEN_MAX],
  ['one is open for longer than all others take that may be remembered', 1, UNFINISHED_MAX],
])('new crossings wait while %s', (_, open, last) => {
  const apply = waiting(open, last);
  const accounts = [debit, accountIn(1, 1)].map((id) => accountOf({ id }));
  apply({ kind: 'accounts', events: accounts, balances: false });
  const { in_flight, crossing_opened } = InternalStatus;
  const { created, linked_event_failed } = TransferStatus;
  const crossing = transferOf({ id: 1n, debit, credit: accountIn(2, 0) });
  const other = transferOf({ id: 2n, debit, credit: accountIn(3, 0) });
  const local = transferOf({ id: 3n, debit, credit: accountIn(1, 1) });
  const events = [crossing, other, local];
  expect(apply({ kind: 'transfers', events, balances: false })).toEqual([
    in_flight,
    crossing_opened,
    created,
  ]);
  const chain = [
    { ...local, id: 4n, flags: TransferFlag.linked },
    { ...crossing, id: 5n },
  ];
  const all = { kind: 'transfers', events: chain, balances: false, overUnits: true } as const;
  expect(apply(all)).toEqual([in_flight, linked_event_failed]);
  const items = [{ sequence: 1n, status: created }];
  apply({ kind: 'complete', farUnit: 2, items, balances: false });
  expect(apply({ kind: 'transfers', events: [crossing], balances: false })).toEqual([
    crossing_opened,
  ]);
});

it('nothing waits under the first rule version, so its logs replay unchanged', () => {
  const apply = waiting(OPEN_MAX, OPEN_MAX, RuleVersion.first);
  apply({ kind: 'accounts', events: [accountOf({ id: debit })], balances: false });
  const events = [transferOf({ id: 1n, debit, credit: accountIn(2, 0) })];
  const statuses = apply({ kind: 'transfers', events, balances: false });
  expect(statuses).toEqual([InternalStatus.crossing_opened]);
});
