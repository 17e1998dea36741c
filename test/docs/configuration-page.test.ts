import { expect, it } from 'vitest';
import { checkConfig } from '../../server/system/config/config.ts';
import { configurationPage } from './configuration-page.ts';

it('docs/reference/configuration.md says what the schema says', async () => {
  await expect(configurationPage()).toMatchFileSnapshot('../../docs/reference/configuration.md');
});

it('has an example that a server accepts', () => {
  const [, example] = /```json\n(.*?)```/s.exec(configurationPage())!;
  expect(checkConfig(JSON.parse(example!), 'the example')).toMatchObject({ server: 1, units: 4 });
});
