import { EventEmitter, once } from 'node:events';
import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type Exporter, ExportStreams } from './audit-export.ts';
import { EXPORT_UNREAD_MS_MAX } from './limits.ts';

it('leaves an export to a second name, and ends those that nobody reads', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const next = async () => ({ path: 'a', bytes: new Uint8Array(1) });
  const audit = { backup: async () => ({ next, close: () => {} }) } as unknown as Exporter;
  const streams = new ExportStreams(audit, () => {});
  /** Gives the stream once its first piece is sent, which is never read, or once it is refused. */
  const open = async (name: string) => {
    const call = new EventEmitter();
    const ended = once(call, 'error').then(([{ code }]) => status[code]);
    const sent = new Promise((write) => Object.assign(call, { request: Buffer.of(), write }));
    streams.openBackup(call as never, { name, onRefused: () => {} }, async () => {});
    return { ended, state: await Promise.race([ended, sent.then(() => 'sending')]) };
  };
  const all = [await open('ann'), await open('ann'), await open('ann'), await open('backup')];
  const states = all.map(({ state }) => state);
  expect(states).toEqual(['sending', 'sending', 'RESOURCE_EXHAUSTED', 'sending']);
  vi.advanceTimersByTime(EXPORT_UNREAD_MS_MAX);
  expect(await all[0]!.ended).toBe('UNAVAILABLE');
});
