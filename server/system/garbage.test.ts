import { expect, it } from 'vitest';
import { bufferCollector } from './garbage.ts';

it('collects when buffers have grown, and not again for those that are live', () => {
  let [live, dead, collections] = [0, 0, 0];
  const collect = () => {
    [dead, collections] = [0, collections + 1];
  };
  const check = bufferCollector(collect, () => (live + dead) * 2 ** 20);
  const counts = [
    [0, 20],
    [0, 40],
    [100, 0],
    [100, 20],
  ].map((mib) => {
    [live, dead] = mib as [number, number];
    check();
    return collections;
  });
  expect(counts).toEqual([0, 1, 2, 2]);
});
