import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import { madeUpLogs } from '../testing/made-up-logs.ts';
import { notedBank } from '../testing/noted-bank.ts';
import { filesOf, SCOPES, smallBank } from '../testing/small-bank.ts';
import type { ExportedLogs } from './cluster-logs.ts';
import { encodeResponse, requestRemote, unavailable, withFailover } from './holders.ts';
import { serveRequest } from './serve-request.ts';
import { decodeRequest, type UnitRequest } from './unit-requests.ts';

type Line = (pieces: BundlePart[], server: number, question: UnitRequest) => Iterable<BundlePart>;

/** Servers 1 and 2 hold every unit. What they send passes `line`, in pieces of 100 bytes. */
function remote(logs: ExportedLogs, line: Line = (pieces) => pieces): ExportedLogs {
  const piecesOf = ({ path, bytes }: BundlePart): BundlePart[] =>
    Array.from({ length: Math.ceil(bytes.length / 100) || 1 }, (_, i) => ({
      path,
      bytes: bytes.subarray(i * 100, (i + 1) * 100),
    }));
  const ask = withFailover({
    of: () => [1, 2],
    pause: () => {},
    request: (server, unit, asked) =>
      requestRemote(asked, (bytes) => {
        const question = decodeRequest(bytes);
        const parts = [...encodeResponse(serveRequest(logs.units[unit - 1]!, question))];
        return line(parts.flatMap(piecesOf), server, question);
      }),
  });
  return { ...logs, ask };
}

/** The manifest has the hashes of all other files. */
const manifestOf = (of: ExportedLogs, request: Partial<BundleRequest> = {}): string =>
  filesOf(of, request).get('MANIFEST')!.toString();

const logs = madeUpLogs(smallBank(), 2);

describe('a bundle from other servers', () => {
  it.each(SCOPES)('is the same as from local replicas: $kind', (scope) => {
    const request = { scope, from: { epoch: 1 } };
    expect(manifestOf(remote(logs), request)).toBe(manifestOf(logs, request));
  });

  it('has the same notes, also of older holds', () => {
    const noted = madeUpLogs(notedBank(), 2);
    const request = { from: { epoch: 1 }, notes: true };
    expect(manifestOf(noted, request)).toContain('notes-1/contents.bin');
    expect(manifestOf(remote(noted), request)).toBe(manifestOf(noted, request));
  });

  it('is refused as its holder refuses it', () => {
    const newer = logs.units[0]!.store.newestCheckpoint()!.note.replace(/\n\d+\n/, '\n999\n');
    expect(() => manifestOf(remote(logs), { since: [newer] })).toThrow(/^no_checkpoint/);
  });

  it('comes from the next holder if one is lost, and that is not asked again', () => {
    let losses = 0;
    const line: Line = (pieces, server) => {
      if (server === 2) return pieces;
      losses += 1;
      throw unavailable('lost');
    };
    expect(manifestOf(remote(logs, line))).toBe(manifestOf(logs));
    expect(losses).toBe(1);
  });

  it('is never short or mixed if a holder loses its replica in the middle', () => {
    for (const isTold of [true, false]) {
      for (const sent of [1, 20, 40]) {
        const line: Line = function* (pieces, server, { kind }) {
          if (server === 2 || kind !== 'folder') return yield* pieces;
          yield* pieces.slice(0, sent);
          if (isTold) throw unavailable('its replica is gone');
        };
        expect(() => manifestOf(remote(logs, line))).toThrow('unit 1 was interrupted on server 1');
      }
    }
  });

  it('fails if no holder answers for 30 s', () => {
    let nowMs = 0;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 4_000));
    onTestFinished(() => clock.mockRestore());
    const lost = remote(logs, () => []);
    expect(() => manifestOf(lost)).toThrow('no replica of unit 1 has answered in 30 s');
  });
});

it('refuses an unknown request', () => {
  expect(() => decodeRequest(Uint8Array.of(1, 2, 3))).toThrow('question: it is malformed');
});
