import { expect, it, onTestFinished } from 'vitest';
import { dateIn, formatDay } from '../bank/basics/dates.ts';
import { closeEndedDays } from '../bank/days/close.ts';
import { EvenkeelClient } from '../client/index.ts';
import { freePorts } from '../live/cluster/free-ports.ts';
import { GuardedCluster } from '../server/api/access/testing/cluster.ts';
import { newBank, TERMS } from './bank-setup.ts';

it('reports to a scraper without a role which days are behind, although no runner runs', async () => {
  const metricsListen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const own = await GuardedCluster.start(1, { metricsListen });
  const client = new EvenkeelClient({ addresses: own.addresses });
  onTestFinished(async () => {
    client.close();
    await own.remove();
  });
  for (const role of ['operator', 'reader', 'writer'] as const) await own.grant('local', role);
  // It is about noon in this zone, so no day ends during the test.
  const hoursWest = new Date().getUTCHours() - 12;
  const timeZone = `Etc/GMT${hoursWest < 0 ? '' : '+'}${hoursWest}`;
  const firstDay = formatDay(dateIn(timeZone, Date.now()) - 2);
  const terms = [{ ...TERMS, from: firstDay }];
  const { institution } = await newBank(client, 7001, { firstDay, timeZone, terms });
  // The days of a rehearsal don't end by the clock.
  await newBank(client, 7002);
  const shows = (overdue: number, unworked: number) =>
    expect
      .poll(
        async () => {
          const scraped = await (await fetch(`http://${metricsListen}/metrics`)).text();
          return scraped.match(/^evenkeel_days_.*/gm);
        },
        { timeout: 60_000, interval: 200 },
      )
      .toEqual([
        `evenkeel_days_overdue{ledger="7001"} ${overdue}`,
        'evenkeel_days_overdue{ledger="7002"} 0',
        `evenkeel_days_unworked{ledger="7001"} ${unworked}`,
        'evenkeel_days_unworked{ledger="7002"} 0',
      ]);
  // The next read would be due only in a minute.
  const restart = async () => {
    await own.stop(1);
    await own.start(1, { metricsListen });
    await own.ready();
  };
  await shows(2, 0);
  await closeEndedDays([institution], Date.now());
  await restart();
  await shows(0, 2);
});
