import {
  ArchivedError,
  ClientError,
  type EvenkeelClient,
  TransferFlag,
} from '../../client/index.ts';
import { loanKeyOf } from './bank-chains.ts';
import type { LostChain, LostTransfer } from './chain.ts';
import { lookUpUnarchived } from './successor.ts';
import type { SalvageLine } from './verdict.ts';

/** Maximum number of ids in one call of `eraseNotes`. */
const IDS_AT_ONCE = 256;
/**
 * Upper bound on the time span of the transfers of one loan command, such as a repayment. They have
 * consecutive timestamps, 1 ns apart.
 */
const ORDER_NS_MAX = 100n;

/**
 * Keeps an erased remittance text (note) from coming back. A loan command, such as a repayment,
 * stores its text on several linked transfers. If the lost cluster erased one copy, this returns
 * the transfers without any. If the new cluster has booked the command too, the ids of its
 * transfers with a text are added to `erased`, to be erased later.
 */
export async function withOrderErased(
  chain: LostChain<LostTransfer>,
  successor: Pick<EvenkeelClient, 'lookupTransfers' | 'queryTransfers'>,
  erased: Set<bigint>,
): Promise<LostChain<LostTransfer>> {
  if (!chain.members.some(({ lostNote }) => lostNote === 'erased') || !loanKeyOf(chain))
    return chain;
  const { id, ledger, code } = chain.members[0]!.event;
  const [head] = await lookUpUnarchived(successor, [id]);
  if (head?.ledger === ledger && head.code === code) {
    const times = { from: head.timestamp, to: head.timestamp + ORDER_NS_MAX };
    const others = successor.queryTransfers({ ledger, userData128: id, ...times });
    for (const one of [head, ...(await Array.fromAsync(others))])
      if ((one.flags & TransferFlag.noted) !== 0) erased.add(one.id);
  }
  const members = chain.members.map((member) => {
    const { note, ...event } = member.event;
    if (note === undefined) return member;
    const left = note.valueDay === undefined ? {} : { note: { valueDay: note.valueDay } };
    return { ...member, event: { ...event, ...left }, lostNote: 'erased' as const };
  });
  return { ...chain, members };
}

/**
 * Yields a report line for each erasure of a remittance text (note) in the lost cluster, and with
 * `book` repeats it in the new (successor) cluster. An erasure is `missing` if the successor has a
 * text for that id, even with another timestamp, because programs resend lost transfers.
 * No read shows whether an archived transfer's text is still kept, so it counts as missing until an
 * erasure has been tried.
 */
export async function* salvageErasures(
  transferIds: readonly bigint[],
  successor: Pick<EvenkeelClient, 'lookupTransfers' | 'eraseNotes'>,
  { book, mayErase }: { readonly book: boolean; readonly mayErase: boolean },
): AsyncGenerator<SalvageLine> {
  for (let at = 0; at < transferIds.length; at += IDS_AT_ONCE) {
    const ids = transferIds.slice(at, at + IDS_AT_ONCE);
    let missing = await withText(successor, ids);
    let done: Pick<SalvageLine, 'notSent' | 'outcome' | 'status'> = {};
    if (!mayErase) done = { notSent: 'needs_compliance' };
    else if (book && missing.length > 0) [missing, done] = await erase(successor, missing);
    for (const id of ids) {
      const line = { kind: 'erasure', event: { id }, committed: true } as const;
      yield missing.includes(id)
        ? { ...line, state: 'missing', ...done }
        : { ...line, state: 'present' };
    }
  }
}

async function withText(
  successor: Pick<EvenkeelClient, 'lookupTransfers'>,
  ids: readonly bigint[],
): Promise<readonly bigint[]> {
  try {
    return (await successor.lookupTransfers(ids, { notes: true }))
      .filter(
        ({ flags, note }) => (flags & TransferFlag.noted) !== 0 && !note?.erased && !note?.archived,
      )
      .map(({ id }) => id);
  } catch (error) {
    if (!(error instanceof ArchivedError)) throw error;
    if (ids.length === 1) return ids;
    return (await Array.fromAsync(ids, (id) => withText(successor, [id]))).flat();
  }
}

/**
 * Erases these transfers' notes in the successor cluster. Returns the ids that had a text (all of
 * them if refused), and the outcome.
 */
async function erase(
  successor: Pick<EvenkeelClient, 'eraseNotes'>,
  ids: readonly bigint[],
): Promise<[readonly bigint[], Pick<SalvageLine, 'outcome' | 'status'>]> {
  try {
    const erased = (await successor.eraseNotes(ids)).filter(({ status }) => status === 'erased');
    return [erased.map(({ id }) => id), { outcome: 'booked' }];
  } catch (error) {
    // Under four eyes, the message names the request that a second person must approve.
    if (!(error instanceof ClientError) || error.code !== 'failed_precondition') throw error;
    return [ids, { outcome: 'refused', status: error.message }];
  }
}
