import { EntryKind } from '../../consensus/types.ts';
import { isChainMember } from '../../ledger/crossing-kind.ts';
import { type ChainMembers, forwardedMembers } from '../../ledger/crossings/members.ts';
import { readEntry } from '../../ledger/entry.ts';
import { RECORD_WORDS, SubBatchKind } from '../../ledger/layout.ts';
import { EntryUnpacker } from '../../ledger/packed-entry.ts';
import type { OldUnit, ProgressYield } from './old-cluster.ts';

const READ_BYTES = 1 << 20;

/**
 * One attempt at a chain of linked accounts or transfers that spans units, as found in a unit's
 * Raft log. It may have failed.
 */
export interface LoggedChain {
  /** The chain's packed accounts or transfers. Valid only until the next chain is yielded. */
  readonly members: ChainMembers;
  readonly askedBy: number;
}

/**
 * Yields the requests in which other shards (units) asked this one to commit or refuse a group of
 * linked accounts or transfers. It reads the Raft log entries that the failover lost, as far as
 * they still exist. Only the log, not the database, records which accounts or transfers formed a
 * group.
 */
export async function* loggedChains(
  { unit, log, keptIndex }: OldUnit,
  pause: ProgressYield,
): AsyncGenerator<LoggedChain> {
  const unpacker = new EntryUnpacker();
  const end = log.lastIndex() + 1;
  for (let index = Math.max(log.firstIndex(), keptIndex + 1); index < end;) {
    await pause(`unit ${unit}: looking for chains at entry ${index} of ${end - 1}`);
    const entries = log.entries(index, end, READ_BYTES);
    index += entries.length;
    for (const { kind, payload } of entries) {
      if (kind === EntryKind.command) yield* chainsIn(unpacker.wordsOf(payload));
    }
  }
}

/** Returns a copy of each packed account or transfer of a logged chain. */
export function recordsOf({ words, at, stride, count }: ChainMembers): Uint32Array[] {
  const starts = Array.from({ length: count }, (_, i) => at + i * stride);
  return starts.map((start) => words.slice(start, start + RECORD_WORDS));
}

function* chainsIn(words: Uint32Array): Generator<LoggedChain> {
  for (const subBatch of readEntry(words).subBatches) {
    if (subBatch.kind !== SubBatchKind.decide) continue;
    for (let item = 0; item < subBatch.count;) {
      const members = forwardedMembers(subBatch, words, item, 0);
      item += members.count;
      if (isChainMember(members.kind) && members.provisional === 0)
        yield { members, askedBy: subBatch.unit };
    }
  }
}
