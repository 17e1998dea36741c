import { clearFlags } from '../../ledger/fields.ts';
import { RECORD_WORDS, TransferFlag, TransferWord } from '../../ledger/layout.ts';
import { concat } from '../../server/core/words.ts';
import type { RunPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import type { World } from '../world/world.ts';
import type { RunningLoad } from './load.ts';
import { Outcome } from './request-log.ts';
import { type NewRequest, RequestKind, type RequestSource, requestAbout } from './requests.ts';

/** Number of newest requests of which parts are resent. */
const RECENT = 32;

/**
 * Wraps another request source, and mixes in resends of some transfers of an earlier request, in
 * another order and so in other chains. Each answer is followed by a read of that request's first
 * debit account, whose unit books last.
 *
 * Only transfers that some unit has booked are resent, as by a client that has seen them in a
 * statement. So a resend books nothing, and the checks count it as a read that may acknowledge.
 */
export function withResending(
  inner: RequestSource,
  plan: RunPlan,
  { requests, wire, accounts }: Pick<RunningLoad, 'requests' | 'wire' | 'accounts'>,
  world: World,
): RequestSource {
  const random = new Random(plan.seed, 'resends');
  const readBacks: NewRequest[] = [];
  const draw = (): NewRequest | null => {
    const recent = Array.from({ length: RECENT }, (_, i) => requests.count - 1 - i).filter(
      (row) => requests.transfers[row]! > 0 && !requests.clashing.has(requests.origin(row)),
    );
    if (recent.length === 0) return null;
    const open = recent.filter((row) => requests.outcome[row] === Outcome.open);
    const target = requests.origin(random.pick(open.length > 0 ? open : recent));
    const all = wire.records(target);
    const recordOf = (member: number) => all.subarray(member * RECORD_WORDS).slice(0, RECORD_WORDS);
    const left = [...Array(requests.transfers[target]).keys()].filter((member) =>
      isBookedAnywhere(world, recordOf(member)),
    );
    const debit = wire.debitOf(target, 0);
    if (left.length === 0 || debit >= accounts.count) return null;
    const takeOne = () => left.splice(random.below(left.length), 1)[0]!;
    const members = Array.from({ length: 1 + random.below(left.length) }, takeOne);
    const records = concat(members.map(recordOf));
    clearFlags(records, records.length - RECORD_WORDS, TransferFlag.linked);
    return { ...requestAbout(RequestKind.resend, debit), target, resent: { members, records } };
  };
  return {
    next: (dueMs) =>
      readBacks.shift() ?? (random.chance(plan.load.resends!) ? draw() : null) ?? inner.next(dueMs),
    booked(row) {
      if (requests.kind[row] !== RequestKind.resend) inner.booked(row);
      else readBacks.push(requestAbout(RequestKind.getAccount, requests.debit[row]!));
    },
  };
}

/** Whether a replica has the transfer in memory. The user data tells apart two with one id. */
function isBookedAnywhere({ hosts }: World, record: Uint32Array): boolean {
  const { userData32 } = TransferWord;
  return hosts
    .flatMap(({ server }) => [...(server?.units ?? [])])
    .map(({ machine }) => machine.findResidentTransfer(record, 0))
    .some((row) => row instanceof Uint32Array && row[userData32] === record[userData32]);
}
