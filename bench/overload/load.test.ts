import { expect, it } from 'vitest';
import type { EvenkeelClient } from '../../client/index.ts';
import { Payments } from '../peers/workload.ts';
import { LargeClients } from './load.ts';

it('asks for no more than rate times seconds when it cannot send that fast', async () => {
  const unanswered = () => new Promise(() => {});
  const client = { transfer: unanswered, createTransfers: unanswered } as unknown as EvenkeelClient;
  const payments = new Payments([[1n, 2n, 3n]], 0);
  const large = new LargeClients({ clients: [client, client], payments, batch: 1 });
  await large.offer(1e9, 1_500.5 / 1e9);
  expect(large.count.asked).toBe(1_501);
});
