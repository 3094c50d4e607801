/** Reads and waits of the client across failovers, cut answers and stale nodes. */

import { OwnEntries } from '#client/append/own-entries';
import { RlogClient } from '#client/client';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 2 ** 20, bodyBytesMax: 2 ** 20 } as const;
const AT_ANY_NODE = { linearizable: false };
const LOST = { name: 'RefusedError', kind: 'other-history', status: 409 };

let a: FakeMaster;
let b: FakeMaster;
let services: HttpService[];

beforeEach(async () => {
  [a, b] = [new FakeMaster(), new FakeMaster()];
  services = [await serveMaster(a, LIMITS), await serveMaster(b, LIMITS)];
  moveHeads(1);
});
afterEach(async () => {
  for (const service of services) await service.stop();
});

const connect = (through = fetch) =>
  new RlogClient({ urls: services.map(({ url }) => url), fetch: through, retryMs: 0 });

function moveHeads(head: number, commit = head) {
  for (const { reader } of [a, b]) reader.moveHead(head, commit);
}

/** The next master keeps the entries up to `kept`, and appends others up to `head`. */
function failOver(kept: number, head: number) {
  for (const { reader } of [a, b]) {
    reader.moveHead(kept);
    for (const seq of reader.ids.keys()) if (seq > kept) reader.ids.delete(seq);
    reader.beginReign('2b');
    reader.moveHead(head);
  }
}

async function seqsOf(entries: AsyncIterable<{ seq: number }>) {
  const seqs: number[] = [];
  for await (const { seq } of entries) seqs.push(seq);
  return seqs;
}

/** A proxy that passes on what `edit` leaves of a list of entries, as a complete body. */
function proxy(edit: (text: string) => string): typeof fetch {
  return async (url, init) => {
    const response = await fetch(url, init);
    if (response.headers.get('Content-Type') !== 'application/x-ndjson') return response;
    return new Response(edit(await response.text()), { headers: response.headers });
  };
}

const firstLine = (text: string) => text.slice(0, text.indexOf('\n') + 1);

describe('after a failover or a cut answer', () => {
  it('no call takes another entry for a lost one', async () => {
    const log = connect();
    const session = log.session();
    const receipt = await session.append('mine', { id: 'a:b &+ä' });
    const { seq } = receipt;
    expect(await log.waitFor(seq)).toMatchObject({ seq });
    expect(await log.get(receipt)).toMatchObject({ id: receipt.id });
    failOver(1, 3);
    await expect(log.waitFor(seq)).rejects.toMatchObject(LOST);
    await expect(connect().waitFor(receipt)).rejects.toMatchObject(LOST);
    await expect(seqsOf(log.read({ minSeq: seq }))).rejects.toMatchObject(LOST);
    await expect(log.get(receipt)).rejects.toMatchObject(LOST);
    await expect(session.get(seq)).rejects.toMatchObject(LOST);
    expect(await log.waitFor({ seq })).toMatchObject({ seq });
    expect(await log.get(seq)).toMatchObject({ id: 'id-2' });
  });

  it('no call trusts an answer that does not confirm holds', async () => {
    const receipt = await connect().append('mine');
    failOver(1, 3);
    const log = connect(async (url, init) => {
      const response = await fetch(String(url).replace(/&holds=[^&]*/g, ''), init);
      return new Response(response.body, { status: response.status });
    });
    const unconfirmed = 'does not confirm the parameter holds';
    await expect(log.waitFor(receipt)).rejects.toThrow(unconfirmed);
    await expect(log.get(receipt)).rejects.toThrow(unconfirmed);
  });

  it('each line of a bulk append is checked on its own', async () => {
    const log = connect();
    const receipt = await log.appendMany(['x', 'y', 'z']);
    failOver(2, 9);
    expect(await log.waitFor(2)).toMatchObject({ committed: true });
    for (const lost of [3, 4, receipt]) await expect(log.waitFor(lost)).rejects.toMatchObject(LOST);
  });

  it.each([
    ['after a line', firstLine],
    ['within a line', (text: string) => text.slice(0, firstLine(text).length + 9)],
    ['in the middle', (text: string) => text.replace(/\n.*\n/, '\n')],
  ])('a read whose answers are cut %s yields exactly the promised range', async (_, cut) => {
    moveHeads(5, 4);
    const log = connect(proxy(cut));
    expect(await seqsOf(log.read({ from: 2, limit: 3, committed: false }))).toEqual([2, 3, 4]);
    expect(await seqsOf(log.read({ linearizable: false }))).toEqual([1, 2, 3, 4]);
    const read = log.read({ committed: false });
    await read.next();
    moveHeads(9);
    expect(await seqsOf(read)).toEqual([2, 3, 4, 5]);
  });

  it('a read does not resume in another history', async () => {
    moveHeads(5, 1);
    const read = connect(proxy(firstLine)).read({ from: 2, committed: false });
    await read.next();
    failOver(1, 9);
    await expect(read.next()).rejects.toMatchObject(LOST);
  });
});

describe('a read fails', () => {
  it('when every answer ends before its first entry', async () => {
    await expect(seqsOf(connect(proxy(() => '')).read())).rejects.toThrow('lacks entry 1 of 1 to 1');
  });

  it('when the answer does not say where it ends', async () => {
    await expect(seqsOf(connect(async () => new Response('')).read())).rejects.toThrow('no header Rlog-Commit');
  });

  it('when the rest is trimmed, also in a session', async () => {
    moveHeads(5);
    const read = connect(proxy(firstLine)).session().read();
    await read.next();
    for (const { reader } of [a, b]) reader.first = 4;
    await expect(read.next()).rejects.toMatchObject({ kind: 'trimmed' });
  });
});

describe('a bare seq', () => {
  it('of an append that timed out names that entry', async () => {
    const late = { seq: 2, id: 'x', w: 3, acks: ['master'], stored: true } as const;
    a.onAppend = async () => ({ outcome: 'unresolved', problem: 'write-concern-timeout', ...late });
    const log = connect();
    await expect(log.append('mine', { id: 'x', timeoutMs: 0 })).rejects.toMatchObject({ problem: { seq: 2 } });
    failOver(1, 2);
    await expect(log.waitFor(2)).rejects.toMatchObject(LOST);
  });

  it('of two appends is refused by waitFor', async () => {
    const log = connect();
    await log.append('lost');
    failOver(1, 1);
    const kept = await log.append('kept');
    await expect(log.waitFor(2)).rejects.toMatchObject({
      message: expect.stringContaining('two appends of this client were given seq 2'),
      stored: false,
    });
    expect(await log.waitFor(kept)).toMatchObject({ committed: true });
  });

  it('names the next append once the loss was reported', async () => {
    const log = connect();
    await log.append('lost');
    failOver(1, 1);
    await expect(log.waitFor(2)).rejects.toMatchObject(LOST);
    await log.append('again');
    expect(await log.waitFor(2)).toMatchObject({ committed: true });
  });

  it('is found in whatever order the receipts arrive, and no seq between them is', async () => {
    const own = new OwnEntries();
    for (const first of [2, 9, 5, 12]) {
      const receipt = Promise.resolve({ first, last: first + 1, count: 2, id: 'x', acks: [], repeated: false });
      own.track([`${first}`, `${first + 1}`], receipt);
      await receipt;
    }
    const ids = Array.from({ length: 14 }, (_, at) => own.positionOf(at + 1).id ?? '-');
    expect(ids.join(' ')).toBe('- 2 3 - 5 6 - - 9 10 - 12 13 -');
  });

  it('is remembered for a bounded number of entries', async () => {
    const own = new OwnEntries();
    const count = 65_536;
    for (const first of [1, count + 1, 2 * count + 1]) {
      const receipt = Promise.resolve({ first, last: first + count - 1, count, id: 'x', acks: [], repeated: false });
      own.track(Array(count).fill('x'), receipt);
      await receipt;
    }
    expect([count, count + 1].map((seq) => own.positionOf(seq).id)).toEqual([undefined, 'x']);
  });
});

describe('a session', () => {
  it('reports a lost write, even behind a later one, until it appends again', async () => {
    const session = connect().session();
    await session.append('lost');
    failOver(1, 3);
    await session.append('kept');
    await expect(session.get(2)).rejects.toMatchObject(LOST);
    await expect(session.get(2)).rejects.toMatchObject(LOST);
    const { id } = await session.append('again');
    expect(await seqsOf(session.read())).toEqual([1, 2, 3, 4, 5]);
    expect(session.position).toEqual({ seq: 5, epoch: 2, id });
  });

  it('reports once that an entry which it has read is lost', async () => {
    moveHeads(3, 1);
    const session = connect().session();
    await session.get(3, { committed: false });
    failOver(1, 2);
    await expect(seqsOf(session.read())).rejects.toMatchObject(LOST);
    expect(await seqsOf(session.read())).toEqual([1, 2]);
  });

  it('times out at a former master that has another entry with its seq', async () => {
    a.reader.moveHead(2, 1);
    for (const { reader } of [a, b]) reader.stale = 'no-quorum';
    const session = connect().session();
    session.saw({ seq: 2, epoch: 2, id: 'mine' });
    await expect(session.get(2, { timeoutMs: 50 })).rejects.toMatchObject({ name: 'TimeoutError' });
  });
});

describe('a read with a position, at a node that holds 5 entries and knows 2 to be committed', () => {
  beforeEach(() => moveHeads(5, 2));

  it.each([
    [{ minSeq: 1 }, [1, 2]],
    [{ minSeq: 3 }, [1, 2, 3]],
    [{ minSeq: 3, from: 4 }, []],
    [{ minSeq: 3, from: 2, limit: 3 }, [2, 3]],
    [{ minSeq: 3, positions: false }, [1, 2, 3]],
    [{ minSeq: 1, order: 'desc' }, [2, 1]],
    [{ minSeq: 3, order: 'desc', limit: 2 }, [3, 2]],
    [{ minSeq: 3, committed: false }, [1, 2, 3, 4, 5]],
  ])('shows for %j the entries %j', async ({ minSeq, ...options }, seqs) => {
    expect(await seqsOf(connect().read({ minSeq, ...options }))).toEqual(seqs);
    const session = connect().session();
    session.saw(minSeq);
    expect(await seqsOf(session.read(options))).toEqual(seqs);
  });

  it('waits for the commit with committed: true', async () => {
    const read = connect().read({ minSeq: 3, committed: true, timeoutMs: 50 });
    await expect(seqsOf(read)).rejects.toThrow('pass committed: false');
  });
});

describe.each(['removed', 'no-master'] as const)('a stale node (%s)', (stale) => {
  it('is left by reads', async () => {
    a.reader.stale = stale;
    b.reader.moveHead(2);
    expect(await seqsOf(connect().read(AT_ANY_NODE))).toEqual([1, 2]);
    expect(await seqsOf(connect().read({ minSeq: 2 }))).toEqual([1, 2]);
    for (const options of [AT_ANY_NODE, { committed: false }])
      expect(await connect().get(2, options)).toMatchObject({ seq: 2 });
  });

  it('is left by a tail that follows it', async () => {
    const tail = connect().tail();
    await tail.next();
    a.reader.stale = stale;
    b.reader.moveHead(2);
    expect((await tail.next()).value).toMatchObject({ entry: { seq: 2 } });
    await tail.return();
  });

  it('serves a read that needs no master when no node has more', async () => {
    a.reader.stale = stale;
    b.reader.stale = 'no-master';
    b.reader.moveHead(2);
    const log = connect();
    expect(await seqsOf(log.read(AT_ANY_NODE))).toEqual([1, 2]);
    await services[1]?.stop();
    expect(await seqsOf(log.read(AT_ANY_NODE))).toEqual([1]);
    expect(await log.get(2, AT_ANY_NODE)).toBeNull();
  });
});
