/** Reads, tails and waits through the client, at the real HTTP adapter of nodes with a made log. */
import { RlogClient } from '#client/client';
import type { TailEvent, TailOptions } from '#client/read/tail';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 2 ** 20, bodyBytesMax: 2 ** 20 } as const;

let master: FakeMaster;
/** Two nodes with one log. */
let services: [HttpService, HttpService];
let log: RlogClient;

beforeEach(async () => {
  master = new FakeMaster();
  services = [await serveMaster(master, LIMITS), await serveMaster(master, LIMITS)];
  log = new RlogClient({ urls: services.map(({ url }) => `${url}/`) });
});
afterEach(async () => {
  for (const service of services) await service.stop();
});

async function seqsOf(entries: AsyncIterable<{ readonly seq: number }>): Promise<number[]> {
  const seqs: number[] = [];
  for await (const { seq } of entries) seqs.push(seq);
  return seqs;
}

describe('a read', () => {
  it('yields the entries in order, as many as are asked for', async () => {
    master.reader.messageOf = () => 'ä'.repeat(1_000);
    master.reader.moveHead(500, 400);
    expect(await seqsOf(log.read({ committed: false }))).toEqual(Array.from({ length: 500 }, (_, at) => at + 1));
    expect(await seqsOf(log.read({ from: 399, linearizable: false }))).toEqual([399, 400]);
    expect(await seqsOf(log.read({ from: 7, limit: 2, linearizable: false }))).toEqual([7, 8]);
  });

  it('of a log without entries yields nothing', async () => {
    expect(await seqsOf(log.read())).toEqual([]);
  });

  it('is told what is wrong with it', async () => {
    const refusal = { name: 'RefusedError', status: 400, stored: false, message: expect.stringContaining('from') };
    await expect(seqsOf(log.read({ from: 0 }))).rejects.toMatchObject(refusal);
  });
});

describe('a session', () => {
  it('waits at any node for what it has appended', async () => {
    const session = log.session();
    await session.append('a');
    session.saw(3);
    const read = seqsOf(session.read());
    master.reader.moveHead(3);
    expect(await read).toEqual([1, 2, 3]);
    expect(await session.get(3)).toMatchObject({ seq: 3 });
    expect(await session.get(4)).toBeNull();
  });

  it('goes on after what it has seen was trimmed', async () => {
    const session = log.session();
    session.saw(2);
    master.reader.moveHead(9);
    master.reader.first = 8;
    expect(await session.get(9)).toMatchObject({ seq: 9 });
    const idle = log.session();
    idle.saw(2);
    expect(await seqsOf(idle.read())).toEqual([8, 9]);
    await expect(seqsOf(idle.read({ from: 2 }))).rejects.toMatchObject({ kind: 'trimmed' });
  });

  it('is told when a node does not show it in time', async () => {
    const session = log.session();
    session.saw(9);
    const late = { name: 'TimeoutError', problem: { minSeq: 9 }, stored: false };
    await expect(seqsOf(session.read({ timeoutMs: 1 }))).rejects.toMatchObject(late);
    await expect(seqsOf(session.read({ timeoutMs: 1, minSeq: 8 }))).rejects.toMatchObject(late);
  });

  it('waits for more than it has seen when told to', async () => {
    const session = log.session();
    session.saw(2);
    const late = { name: 'TimeoutError', problem: { minSeq: 9 } };
    await expect(seqsOf(session.read({ timeoutMs: 1, minSeq: 9 }))).rejects.toMatchObject(late);
  });
});

describe('a tail', () => {
  /** Hands each event to `seen`, which ends the tail with false. */
  async function follow(options: TailOptions, seen: (event: TailEvent) => Promise<boolean> | boolean) {
    const events: (number | string)[] = [];
    for await (const event of log.tail(options)) {
      events.push(event.type === 'entry' ? event.entry.seq : `${event.reason} ${event.from}`);
      if (!(await seen(event))) break;
    }
    return events;
  }

  it('goes on at the next node without a gap or a repetition', async () => {
    master.reader.moveHead(3);
    const events = await follow({ from: 2 }, async ({ token }) => {
      if (token.startsWith('3-')) {
        await services[0].stop();
        master.reader.moveHead(5);
      }
      return !token.startsWith('5-');
    });
    expect(events).toEqual([2, 3, 4, 5]);
  });

  it('resumes behind a token, and is told what was truncated', async () => {
    master.reader.moveHead(5, 3);
    let token = '';
    await follow({ after: 4, committed: false }, (event) => {
      token = event.token;
      return false;
    });
    master.reader.moveHead(3);
    master.reader.beginReign('2b');
    master.reader.moveHead(5);
    expect(await follow({ after: token, committed: false }, (event) => !event.token.startsWith('5-'))).toEqual([
      'cut 4',
      4,
      5,
    ]);
  });

  it('ends quietly when its signal aborts', async () => {
    master.reader.moveHead(2);
    const leave = new AbortController();
    const events = await follow({ signal: leave.signal }, ({ token }) => {
      if (token.startsWith('2-')) leave.abort();
      return true;
    });
    expect(events).toEqual([1, 2]);
  });

  it('that no node serves ends with the reason', async () => {
    for (const service of services) await service.stop();
    log = new RlogClient({ urls: services.map(({ url }) => url), retryMs: 0 });
    await expect(follow({}, () => true)).rejects.toMatchObject({ name: 'UnreachableError', stored: false });
  });
});

describe('the other calls', () => {
  it('get one entry, or null', async () => {
    master.reader.moveHead(2);
    expect([await log.get(2), await log.get(3)]).toEqual([master.reader.entry(2), null]);
    expect(await log.history(2)).toBeNull();
  });

  it('wait for a stronger write concern, longer than one node lets them', async () => {
    master.reader.moveHead(1);
    const [acks, late] = [['master'], { seq: 1, id: 'a', w: 2, stored: true } as const];
    const outcomes = [{ outcome: 'unresolved', problem: 'write-concern-timeout', acks, ...late } as const];
    const held = master.onAwaitHeld;
    master.onAwaitHeld = (request) => outcomes.pop() ?? held(request);
    expect(await log.waitFor(1, { w: 2 })).toMatchObject({ seq: 1, committed: true, w: 2 });
    expect(outcomes).toEqual([]);
  });

  it('turn to the next node once when they fail together', async () => {
    const urls = services.map(({ url }) => url);
    const isDown = (url: string) => url.startsWith(urls[0] ?? '');
    const refusing: typeof fetch = (url, init) =>
      isDown(String(url)) ? Promise.reject(new TypeError('down')) : fetch(url, init);
    log = new RlogClient({ urls, retryMs: 0, fetch: refusing });
    expect(await Promise.all([log.health(), log.health()])).toHaveLength(2);
  });

  it('show the state of a node and its members, and change the master', async () => {
    expect(await log.health()).toMatchObject({ node: 'master', status: 'ok' });
    expect(await log.call('POST', '/members', { id: 'b' })).toMatchObject({ id: 'b' });
    expect(await log.members()).toMatchObject([{ id: 'b', status: 'Unknown' }]);
    expect(await log.call('DELETE', '/members/b')).toBeNull();
    await expect(log.transfer()).rejects.toMatchObject({ kind: 'no-successor', status: 409 });
  });
});
