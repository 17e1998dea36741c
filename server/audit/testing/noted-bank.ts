import { create, toBinary } from '@bufbuild/protobuf';
import { RowKind, TransferFlag } from '../../../ledger/layout.ts';
import { NoteSchema } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { clearingId, MadeUpUnit, slotsOf } from './made-up-logs.ts';

const { noted, pending, postPendingTransfer } = TransferFlag;

export const RENT = { reference: '=1+1', text: '<script>房租', metadata: { b: 'c' } };
const content = (note: object): Uint8Array => toBinary(NoteSchema, create(NoteSchema, note));

/**
 * Makes two units whose transfers have notes, sealed three times. Each timestamp is the transfer's id.
 * Epoch 1 has the holds 10 and 11, of which 10 has a note. Epoch 2 has their posts 20 and 21, the
 * crossing 22 with its note in unit 1, and 23, which had been refused with another note before. Epoch 3
 * erases the note of 23.
 */
export function notedBank(): [MadeUpUnit, MadeUpUnit] {
  const slots = slotsOf(9n);
  const [home, far] = [new MadeUpUnit(1, slots), new MadeUpUnit(2, slots)];
  const book = (id: bigint, flags: number, moves: [bigint, bigint], pendingId = 0n) =>
    home.transfer({
      id,
      timestamp: id,
      debit: 1n,
      credit: 2n,
      amount: 5n,
      flags,
      moves,
      pendingId,
    });
  const seal = (epoch: number) => [home, far].map((unit) => unit.seal(epoch));
  for (const id of [1n, 2n]) home.account(id);
  far.account(9n);
  book(10n, pending | noted, [5n, 0n]);
  home.note(10n, 10n, content({ text: 'hotel' }));
  book(11n, pending, [5n, 0n]);
  seal(1);

  book(20n, postPendingTransfer, [-5n, 5n], 10n);
  book(21n, postPendingTransfer, [-5n, 5n], 11n);
  // The entries of the notes then lie in several tiles, and after several marks.
  for (let id = 100n; id < 1_200n; id += 1n) book(id, 0, [0n, 5n]);
  home.note(22n, 22n, content(RENT), 20260131);
  const crossing = { id: 22n, timestamp: 22n, debit: 1n, credit: 9n, amount: 7n, flags: noted };
  home.account(clearingId(1, 2), 1, 1);
  home.transfer({ ...crossing, leg: RowKind.reservation, otherUnit: 2, moves: [7n, 0n] });
  far.account(clearingId(1, 1), 1, 1);
  far.transfer({ ...crossing, leg: RowKind.creditSide, otherUnit: 1, moves: [0n, 7n] });
  home.transfer({ ...crossing, leg: RowKind.debitSide, otherUnit: 2, moves: [-7n, 7n] });
  home.note(23n, 23n, content({ text: 'refused' }));
  home.erase(23n, 23n, 1);
  book(23n, noted, [0n, 5n]);
  home.note(23n, 23n, content({ text: 'clinic' }), 20260201);
  seal(2);

  home.erase(23n, 23n);
  seal(3);
  return [home, far];
}
