import { timingSafeEqual } from 'node:crypto';
import type { AuditKeys } from '../../audit/signing/keys.ts';

/**
 * The notice that a disaster promotion has replaced cluster `formerId` with `successorId`. It makes
 * the old cluster's servers stop.
 */
export interface PromotionNotice {
  readonly formerId: string;
  readonly successorId: string;
  /** The time of the promotion, in ms since 1970. */
  readonly atMs: number;
}

/**
 * Maximum signatures on the notice that tells a replaced cluster's servers to stop. It is signed
 * once with each of the newest audit secrets, and must fit into the text of a refused handshake.
 */
const SIGNATURES_MAX = 8;
const SIGNATURE_BYTES = 16;
const NOTICE =
  /superseded\/1\/([0-9a-f]{32})\/([0-9a-f]{32})\/(\d{1,15})((?:\/\d{1,6}-[0-9a-f]{32}){0,8})/;

/**
 * Encodes and signs a promotion notice with the superseded cluster's audit keys. If `keys` is null,
 * the notice is unsigned and stops no server.
 */
export function makeNotice(notice: PromotionNotice, keys: AuditKeys | null): string {
  const body = bodyOf(notice);
  const generations = Array.from({ length: keys?.generations ?? 0 }, (_, i) => i);
  const signatures = generations
    .slice(keys?.retiredGenerations)
    .slice(-SIGNATURES_MAX)
    .map((generation) => `/${generation}-${sign(body, keys!, generation).toString('hex')}`);
  return body + signatures.join('');
}

/** Extracts a promotion notice from a text without verifying its signatures, or returns null. */
export function findNotice(text: string): (PromotionNotice & { readonly text: string }) | null {
  const found = NOTICE.exec(text);
  if (found === null) return null;
  return { formerId: found[1]!, successorId: found[2]!, atMs: Number(found[3]), text: found[0] };
}

/**
 * Whether `text` has a promotion notice about this cluster, signed with its audit secret. Secrets
 * older than `generationInUse` don't count, because they may have been replaced after a leak.
 */
export function isValidNotice(
  text: string,
  clusterId: string,
  keys: AuditKeys,
  generationInUse: number,
): boolean {
  const notice = findNotice(text);
  if (notice?.formerId !== clusterId) return false;
  return [...notice.text.matchAll(/\/(\d+)-(\w+)/g)].some(([, number, signature]) => {
    const generation = Number(number);
    if (
      generation < Math.max(generationInUse, keys.retiredGenerations) ||
      generation >= keys.generations
    )
      return false;
    return timingSafeEqual(sign(bodyOf(notice), keys, generation), Buffer.from(signature!, 'hex'));
  });
}

function bodyOf({ formerId, successorId, atMs }: PromotionNotice): string {
  return `superseded/1/${formerId}/${successorId}/${Math.floor(atMs)}`;
}

function sign(body: string, keys: AuditKeys, generation: number): Buffer {
  return Buffer.from(keys.noticeSignature(body, generation).subarray(0, SIGNATURE_BYTES));
}
