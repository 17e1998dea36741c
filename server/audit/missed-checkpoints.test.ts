import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { formatCheckpoint } from '../../ledger/audit/checkpoint.ts';
import { KEY_TYPE, signerKey } from '../../ledger/audit/key.ts';
import { formatNote, signText } from '../../ledger/audit/note.ts';
import { MissedCheckpoints } from './missed-checkpoints.ts';

type Answer = () => Promise<string | null>;

function noteOf(size: number): string {
  const text = formatCheckpoint({ origin: 'log', size, root: new Uint8Array(32) });
  const key = signerKey('log', KEY_TYPE.ed25519, new Uint8Array(32));
  return formatNote({ text, signatures: [signText(text, key)] });
}

const has = (size: number) => vi.fn(() => Promise.resolve(noteOf(size)));
const silent = () => vi.fn(() => new Promise<null>(() => {}));

/** Gives what a server with a checkpoint of 5 leaves keeps within 3 s, if others answer so. */
async function keptFrom(
  others: readonly Answer[],
  unsignedMs = 2_000,
  withoutLog = -1,
): Promise<string[]> {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const kept: string[] = [];
  const missed = new MissedCheckpoints({
    logs: () => [{ log: 1, checkpointSize: 5, unsignedMs: kept.length === 0 ? unsignedMs : 0 }],
    others: () => others.map((_, id) => ({ id, address: `${id}` })),
    holds: (server) => server !== withoutLog,
    calls: { checkpoint: (address) => others[Number(address)]!() },
    keep: (note) => Promise.resolve(kept.push(note)),
    log: () => {},
  });
  await vi.advanceTimersByTimeAsync(3_000);
  missed.close();
  return kept;
}

describe('missed checkpoints', () => {
  it('are fetched past servers that are silent, are down or have none', async () => {
    const down = () => Promise.reject(new Error('refused'));
    const none = () => Promise.resolve(null);
    expect(await keptFrom([silent(), down, none, has(9)])).toEqual([noteOf(9)]);
  });

  it('are asked for again at a server that has failed', async () => {
    const back = has(9).mockRejectedValueOnce(new Error('refused'));
    expect(await keptFrom([back])).toEqual([noteOf(9)]);
  });

  it('are asked for only at servers that keep the log', async () => {
    expect(await keptFrom([has(7), has(9)], 2_000, 0)).toEqual([noteOf(9)]);
  });

  it('cost no call while checkpoints come in time', async () => {
    const other = has(9);
    await keptFrom([other], 1_200);
    expect(other).not.toHaveBeenCalled();
  });

  it('pile up no calls at a silent server', async () => {
    const other = silent();
    await keptFrom([other]);
    expect(other).toHaveBeenCalledOnce();
  });

  it('are only those that cover more than the local one', async () => {
    expect(await keptFrom([has(4), has(5)])).toEqual([]);
  });
});
