/** `rlog import` honours or refuses a condition, and never drops it. */
import { imported, ndjson, refusal, stored } from './importing';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const line = (members: object): string => ndjson({ id: 'a', stream: 's', message: 'm', ...members });

describe.each(['', '--drop-unknown', '--renumber'])('with "%s",', (options) => {
  it.each([
    'expectedVersion',
    'expected_version',
    'Expected-Version',
    'expectedVersion\u200b',
    'expectedRevision',
    'expectedSeq',
  ])('%j stores the entry only if it is null', async (name) => {
    expect([await imported(line({ [name]: 7 }), options), await stored()]).toMatchObject([{ code: 1 }, []]);
    expect(await imported(line({ [name]: null }), options)).toMatchObject({ code: 0 });
  });
});

it('shows the invisible character in the name of a condition', async () => {
  const { complaints } = await imported(line({ 'expected\u00a0version': 0 }), '--json');
  expect(JSON.parse(complaints).error).toContain('the condition "expected\\u00a0version"');
});

it('refuses a condition that contradicts the version, and honours one that agrees', async () => {
  expect(await imported(line({ version: 1, expectedVersion: 5 }))).toMatchObject(refusal('contradicts "version": 1'));
  expect(await imported(line({ version: 1, expectedVersion: 0 }))).toMatchObject({ code: 0 });
});
