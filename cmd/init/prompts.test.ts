import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { configsOf } from '../../tools/init/configs.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { askForLayout } from './prompts.ts';

const FLAGS = { units: '4', configDir: '/etc', dataDir: '/data', administrator: ['admin'] };

/** Each | stands for Enter. */
async function answer(typed: string, administrators?: string[], hasUnits = false) {
  const output = new PassThrough();
  const answers = await askForLayout({
    input: new PassThrough().end(typed.replaceAll('|', '\n')),
    output,
    administrators,
    hasUnits,
    checkCluster: (server) => configsOf('0'.repeat(32), { ...FLAGS, server }),
  });
  return { ...answers, said: await text(output.end()) };
}

it('asks for zone, city and address of each server, and for the administrator', async () => {
  expect(await answer('a|rome|a.example|b||[::1]:7402| c |oslo|c.example||ann||')).toMatchObject({
    server: ['rome/a=a.example', 'rome/b=[::1]:7402', 'oslo/c=c.example'],
    administrator: ['ann'],
  });
});

it('asks for no further city if the first zone has none, and not for what a flag has given', async () => {
  expect(await answer('a||one|b|two|c|three||', ['bob'], true)).toMatchObject({
    server: ['a=one', 'b=two', 'c=three'],
    administrator: ['bob'],
  });
});

it('says what is wrong with an answer, and asks again', async () => {
  const { said, ...answers } = await answer(
    '|A|a|x/y||no host|0.0.0.0|one|b|one|two||c|three||ca||0|1|',
  );
  expect(answers).toEqual({
    server: ['a=one', 'b=two', 'c=three'],
    administrator: ['admin'],
    units: '1',
  });
  const reasons = [
    'must be a-z',
    'must not contain /',
    'give a host such as',
    'others reach',
    'two servers',
    'three zones',
    'taken',
    'Choose even units only if',
    'the number of units',
  ];
  expect(said).toMatch(new RegExp(reasons.join('.*'), 's'));
});

it('refuses answers that end too early', async () => {
  await expect(answer('a||one|')).rejects.toThrow(MisuseError);
});
