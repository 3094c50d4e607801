import { withNpmOptions } from '#launcher/npm-options';

test.each([
  [{}, ['--equal'], ['--equal']],
  [{ npm_config_equal: 'true', npm_config_install: '' }, [], ['--equal', '--no-install']],
  [{ npm_config_equal: '', npm_config_install: 'true' }, [], []],
  [{ npm_config_port: '9000', npm_config_secondaries: 'true' }, ['4'], ['--port=9000', '--secondaries', '4']],
  [{ npm_config_delay: 'secondary-1=5\n\nsecondary-2=6' }, [], ['--delay=secondary-1=5', '--delay=secondary-2=6']],
])('options that npm left as %j beside %j are recovered as %j', (environment, args, expected) => {
  expect(withNpmOptions(args, environment)).toEqual(expected);
});

test('two options that npm separated from their values are refused with a form for every shell', () => {
  const environment = { npm_config_equal: 'true', npm_config_port: 'true', npm_config_data: 'true' };
  expect(() => withNpmOptions(['9000', 'mine'], environment)).toThrow('npm start -- --equal --port=N --data=DIR');
});
