/** The two ways in which the benchmark appends to PostgreSQL: only that with ordered commits can be followed. */
import { randomUUID } from 'node:crypto';
import { STATEMENTS, TABLES } from '#bench/peers/official/postgres';
import { eventually } from '#tests/support/eventually';
import { PrivatePostgres, testWithPostgres } from '#tests/support/real/postgres';

const VALUES = {
  one: () => [randomUUID(), 'event'],
  many: () => [[randomUUID()], ['event']],
  next: () => [randomUUID(), randomUUID(), 1, 'event'],
};

testWithPostgres('a reader skips the slower of two plain appends, and neither of two ordered ones', async () => {
  const server = await PrivatePostgres.start();
  const [slow, fast, reader] = await Promise.all([server.session(), server.session(), server.session()]);
  await reader.query(TABLES);

  /** The first append commits only when the second has committed, or waits for a lock. */
  async function seenOf(commits: 'plain' | 'ordered', statement: keyof typeof VALUES): Promise<number[]> {
    await reader.query('TRUNCATE log RESTART IDENTITY');
    const seen: number[] = [];
    const poll = async () => {
      const { rows } = await reader.query(STATEMENTS[commits].after, [seen.at(-1) ?? 0]);
      seen.push(...rows.map(({ seq }) => Number(seq)));
    };
    await slow.query('BEGIN');
    await slow.query(STATEMENTS[commits][statement], VALUES[statement]());
    const second = fast.query(STATEMENTS[commits][statement], VALUES[statement]());
    await eventually('the second append has committed, or waits', async () => {
      const { rows } = await reader.query('SELECT 1 FROM log UNION SELECT 1 FROM pg_locks WHERE NOT granted');
      expect(rows).toHaveLength(1);
    });
    await poll();
    await slow.query('COMMIT');
    await second;
    await poll();
    return seen;
  }

  for (const statement of ['one', 'many', 'next'] as const) {
    expect([statement, await seenOf('plain', statement)]).toEqual([statement, [2]]);
    expect([statement, await seenOf('ordered', statement)]).toEqual([statement, [1, 2]]);
  }
});
