/**
 * The broker of the integration tests: RabbitMQ 4 from testcontainers where a Docker engine is
 * there and has or can pull the image, else whatever the product itself would find.
 * RLOG_TEST_BROKER chooses:
 *
 *   unset       RLOG_TEST_BROKER_URL (and RLOG_TEST_BROKER_MANAGEMENT_URL), a container, or a private node
 *   container   a container, or no tests
 *   private     a private node, or no tests: Debian's package is RabbitMQ 3.10, which the same tests must pass
 */
import { RabbitMQContainer } from '@testcontainers/rabbitmq';
import { IMAGE, whyNoContainer } from '#launcher/broker/docker';
import { LaunchError } from '#launcher/broker/launch-error';
import { freePorts } from '#launcher/broker/ports';
import { provideBroker, WAYS } from '#launcher/broker/provide';

export interface TestBroker {
  readonly amqpUrl: string;
  /** URL of the management API, with the login in it. */
  readonly management: string | undefined;
  describe(): string;
  stop(): Promise<void>;
}

const PRIVATE_WAYS = WAYS.filter((way) => way !== 'container');
/** User and password. */
const LOGIN = 'test';
const READY_MS = 240_000;
const AMQP = 5672;
const MANAGEMENT = 15672;

/** @throws LaunchError `no-way` when this machine has no such broker */
export async function startTestBroker(log: (line: string) => void): Promise<TestBroker> {
  const wanted = process.env.RLOG_TEST_BROKER ?? '';
  if (!['', 'container', 'private'].includes(wanted)) throw new Error(`RLOG_TEST_BROKER=${wanted} is not known`);
  const { RLOG_TEST_BROKER_URL: AMQP_URL, RLOG_TEST_BROKER_MANAGEMENT_URL: MANAGEMENT_URL } = process.env;
  if (wanted === '' && AMQP_URL) return provideBroker({ name: 'rlog-test', env: { AMQP_URL, MANAGEMENT_URL }, log });
  if (wanted !== 'private') {
    const reason = await whyNoContainer({ env: process.env, log });
    if (reason === undefined) return startContainer(log);
    if (wanted === 'container') throw new LaunchError(`no container: ${reason}`, { code: 'no-way' });
    log(`no container for the integration tests: ${reason}`);
  }
  return provideBroker({ name: 'rlog-test', env: process.env, log, ways: PRIVATE_WAYS });
}

/**
 * On ports that we draw: those that Docker would draw are of the range from which the system serves
 * outgoing connections (packages/launcher/broker/ports.ts). The user is one of its own, since RabbitMQ lets
 * guest in from loopback only.
 */
async function startContainer(log: (line: string) => void): Promise<TestBroker> {
  log(`starting ${IMAGE} by testcontainers`);
  // Its reaper is one more image, which not every machine can have; what a killed run leaves is
  // found by the label below.
  process.env.TESTCONTAINERS_RYUK_DISABLED ??= 'true';
  const [amqp = 0, management = 0] = await freePorts([undefined, undefined]);
  const container = await new RabbitMQContainer(IMAGE)
    .withEnvironment({ RABBITMQ_DEFAULT_USER: LOGIN, RABBITMQ_DEFAULT_PASS: LOGIN })
    // By it `npm test` finds what a killed run has left.
    .withLabels({ 'replicated-log.test-run': process.env.REPLICATED_LOG_TEST_RUN ?? 'by-hand' })
    .withExposedPorts({ container: AMQP, host: amqp }, { container: MANAGEMENT, host: management })
    .withStartupTimeout(READY_MS)
    .start();
  const host = container.getHost();
  const version = await container.exec(['rabbitmqctl', '--quiet', 'version']);
  return {
    amqpUrl: `amqp://${LOGIN}:${LOGIN}@${host}:${amqp}`,
    management: `http://${LOGIN}:${LOGIN}@${host}:${management}`,
    describe: () => `RabbitMQ ${version.output.trim()} in a container of ${IMAGE}, by testcontainers`,
    async stop() {
      await container.stop({ remove: true, removeVolumes: true });
    },
  };
}
