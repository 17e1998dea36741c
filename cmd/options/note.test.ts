import { Command } from 'commander';
import { expect, it } from 'vitest';
import { type NoteFlags, noteFromFlags, withNote } from './note.ts';

const parsed = (...args: string[]) =>
  noteFromFlags(withNote(new Command()).parse(args, { from: 'user' }).opts<NoteFlags>());

it('makes a note of the options, and none without them', () => {
  expect([parsed(), parsed('--text', '')]).toEqual([undefined, undefined]);
  expect(parsed('--party-name', '张伟', '--metadata', 'sum==1+1', '--metadata', 'b=')).toEqual({
    partyName: '张伟',
    metadata: { sum: '=1+1', b: '' },
  });
});

it.each([
  [['--party-name', 'a\u001b[2J'], /^--party-name: /],
  [['--reference', 'x'.repeat(36)], /^--reference: /],
  [['--text', 'M\ufffdller'], /^--text: not UTF-8/],
  [['--metadata', 'a=M\ufffdller'], /^--metadata: not UTF-8/],
  [['--metadata', 'a'], /pair 1 has no =/],
  [['--metadata', 'a=1', '--metadata', 'a=2'], /pair 2 repeats a key/],
])('refuses %j', (args, message) => {
  expect(() => parsed(...args)).toThrow(message);
});
