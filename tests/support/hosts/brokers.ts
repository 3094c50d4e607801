/** A RabbitMQ 4 cluster with one broker on each test host, configured as in the shipped image. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ConfirmChannel, connect } from 'amqplib';
import { nodeEnvironment, ROOT } from '#launcher/broker/private-node';
import { findRabbitmq4 } from '#tools/test-runner/rabbitmq-4';
import { eventually } from '../eventually';
import { HostProcess } from './host-process';
import { addressOf, HOSTS, type Host, onHost, run } from './network';
import type { Folders } from './sandbox/sandbox';

const LOGIN = 'rlog';
const PORTS = { amqp: 5672, management: 15672, distribution: 25672, epmd: 4369 };
const START = { withinMs: 120_000 };
/** Three brokers share the machine's cores: few schedulers, and none of them spins while idle. */
const ERLANG_FLAGS = '+S 2:2 +SDcpu 1:1 +sbwt none +sbwtdcpu none +sbwtdio none';

export function amqpUrlOf(host: Host): string {
  return `amqp://${LOGIN}:${LOGIN}@${host}:${PORTS.amqp}`;
}

export class Brokers {
  private readonly cookie = randomUUID();

  constructor(private readonly folders: Folders) {}

  /** Resolves when the broker accepts connections. After a kill it finds its data again. */
  async start(host: Host): Promise<void> {
    const env = this.environmentOf(host);
    mkdirSync(env.HOME, { recursive: true });
    writeFileSync(env.RABBITMQ_CONFIG_FILE, settings());
    for (const file of [env.RABBITMQ_ADVANCED_CONFIG_FILE, env.RABBITMQ_ENABLED_PLUGINS_FILE])
      writeFileSync(file, '[].\n');
    const logFile = join(this.folders.logs, `broker-${host}.log`);
    const broker = new HostProcess(host, { command: ['rabbitmq-server'], env, logFile });
    const look = async () => broker.hasExited || this.use(host, async () => undefined);
    await eventually(`the broker of ${host} accepts connections`, look, START);
    if (broker.hasExited) throw new Error(`the broker of ${host} exited at its start`);
  }

  async version(): Promise<string> {
    return (await this.use('host1', async ({ connection }) => connection.serverProperties.version)) ?? 'unknown';
  }

  /**
   * Waits until all three brokers run as one cluster, and moves the leader of its metadata store,
   * Khepri, to this host. Losing that broker is the worst case, because declarations then wait.
   */
  async moveMetadataLeader(host: Host): Promise<void> {
    const expression = `
      3 = length(rabbit_nodes:list_running()),
      Target = {rabbitmq_metadata, node()},
      {ok, [_, _, _], Leader} = ra:members(Target),
      ra:transfer_leadership(Leader, Target),
      Moved = fun Wait(0) -> false; Wait(N) ->
        ra_leaderboard:lookup_leader(rabbitmq_metadata) =:= Target orelse (timer:sleep(20) =:= ok andalso Wait(N - 1))
      end,
      true = Moved(100).`;
    const evaluate = () => this.control(host, 'eval', expression);
    await eventually(`${host} has the leader of three brokers`, evaluate, START);
  }

  /** The alarm of one broker blocks the publishers of all. */
  async setMemoryAlarm(host: Host, isOn: boolean): Promise<void> {
    await this.control(host, 'set_vm_memory_high_watermark', isOn ? '0' : '0.6');
  }

  /** Acts on a connection of its own to the broker of this host. */
  async use<T>(host: Host, act: (channel: ConfirmChannel) => Promise<T>): Promise<T> {
    const connection = await connect(amqpUrlOf(host), { timeout: 5_000 });
    // The pending operation rejects with the same error.
    connection.on('error', () => undefined);
    try {
      return await act((await connection.createConfirmChannel()).on('error', () => undefined));
    } finally {
      await connection.close();
    }
  }

  private control(host: Host, ...args: string[]): Promise<unknown> {
    const env = Object.entries(this.environmentOf(host)).map(([name, value]) => `${name}=${value}`);
    return run(...onHost(host, 'env', ...env, 'rabbitmqctl', ...args));
  }

  private environmentOf(host: Host): ReturnType<typeof nodeEnvironment> & NodeJS.ProcessEnv {
    const rabbitmq = findRabbitmq4(process.env);
    if ('missing' in rabbitmq) throw new Error(rabbitmq.missing);
    return {
      ...nodeEnvironment(join(this.folders.scratch, `broker-${host}`), `rabbit@${host}`, PORTS),
      PATH: rabbitmq.path,
      RABBITMQ_LOGS: '-',
      RABBITMQ_ERLANG_COOKIE: this.cookie,
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: ERLANG_FLAGS,
      RABBITMQ_CTL_ERL_ARGS: ERLANG_FLAGS,
      ERL_EPMD_ADDRESS: addressOf(host),
    };
  }
}

/** The image's definitions are replaced by a default user and by the leader locator of their policy. */
function settings(): string {
  const shipped = ['rabbitmq.conf', 'container.conf'].map((file) => readFileSync(join(ROOT, 'rabbitmq', file), 'utf8'));
  return [
    shipped.join('\n').replace(/^load_definitions.*$/m, ''),
    `default_user = ${LOGIN}`,
    `default_pass = ${LOGIN}`,
    'queue_leader_locator = balanced',
    'cluster_formation.peer_discovery_backend = classic_config',
    ...HOSTS.map((host, at) => `cluster_formation.classic_config.nodes.${at + 1} = rabbit@${host}`),
    '',
  ].join('\n');
}
