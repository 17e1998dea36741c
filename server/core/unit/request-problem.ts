import { subBatchProblem } from '../../../ledger/entry.ts';
import { subBatchKindOf } from '../../../ledger/fields.ts';
import { SubBatchKind, SubBatchWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { NOTE_KEY_WORDS } from '../books/notes.ts';
import { ERASED_IDS_MAX, NOTE_KEYS_MAX, READ_ROWS_MAX } from '../limits.ts';
import { RequestKind, type RequestMessage } from '../peers/messages.ts';
import { BALANCE_QUERY_WORDS } from '../reads/account-balance.ts';
import { stepProblem } from '../reads/consistent-reads.ts';
import { filterProblem } from '../reads/filter.ts';
import { OldNotesWord } from '../reads/old-notes.ts';
import { SEAL_QUERY_WORDS } from '../reads/seal.ts';
import { asWords } from '../words.ts';
import { crossingsQueryProblem } from './open-crossings.ts';
import { splitSubBatches } from './sub-batches.ts';

const ID_BYTES = 16;
const KEY_BYTES = NOTE_KEY_WORDS * WORD_BYTES;

/**
 * Returns why a peer's request is malformed, or null if it is valid. The peer may be broken or run
 * another release. Its request must not crash this process, and nothing that the state machine
 * can't read may enter the log.
 */
export function requestProblem(unit: number, { kind, body }: RequestMessage): string | null {
  const bytes = body.byteLength;
  switch (kind) {
    case RequestKind.propose:
    case RequestKind.bundle:
      return bytes % WORD_BYTES === 0
        ? proposalProblem(unit, asWords(body), kind === RequestKind.bundle)
        : 'not a whole number of words';
    case RequestKind.lookupAccounts:
    case RequestKind.lookupTransfers:
    case RequestKind.locateTransfers:
      return bytes % ID_BYTES === 0 && bytes <= READ_ROWS_MAX * ID_BYTES ? null : 'no list of ids';
    case RequestKind.accountTransfers:
    case RequestKind.queryTransfers:
    case RequestKind.queryAccounts:
      return bytes % WORD_BYTES === 0
        ? filterProblem(asWords(body))
        : 'not a whole number of words';
    case RequestKind.accountBalance:
      return bytes === BALANCE_QUERY_WORDS * WORD_BYTES ? null : 'no balance query';
    case RequestKind.cancel:
      return bytes % WORD_BYTES === 0 ? null : 'no list of refs';
    case RequestKind.openCrossings:
      return bytes % WORD_BYTES === 0
        ? crossingsQueryProblem(asWords(body))
        : 'not a whole number of words';
    case RequestKind.seal:
      return bytes === SEAL_QUERY_WORDS * WORD_BYTES ? null : 'no query of a seal';
    case RequestKind.consistent:
      return bytes % WORD_BYTES === 0 ? stepProblem(asWords(body)) : 'not a whole number of words';
    case RequestKind.members:
      return bytes === 0 ? null : 'members are asked for with nothing';
    case RequestKind.notes:
      return bytes % KEY_BYTES === 0 && bytes <= NOTE_KEYS_MAX * KEY_BYTES
        ? null
        : 'no list of keys';
    case RequestKind.oldNotes: {
      const ids = (bytes - OldNotesWord.ids * WORD_BYTES) / ID_BYTES;
      return Number.isInteger(ids) && ids >= 1 && ids <= ERASED_IDS_MAX ? null : 'no list of ids';
    }
    case RequestKind.rules:
      return bytes === 0 ? null : 'rules are asked for with nothing';
    default:
      return 'its kind is unknown';
  }
}

function proposalProblem(unit: number, words: Uint32Array, isCoalesced: boolean): string | null {
  let subBatches: Uint32Array[];
  try {
    subBatches = splitSubBatches(words);
  } catch (error) {
    return (error as RangeError).message;
  }
  if (isCoalesced && subBatches.length > 1) return 'a bundle has several sub-batches';
  for (const subBatch of subBatches) {
    const problem = subBatchProblem(subBatch);
    if (problem !== null) return problem;
    const kind = subBatchKindOf(subBatch);
    // Only the unit's own leader may propose the other kinds.
    const isAllowed =
      kind === SubBatchKind.createAccounts ||
      kind === SubBatchKind.createTransfers ||
      kind === SubBatchKind.seal ||
      kind === SubBatchKind.keys ||
      kind === SubBatchKind.eraseNotes ||
      (kind === SubBatchKind.decide && subBatch[SubBatchWord.unit] !== unit);
    if (!isAllowed) return `a sub-batch of kind ${kind} is not a peer's to propose`;
  }
  return null;
}
