import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type BrokerSpec, OwnBroker } from '#launcher/broker/own-broker';

describe('a temporary broker that does not start leaves no folder', () => {
  /** Launches a broker that exits at once. Returns the launch's error, and whether the folder still exists. */
  async function launch(specify: () => Pick<BrokerSpec, 'wipe'>) {
    let folder = '';
    const { env } = process;
    const error = await OwnBroker.launch({ name: 'failing', env, log: () => undefined }, ({ dataDir }) => {
      folder = dataDir;
      const log = join(dataDir, 'log', 'console.log');
      return { title: '', env, log, logs: [], files: {}, prepare: [], command: ['false'], clear: [], ...specify() };
    }).catch(String);
    return { error, isLeft: existsSync(folder) };
  }

  it('if its data outside the folder cannot be deleted, as when Docker has stopped', async () => {
    const result = await launch(() => ({ wipe: [['sh', '-c', 'echo no engine >&2; exit 1']] }));
    expect(result).toEqual({ error: expect.stringContaining('no engine'), isLeft: false });
  });

  it('if its commands cannot be prepared', async () => {
    const result = await launch(() => {
      throw new Error('no usable cache');
    });
    expect(result).toEqual({ error: 'Error: no usable cache', isLeft: false });
  });
});
