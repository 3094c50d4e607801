/** What the loss of the master's reply queue means on a real broker, after a short break or a crash. */
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onCluster } from '#tests/support/real/cluster';
import { TcpProxy } from '#tests/support/real/tcp-proxy';

/** Long, so that a busy machine changes neither outcome. */
const TIMEOUT_MS = 16_000;
const env = { PROMOTABLE: 'true', DEFAULT_W: 'majority', ELECTION_TIMEOUT_MS: `${TIMEOUT_MS}` };
/** With exponential backoff, so many attempts would outlast the timeout. */
const REFUSED_ATTEMPTS = 9;

let proxy: TcpProxy;
beforeEach(async () => {
  proxy = await TcpProxy.open(brokerUrl());
});
afterEach(() => proxy.close());

test(
  'a short connection break causes no election, and a crash ends the election timeout early',
  onCluster({ env }, async (cluster) => {
    const starting = cluster.secondaryIds.map((id) => cluster.startSecondary(id));
    const [master, ...others] = await Promise.all([cluster.startMaster({ AMQP_URL: proxy.url }), ...starting]);
    await cluster.ready(master);
    await cluster.untilAllVote(master);
    const preVotes = () =>
      others.flatMap(({ process }) => process.lines).filter((l) => l.event === 'election.pre-vote');

    proxy.partition();
    const resets = setInterval(() => proxy.cut('RST'), 5);
    await master.process
      .line(
        'that it was refused',
        ({ event, attempts }) => event === 'broker.unreachable' && attempts >= REFUSED_ATTEMPTS,
      )
      .finally(() => clearInterval(resets));
    proxy.heal();
    await eventually('the master takes appends again', async () => {
      expect((await master.post({ message: 'after the break', w: 3 })).status).toBe(201);
    });
    expect(preVotes()).toEqual([]);

    await master.kill();
    await Promise.any(others.map(({ process }) => process.line('that it leads', (l) => l.event === 'leader.elected')));
    expect(preVotes()[0].silentMs).toBeLessThan(TIMEOUT_MS);
  }),
);
