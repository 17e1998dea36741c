import { decodeJson } from '../json-words.ts';
import { RequestKind, type RequestMessage } from '../peers/messages.ts';
import { layoutRequestProblem } from '../placement/request.ts';
import type { LedgerDefinition } from '../topology.ts';
import { asWords } from '../words.ts';
import { accessRequestProblem } from './access-change.ts';
import { changeProblem } from './cluster-change.ts';
import { feedReportProblem } from './feeds.ts';
import { horizonProblem } from './horizon.ts';
import { ledgerProblem } from './ledger-definition.ts';

/**
 * The u32 words before the name in an encoded ledger: its number; its scale (1 byte) and currency
 * code (3 bytes, or zeros); and the name's length in bytes. The name is zero-padded to whole words.
 */
const HEADER_WORDS = 3;
const WORD_BYTES = 4;
const CODE_BYTES = 3;

export function encodeLedgers(ledgers: readonly LedgerDefinition[]): Uint32Array {
  const names = ledgers.map(({ currency }) => new TextEncoder().encode(currency));
  let length = 0;
  for (const name of names) length += HEADER_WORDS + nameWords(name.length);
  const words = new Uint32Array(length);
  let at = 0;
  ledgers.forEach(({ ledger, scale, currencyCode = '' }, i) => {
    const name = names[i]!;
    words[at] = ledger;
    words[at + 1] = scale;
    new Uint8Array(words.buffer, (at + 1) * WORD_BYTES + 1, CODE_BYTES).set(
      new TextEncoder().encode(currencyCode),
    );
    words[at + 2] = name.length;
    new Uint8Array(words.buffer, (at + HEADER_WORDS) * WORD_BYTES, name.length).set(name);
    at += HEADER_WORDS + nameWords(name.length);
  });
  return words;
}

/**
 * Decodes the output of `encodeLedgers`. Throws RangeError or TypeError if the words are malformed.
 */
export function decodeLedgers(words: Uint32Array): LedgerDefinition[] {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  const ledgers: LedgerDefinition[] = [];
  for (let at = 0; at < words.length;) {
    const nameBytes = words[at + 2];
    const end = at + HEADER_WORDS + nameWords(nameBytes ?? Number.POSITIVE_INFINITY);
    if (nameBytes === undefined || end > words.length) throw new RangeError('a ledger is cut off');
    const name = words.slice(at + HEADER_WORDS, end);
    const code = new Uint8Array(words.slice(at + 1, at + 2).buffer, 1, CODE_BYTES);
    ledgers.push({
      ledger: words[at]!,
      scale: words[at + 1]! & 0xff,
      currency: decoder.decode(new Uint8Array(name.buffer, 0, nameBytes)),
      ...(code.some(Boolean) && { currencyCode: decoder.decode(code) }),
    });
    at = end;
  }
  return ledgers;
}

/**
 * Returns why a peer's request to the cluster's metadata group is malformed, or null. The sender
 * may be faulty, or run another release.
 */
export function registryRequestProblem({ kind, body }: RequestMessage): string | null {
  switch (kind) {
    case RequestKind.listLedgers:
      return body.byteLength === 0 ? null : 'a list of ledgers is asked for with nothing';
    case RequestKind.createLedger:
      return createProblem(body);
    case RequestKind.changeCluster:
      return changeBodyProblem(body, changeProblem);
    case RequestKind.changeLayout:
      return changeBodyProblem(body, layoutRequestProblem);
    case RequestKind.changeAccess:
      return changeBodyProblem(body, accessRequestProblem);
    case RequestKind.changeHorizon:
      return changeBodyProblem(body, horizonProblem);
    case RequestKind.reportFeed:
      return changeBodyProblem(body, feedReportProblem);
    default:
      return 'its kind is unknown';
  }
}

function createProblem(body: Uint8Array): string | null {
  let ledgers: LedgerDefinition[];
  try {
    ledgers = decodeLedgers(asWords(body));
  } catch (error) {
    return (error as Error).message;
  }
  const [ledger] = ledgers;
  if (ledger === undefined || ledgers.length > 1) return 'not one ledger';
  return ledgerProblem(ledger);
}

function changeBodyProblem<Change>(
  body: Uint8Array,
  problemOf: (change: Change) => string | null,
): string | null {
  try {
    const change = decodeJson(asWords(body));
    return change === null ? 'no change' : problemOf(change as Change);
  } catch (error) {
    return (error as Error).message;
  }
}

function nameWords(bytes: number): number {
  return Math.ceil(bytes / WORD_BYTES);
}
