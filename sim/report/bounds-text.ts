import type { DrillBounds } from '../plan/bounds.ts';
import { percent } from './html/format.ts';

/**
 * Describes each of a run's pass criteria in words. Safety comes first, because it always applies.
 */
export function boundsText(bounds: DrillBounds): string[] {
  const texts = [`${lossText(bounds)}, and money and histories agree`];
  if (bounds.promoted !== undefined)
    texts.push(bounds.promoted ? 'all former servers stop' : 'the promotion is refused');
  if (bounds.banks !== undefined)
    texts.push(bounds.banks === 1 ? 'one bank books at a time' : 'two banks book for a while');
  const { availability, answeredWithin2s, rtoMs, longestGapMs, p99Ms, failed, failBackMs } = bounds;
  if (bounds.stops !== undefined)
    texts.push(`${bounds.stops} stop while the fault lasts, and resume`);
  if (availability !== undefined) texts.push(`availability is at least ${percent(availability)}`);
  if (answeredWithin2s !== undefined) {
    texts.push(`${percent(answeredWithin2s)} of requests are answered within 2 s`);
  }
  if (rtoMs !== undefined) texts.push(`units that were hit are served again within ${rtoMs} ms`);
  if (longestGapMs !== undefined)
    texts.push(`no unit that is asked goes without a success for ${longestGapMs} ms`);
  if (p99Ms !== undefined) texts.push(`99 % are answered within ${p99Ms} ms`);
  if (bounds.longestAnswerMs !== undefined)
    texts.push(`all are answered within ${bounds.longestAnswerMs} ms`);
  if (failed !== undefined)
    texts.push(failed === 0 ? 'no request fails' : `at most ${failed} fail`);
  if (failBackMs !== undefined) {
    texts.push(
      `all leaders are back in their zones ${failBackMs / 1_000} s after the end of the faults`,
    );
  }
  return [...texts, ...loadTexts(bounds)];
}

function lossText({ promoted, rpoMs }: DrillBounds): string {
  if (promoted !== true || rpoMs === 0) return 'nothing acknowledged is lost';
  if (rpoMs === undefined) return 'nothing acknowledged before resendFrom is lost';
  return `only what was acknowledged in the last ${rpoMs} ms is lost`;
}

function loadTexts(bounds: DrillBounds): string[] {
  const { leadersMoved, unknown, timesSent } = bounds;
  const { surgeGoodput, surgeSmallP99Ms, calmAfterSurgeMs } = bounds;
  const texts: string[] = [];
  if (leadersMoved !== undefined)
    texts.push(
      leadersMoved === 0 ? 'no leader moves' : `leaders move at most ${leadersMoved} times`,
    );
  if (unknown !== undefined)
    texts.push(
      unknown === 0
        ? 'clients learn of each request whether it was done'
        : `clients learn of all but ${percent(unknown)} of requests whether they were done`,
    );
  if (timesSent !== undefined)
    texts.push(`each request is sent ${timesSent} times at most on average`);
  if (surgeGoodput !== undefined)
    texts.push(`the surge gets ${percent(surgeGoodput)} of the answers that the best seconds give`);
  if (surgeSmallP99Ms !== undefined)
    texts.push(`99 % of what small clients ask meanwhile is answered within ${surgeSmallP99Ms} ms`);
  if (calmAfterSurgeMs !== undefined)
    texts.push(`answers are as fast as before ${calmAfterSurgeMs / 1_000} s after the surge`);
  return texts;
}
