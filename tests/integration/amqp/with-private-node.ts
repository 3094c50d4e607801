/** For the files of tests that cannot do without a PrivateNode. */
import { findServer } from '#launcher/broker/private-node';

const server = findServer(process.env);
const missing = process.platform !== 'linux' ? 'it is only started on Linux' : 'missing' in server && server.missing;
if (missing) {
  const why = `a rabbitmq-server of their own is ${missing}`;
  // As REQUIRE_BROWSER=1 does for Chromium.
  if (process.env.REQUIRE_RABBITMQ_SERVER === '1') throw new Error(`REQUIRE_RABBITMQ_SERVER=1, but ${why}`);
  process.stderr.write(`Tests that hurt a broker are skipped: ${why}\n`);
}

/** `test`, or `test.skip` where no node can be started; the reason is on stderr. */
export const testWithPrivateNode = missing ? test.skip : test;
