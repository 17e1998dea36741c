import { expect, it } from 'vitest';
import { DiskError } from '../../core/disk.ts';
import { asDiskFull, isOutOfSpace } from './no-space.ts';

const noSpace = (call: string): Error => new Error(`ENOSPC: no space left on device, ${call}`);

it('lets a write be tried again, but never a sync', () => {
  expect(isOutOfSpace(noSpace('write'))).toBe(true);
  expect(isOutOfSpace(noSpace('fdatasync'))).toBe(false);
  expect(isOutOfSpace(new Error('EIO: i/o error, write'))).toBe(false);
});

it('gives the code disk_full only to an error that a lack of space has caused', () => {
  expect(asDiskFull(new DiskError('sync', 'votes', noSpace('fdatasync'))).message).toMatch(
    /^disk_full: sync of votes: ENOSPC: .*; enlarge the disk/,
  );
  const other = new DiskError('sync', 'votes', new Error('EIO: i/o error, fdatasync'));
  expect(asDiskFull(other)).toBe(other);
});
