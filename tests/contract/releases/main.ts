/** `npm run record`: a part of each release. */
import { join } from 'node:path';
import { defineProgram } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { VERSION } from '#process/version';
import { build } from '#tools/build';
import { RECORDED, record } from './recording';
import { recordRunningLog } from './running-log';
import { addReleasedNames } from './stored-keys/released';
import { storedKeys } from './stored-keys/written-json';

const PROGRAM = defineProgram({
  does: 'Saves the stored keys, stores, backups and wire messages of this version, for the tests of later versions.',
  synopsis: ['npm run record -- [NAME]'],
  options: {},
  operands: { min: 0, max: 1, rule: 'Give at most one name.' },
  notes: `The recording is in tests/contract/releases/recorded/NAME; NAME defaults to the version.
New stored keys are added to tests/contract/releases/stored-keys/released.txt.`,
});

void runProgram(PROGRAM, async ({ operands: [name = VERSION] }) => {
  if (!/^\d[\w.-]*$/.test(name)) throw new RangeError(`"${name}" is not a version`);
  if (!(await build())) return 1;
  await record(name);
  addReleasedNames(storedKeys());
  await recordRunningLog(join(RECORDED, name));
  return 0;
});
