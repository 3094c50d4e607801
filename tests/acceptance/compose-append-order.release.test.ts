/** The append queue keeps its order when a master is lost with its broker, on Compose's RabbitMQ. */
import { ComposeProject, onProject } from '../support/compose/project';
import { eventually } from '../support/eventually';

const PUBLISH = `
  require('amqplib').connect(process.env.AMQP_URL.split(',')[0]).then(async (connection) => {
    const channel = await connection.createConfirmChannel();
    for (const messageId of process.argv.slice(1))
      channel.sendToQueue('rlog.appends', Buffer.from(messageId), { messageId, persistent: true });
    await channel.waitForConfirms();
    await connection.close();
  });`;

let project: ComposeProject;

beforeAll(async () => {
  const env = { QUEUE_TYPE: 'quorum', APPEND_QUEUE: 'true', AMQP_HEARTBEAT_S: '30' };
  project = await ComposeProject.prepare(['cluster'], env);
  await project.up();
});
afterAll(() => project.end());

const publish = (...texts: string[]) => project.run('secondary-2', 'node', '-e', PUBLISH, ...texts);

const untilQueue = (what: string, shown: object) =>
  eventually(
    `the append queue has ${what}`,
    async () => expect((await project.management('/queues/rlog/rlog.appends')).body).toMatchObject(shown),
    { withinMs: 90_000 },
  );

test(
  'appends that a lost broker had delivered are not overtaken',
  onProject(
    () => project,
    async () => {
      const master = project.node('master');
      await untilQueue('three replicas', { online: [expect.anything(), expect.anything(), expect.anything()] });
      // Now that all brokers are up, the master returns to the first.
      await project.compose(['restart', '--no-deps', 'master']);
      await publish('1', '2', '3');
      await master.untilShows(['1', '2', '3']);
      await untilQueue('a consumer on the first broker', {
        consumer_details: [{ channel_details: { node: 'rabbit@rabbitmq' } }],
      });

      await project.on('master', 'pause');
      await publish('4', '5', '6');
      await project.on('rabbitmq', 'kill');
      await project.on('master', 'kill');
      await project.on('master', 'start');
      await publish('7', '8', '9');

      const look = async () => expect(await master.messages()).toHaveLength(9);
      await eventually('the log has every append', look, { withinMs: 150_000 });
      expect((await master.messages()).join(' ')).toBe('1 2 3 4 5 6 7 8 9');
    },
  ),
);
