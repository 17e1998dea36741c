import { describe, expect, it } from 'vitest';
import { ADMISSION_HELD_MS_MAX } from '../limits.ts';
import { Admission, type AdmissionTicket } from './admission.ts';

/** The first letter names the caller. */
const asker = (connection: string) => ({ caller: connection[0]!, connection });

/** This admission always lets `atOnce` requests begin. */
function setUp(atOnce: number, quantum = 1) {
  const clock = { nowMs: 0 };
  const admission = new Admission({
    nowMs: () => clock.nowMs,
    answerMsMax: 100,
    underWay: { min: atOnce, start: atOnce, max: atOnce },
    quantum,
    waitingMax: 100,
    small: { each: 0, reserve: 0 },
  });
  const begun: string[] = [];
  const places = new Map<string, AdmissionTicket>();
  const refused: string[] = [];
  const enter = (client: string, name: string, cost = 1, waitsOn = false) => {
    const place = admission.enter(
      asker(client),
      cost,
      (own) => {
        begun.push(name);
        places.set(name, own);
      },
      waitsOn ? null : ({ code }) => refused.push(`${name}: ${code}`),
    );
    places.set(name, place);
  };
  const answer = (...names: string[]) => {
    for (const name of names) places.get(name)!.leave(true);
  };
  return { clock, admission, begun, refused, enter, answer, places };
}

describe('requests at an overloaded server', () => {
  it('are admitted in round robin, a new client first', () => {
    const { begun, enter, answer } = setUp(1);
    for (const name of ['a1', 'a2', 'a3', 'a4']) enter('a', name);
    for (const name of ['b1', 'b2', 'b3']) enter('b', name);
    answer('a1');
    answer('a2');
    enter('c', 'c1');
    for (const name of ['b1', 'c1', 'a3', 'b2', 'a4', 'b3']) answer(name);
    expect(begun).toEqual(['a1', 'a2', 'b1', 'c1', 'a3', 'b2', 'a4', 'b3']);
  });

  it('are scheduled fairly by caller, and within a caller by connection', () => {
    const { begun, enter, answer } = setUp(1);
    enter('x', 'x');
    for (const line of ['a1', 'a2', 'a3', 'b1']) for (const n of 'wxyz') enter(line, line + n);
    for (let i = 0; i < 8; i += 1) answer(begun[i]!);
    expect(begun.join(' ')).toBe('x a1w b1w a2w b1x a3w b1y a1x b1z');
  });

  it('are scheduled by their cost, not by their number', () => {
    const { begun, enter, answer } = setUp(1, 4);
    enter('x', 'x');
    for (const name of ['big1', 'big2']) enter('big', name, 12);
    for (let i = 0; i < 10; i += 1) enter('small', `${i}`);
    for (let i = 0; begun.at(-1) !== 'big2'; i += 1) answer(begun[i]!);
    expect(begun.indexOf('big1')).toBeLessThan(3);
    expect(begun.slice(begun.indexOf('big1') + 1, -1).length).toBeGreaterThanOrEqual(8);
  });

  it("are refused before their client's deadline if they can be, and then never begin", () => {
    const { clock, admission, begun, refused, enter, answer } = setUp(1);
    enter('a', 'under way');
    const call = () => begun.push('call');
    admission.enter(asker('a'), 1, call, ({ code }) => refused.push(code), 1_000);
    enter('a', 'on a stream', 1, true);
    clock.nowMs = 499;
    admission.step();
    expect(refused).toEqual([]);
    clock.nowMs = 500;
    admission.step();
    expect(refused).toEqual(['overloaded']);
    answer('under way', 'on a stream');
    expect(begun).toEqual(['under way', 'on a stream']);
  });

  it('may all be malformed, however many wait', () => {
    const { admission, enter, answer } = setUp(1);
    enter('a', 'under way');
    let ended = 0;
    for (let i = 0; i < 20_000; i += 1) {
      const begin = (place: AdmissionTicket) => {
        ended += 1;
        place.leave(false);
      };
      admission.enter(asker('b'), 1, begin, () => {});
    }
    expect(admission.waitingCost).toBe(20_000);
    answer('under way');
    expect([ended, admission.waitingCost]).toEqual([20_000, 0]);
  });

  it('begin beside others that are stalled', () => {
    const { clock, admission, begun, enter, answer } = setUp(1);
    enter('a', 'stands still');
    enter('b', 'of another unit');
    clock.nowMs = ADMISSION_HELD_MS_MAX - 1;
    admission.step();
    expect(begun).toEqual(['stands still']);
    clock.nowMs += 1;
    admission.step();
    expect(begun).toEqual(['stands still', 'of another unit']);
    answer('stands still', 'of another unit');
    enter('c', 'later');
    expect(begun).toContain('later');
  });

  it('free their capacity when they are abandoned, whether or not they had begun', () => {
    const { admission, begun, enter, answer } = setUp(1);
    for (const name of ['1', '2', '3', '4']) enter('a', name);
    expect(admission.waitingOf(asker('a'))).toBe(3);
    answer('2', '1');
    expect(begun).toEqual(['1', '3']);
    answer('3', '3', '4');
    expect(begun).toEqual(['1', '3', '4']);
    enter('b', '5');
    expect(begun).toContain('5');
  });
});

it('frees the capacity of a part that has ended, and the rest when its request ends', () => {
  const { admission, begun, enter, answer, places } = setUp(4);
  enter('a', 'bundle', 4);
  for (const name of ['1', '2', '3', '4', '5']) enter('a', name);
  places.get('bundle')!.shrink(3, 3);
  expect(begun).toEqual(['bundle', '1', '2', '3']);
  answer('bundle');
  admission.step();
  expect(begun).toEqual(['bundle', '1', '2', '3', '4']);
});
