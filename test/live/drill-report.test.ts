import { expect, test } from 'vitest';
import { runPage } from '../../sim/report/page/page.ts';
import { reportOf } from '../../sim/report/report.ts';
import { failover, faultSeen } from '../../sim/report/testing/failover.ts';
import { openPage, startBrowser, WITHOUT_BROWSER } from './support/browser.ts';

const LONG = 'the links between hz1 and the servers of the remote city are cut in one direction';

const REPORT = reportOf(
  failover({
    faults: [faultSeen({ text: LONG }), faultSeen({ text: LONG, atMs: 3_000, endedMs: 3_100 })],
    findings: [{ check: 'copies equal', text: `unit 1 has the digest ${'ab'.repeat(32)}` }],
  }),
  { hypothesis: LONG, bounds: { availability: 0.99 }, again: 'evenkeel drill run zone-loss' },
);

/** Runs in the page, and lists what a reader could not read without zooming or scrolling sideways. */
const UNREADABLE = `[
  ...[document.documentElement, ...document.querySelectorAll('.scroll')]
    .filter((box) => box.scrollWidth > box.clientWidth)
    .map((box) => 'scrolls sideways: ' + box.textContent.slice(0, 40)),
  ...[...document.querySelectorAll('svg text')].flatMap((text) => {
    const box = text.getBoundingClientRect(), frame = text.ownerSVGElement.getBoundingClientRect();
    if (box.width === 0) return [];
    if (parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a < 10.5) return ['too small: ' + text.textContent];
    return box.left < frame.left - 1 || box.right > frame.right + 1 ? ['cut off: ' + text.textContent] : [];
  }),
]`;

test("a drill's report has a legible timeline on its first screen, on a phone too", async (context) => {
  context.skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER ?? '');
  const browser = await startBrowser(context.onTestFinished);
  const page = await openPage(browser, 'about:blank');
  await page.setContent(runPage(REPORT));
  await page.evaluate(`document.querySelectorAll('details').forEach((one) => one.open = true)`);
  for (const width of [390, 1_280]) {
    await page.setViewportSize({ width, height: 800 });
    const drawings = page.locator('figure svg:visible');
    expect(await drawings.count()).toBe(2);
    expect((await drawings.first().boundingBox())!.y).toBeLessThan(400);
    expect(await page.evaluate(UNREADABLE), `${width} px`).toEqual([]);
  }
});
