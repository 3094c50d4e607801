import { RlogClient } from '#client/index';
import { clientSuite } from '#tests/support/client/suite';
import type { Target } from '#tests/support/client/target';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const target = {} as Target;
let master: Awaited<ReturnType<typeof startLoneMaster>>;

beforeAll(async () => {
  master = await startLoneMaster({ SECONDARIES: '' }, { store: await trimmableStore(), bodyBytesMax: 2 ** 22 });
  const urls = [master.url];
  Object.assign(target, { urls, log: new RlogClient({ urls }), masterUrl: async () => master.url });
});
afterAll(() => master.stop());

clientSuite(target);
