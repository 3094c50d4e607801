/** "Read models and snapshots" in docs/operations/erasure.md: the page's fold through a real erasure. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from 'replicated-log';
import { onCluster } from '#tests/support/real/cluster';
import { replaceLog, rlog } from '#tests/support/real/erasure';
import { ROOT } from '#tools/build';
import { listingOf } from './listing';

const PAGE = 'docs/operations/erasure.md';
const fold = new Function(
  `${listingOf(PAGE, 'customers.mjs').replaceAll('export ', '')} return { initial, evolve };`,
)();
/** The arguments of the command with which the procedure appends its event. */
const FORGET = /^ +rlog (append .*)$/m
  .exec(readFileSync(join(ROOT, PAGE), 'utf8'))[1]
  .replaceAll("'", '')
  .split(' ');

const ERASED = {
  'customer-7': { email: null, plan: null },
  'customer-8': { email: null, plan: 'pro' },
  'customer-9': { email: 'cy@example.com', plan: 'pro' },
};

function follow(view, model) {
  return view.subscribe({ prefix: 'customer-', after: model.token }, (entries, { token }) => {
    for (const entry of entries)
      model.rows[entry.stream] = fold.evolve(model.rows[entry.stream] ?? fold.initial(), entry);
    model.token = token;
  });
}

/** Returns the rows of a copy of the model, once that copy has caught up. */
async function rowsAfter(view, dump) {
  const model = JSON.parse(dump);
  const subscription = follow(view, model);
  await subscription.caughtUp().finally(() => subscription.stop());
  return model.rows;
}

test(
  'the data leaves a running, a rebuilt and a restored read model, and a snapshot',
  onCluster({ secondaries: [] }, async (cluster) => {
    const master = await cluster.start();
    const view = new RlogClient({ urls: [master.url], retryMs: 120_000 }).json();
    const [backup, list] = ['backup', 'list'].map((name) => cluster.dataDirOf(name));
    const register = (stream, email) => view.append({ email, plan: 'pro' }, { stream, type: 'registered' });
    const update = (start) => view.update({ streams: Object.keys(ERASED), start, ...fold, decide: () => [] });
    const live = { token: null, rows: {} };
    const empty = JSON.stringify(live);
    const subscription = follow(view, live);
    try {
      await register('customer-7', 'ann@example.com');
      const { seq, id } = await register('customer-8', 'bob@example.com');
      await register('customer-9', 'cy@example.com');
      await subscription.caughtUp();
      const [dump, { snapshots }] = [JSON.stringify(live), await update({})];
      expect(dump).toMatch(/ann@.*bob@/);
      await view.append({ email: 'ann@example.org' }, { stream: 'customer-7', type: 'changed' });

      writeFileSync(list, `${JSON.stringify({ seq, id, message: '{"plan":"pro"}' })}\n`);
      await rlog(master, 'backup', backup, '--allow-stale');
      await replaceLog(cluster, backup, '--erase', list, '--erase-stream', 'customer-7');
      await rlog(master, ...FORGET);
      const last = await view.append({}, { stream: 'customer-8', type: 'email-forgotten' });

      await subscription.caughtUp();
      expect({
        live: live.rows,
        rebuilt: await rowsAfter(view, empty),
        restored: await rowsAfter(view, dump),
        snapshots: (await update(snapshots)).states,
      }).toEqual({ live: ERASED, rebuilt: ERASED, restored: ERASED, snapshots: ERASED });

      await rlog(master, 'trim', `${last.seq}`, '--yes');
      await expect(rowsAfter(view, dump)).rejects.toMatchObject({ reason: 'trimmed' });
    } finally {
      await subscription.stop();
    }
  }),
);
