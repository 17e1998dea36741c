import { expect, test } from 'vitest';
import { makeNotice } from './notice.ts';
import { NOTICE_ACCEPTED, NoticeSender, OTHER_CLUSTER } from './notice-sender.ts';

const DAY_MS = 86_400_000;
const ANSWERS: Readonly<Record<string, string | null>> = {
  stops: NOTICE_ACCEPTED,
  away: null,
  older: 'unknown server: 0 is not configured here',
  stranger: OTHER_CLUSTER,
  member: NOTICE_ACCEPTED,
};
const [formerId, successorId] = ['a'.repeat(32), 'b'.repeat(32)];
const FORMER = {
  ...{ clusterId: formerId, resendFrom: '0', isLossless: false, events: [] },
  peerAddresses: Object.keys(ANSWERS),
  notice: makeNotice({ formerId, successorId, atMs: 0 }, null),
};

/** Polls every 5 s for 10 minutes. */
async function tenMinutesFrom(fromMs: number): Promise<[Record<string, number>, string[]]> {
  const calls: Record<string, number> = {};
  const lines: string[] = [];
  const tell = (address: string) => {
    calls[address] = (calls[address] ?? 0) + 1;
    return Promise.resolve(ANSWERS[address]!);
  };
  const herald = new NoticeSender(tell, (level, _, fields) =>
    lines.push(`${level} ${String(fields!.address)}`),
  );
  for (let ms = 0; ms < 600_000; ms += 5_000) {
    herald.poll([FORMER], ['member'], fromMs + ms);
    await Promise.resolve();
  }
  return [calls, lines];
}

test("a predecessor cluster's addresses are called until they confirm, less often later, and quietly", async () => {
  expect(await tenMinutesFrom(0)).toEqual([
    { stops: 1, away: 120, older: 2, stranger: 2 },
    ['info stops', 'warn older'],
  ]);
  expect((await tenMinutesFrom(2 * DAY_MS))[0]).toMatchObject({ away: 10 });
  expect(await tenMinutesFrom(91 * DAY_MS)).toEqual([{}, []]);
});
