import { timingSafeEqual } from 'node:crypto';
import type { AuditKeys } from '../../audit/signing/keys.ts';

/** What the servers of a former cluster are told. */
export interface Notice {
  readonly formerId: string;
  readonly successorId: string;
  /** The time of the promotion, in ms since 1970. */
  readonly atMs: number;
}

/** A notice is signed with each of this many newest secrets, and must fit into a peer's refusal. */
const SIGNATURES_MAX = 8;
const SIGNATURE_BYTES = 16;
const NOTICE =
  /superseded\/1\/([0-9a-f]{32})\/([0-9a-f]{32})\/(\d{1,15})((?:\/\d{1,6}-[0-9a-f]{32}){0,8})/;

/**
 * Makes `Former.notice`. `keys` are those of the former cluster. If that had no secret, the notice
 * has no signature and stops no server.
 */
export function makeNotice(notice: Notice, keys: AuditKeys | null): string {
  const body = bodyOf(notice);
  const generations = Array.from({ length: keys?.generations ?? 0 }, (_, i) => i);
  const signatures = generations
    .slice(-SIGNATURES_MAX)
    .map((generation) => `/${generation}-${sign(body, keys!, generation).toString('hex')}`);
  return body + signatures.join('');
}

/** Finds a notice within a text, without checking its signatures. */
export function findNotice(text: string): (Notice & { readonly text: string }) | null {
  const found = NOTICE.exec(text);
  if (found === null) return null;
  return { formerId: found[1]!, successorId: found[2]!, atMs: Number(found[3]), text: found[0] };
}

/**
 * True if the notice is about this cluster and signed with its secret. Secrets before
 * `generationInUse` don't count, since they may have been replaced because of a leak.
 */
export function isOwnNotice(
  text: string,
  clusterId: string,
  keys: AuditKeys,
  generationInUse: number,
): boolean {
  const notice = findNotice(text);
  if (notice?.formerId !== clusterId) return false;
  return [...notice.text.matchAll(/\/(\d+)-(\w+)/g)].some(([, number, signature]) => {
    const generation = Number(number);
    if (generation < generationInUse || generation >= keys.generations) return false;
    return timingSafeEqual(sign(bodyOf(notice), keys, generation), Buffer.from(signature!, 'hex'));
  });
}

function bodyOf({ formerId, successorId, atMs }: Notice): string {
  return `superseded/1/${formerId}/${successorId}/${Math.floor(atMs)}`;
}

function sign(body: string, keys: AuditKeys, generation: number): Buffer {
  return Buffer.from(keys.noticeSignature(body, generation).subarray(0, SIGNATURE_BYTES));
}
