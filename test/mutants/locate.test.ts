import { describe, expect, it } from 'vitest';
import type { Bug } from './bug.ts';
import { SWARM_BUGS } from './bugs-for-swarm.ts';
import { TEST_BUGS } from './bugs-for-tests.ts';
import { editsInCheckout, editsOf, problemsOf } from './locate.ts';
import { testFilesOf } from './test-files.ts';

describe('each planted bug', () => {
  it('is found in the code: update or drop those that are not', () => {
    expect(problemsOf(editsInCheckout([...TEST_BUGS, ...SWARM_BUGS]))).toEqual([]);
  });

  it('has a test that exists, or the swarm', () => {
    const without = [...testFilesOf(TEST_BUGS)].filter(([, files]) => files.length === 0);
    expect(without.map(([{ name, test }]) => `${name}: no test '${test}'`)).toEqual([]);
  });

  it.each([TEST_BUGS, SWARM_BUGS])('has a name of its own', (...bugs) => {
    expect(new Set(bugs.map(({ name }) => name)).size).toBe(bugs.length);
  });
});

describe('the location of a bug', () => {
  const SOURCES = {
    'a/one.ts':
      'class Log {\n  add(x) {\n    if (x)\n      this.sum(\n        x, 1);\n    return x;\n  }\n}',
    'b/two.ts': 'function add(x) { return x; }\nconst sub = (x) => { return -x; };',
  };

  function planted(bug: Pick<Bug, 'in' | 'find' | 'replace'>): string {
    const [place] = editsOf([{ name: 'bug', fault: '', ...bug }], SOURCES).values();
    if (place === undefined || typeof place === 'string') return place ?? '';
    const text = SOURCES[place.path as keyof typeof SOURCES];
    return text.slice(0, place.start) + place.text + text.slice(place.end);
  }

  it('is found whatever the line breaks, and is a whole statement if nothing replaces it', () => {
    expect(planted({ in: 'Log.add', find: 'this.sum(x' })).toContain(
      'if (x)\n      ;\n    return x;',
    );
    expect(planted({ in: 'add', find: 'if (x)' })).toContain('{\n    ;\n    return x;');
  });

  it('is only the text if something replaces it', () => {
    expect(planted({ in: 'sub', find: '-x', replace: 'x' })).toContain('(x) => { return x; }');
  });

  it('may need a class or a folder, and is reported if there is none', () => {
    expect(planted({ in: 'add', find: 'return x' })).toBe(
      'add (a/one.ts, b/two.ts) holds 2 times: return x',
    );
    expect(planted({ in: 'b/add', find: 'return x' })).toContain('function add(x) { ; }');
    expect(planted({ in: 'dd', find: 'return x' })).toBe('there is no function dd');
    expect(planted({ in: 'sub', find: '+x' })).toBe('sub (b/two.ts) holds 0 times: +x');
  });
});
