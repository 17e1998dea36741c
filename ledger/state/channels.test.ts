import { expect, it } from 'vitest';
import { CHANNEL_ROW_WORDS, ChannelRowWord, OPEN_ROW_WORDS, OpenRowWord } from '../layout.ts';
import { Channels, finishedThrough } from './channels.ts';

const FAR_UNIT = 2;

it.each([1, 40])(
  'counts crossings that finished out of order before a restart, once all earlier ones finish (%i sequences)',
  (later) => {
    const last = 1 + later;
    const channel = new Uint32Array(CHANNEL_ROW_WORDS);
    channel[ChannelRowWord.otherUnit] = FAR_UNIT;
    channel[ChannelRowWord.lastSequence] = last;
    const open = new Uint32Array(OPEN_ROW_WORDS);
    open[OpenRowWord.farUnit] = FAR_UNIT;
    open[OpenRowWord.sequence] = 1;
    const channels = new Channels();
    channels.load(channel, open, new Uint32Array(0));
    const place = channels.loadOpen(open, 0);
    const loaded = channels.get(FAR_UNIT);
    expect(finishedThrough(loaded)).toBe(0);
    channels.close(loaded, 1, place);
    expect(finishedThrough(loaded)).toBe(last);
  },
);

it('has a checksum of the open crossings that does not depend on their history', () => {
  const sumOf = (sequences: number[], closed?: number) => {
    const channel = new Uint32Array(CHANNEL_ROW_WORDS);
    channel[ChannelRowWord.otherUnit] = FAR_UNIT;
    channel[ChannelRowWord.lastSequence] = 4;
    const open = new Uint32Array(sequences.length * OPEN_ROW_WORDS);
    for (const [i, sequence] of sequences.entries()) {
      open[i * OPEN_ROW_WORDS + OpenRowWord.farUnit] = FAR_UNIT;
      open[i * OPEN_ROW_WORDS + OpenRowWord.sequence] = sequence;
    }
    const channels = new Channels();
    channels.load(channel, open, new Uint32Array(0));
    const places = sequences.map((_, i) => channels.loadOpen(open, i * OPEN_ROW_WORDS));
    if (closed) channels.close(channels.get(FAR_UNIT), closed, places[sequences.indexOf(closed)]!);
    return channels.openSum;
  };
  expect(sumOf([1, 2, 4], 2)).toBe(sumOf([1, 4]));
  expect(sumOf([2, 3])).not.toBe(sumOf([1, 4]));
});
