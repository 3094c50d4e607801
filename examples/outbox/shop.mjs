/**
 * The database of a shop. An order and the message about it are written in one transaction, so that
 * there is never one without the other. The messages wait in the table `outbox`.
 */
import { randomUUID } from 'node:crypto';
import { DatabaseSync } from 'node:sqlite';

const messageOf = (id, item) => JSON.stringify({ type: 'ordered', order: id, item });

export class Shop {
  constructor(file = 'shop.db') {
    this.database = new DatabaseSync(file);
    this.database.exec(`
      CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, item TEXT NOT NULL);
      CREATE TABLE IF NOT EXISTS outbox (place INTEGER PRIMARY KEY, id TEXT NOT NULL, message TEXT NOT NULL);`);
  }

  order(item) {
    const id = randomUUID();
    this.database.exec('BEGIN');
    try {
      this.database.prepare('INSERT INTO orders (id, item) VALUES (?, ?)').run(id, item);
      this.database.prepare('INSERT INTO outbox (id, message) VALUES (?, ?)').run(id, messageOf(id, item));
      this.database.exec('COMMIT');
    } catch (error) {
      this.database.exec('ROLLBACK');
      throw error;
    }
  }

  /** What is not known to be in the log, the oldest first. */
  outbox() {
    return this.database.prepare('SELECT id, message FROM outbox ORDER BY place').all();
  }

  noteAppended(id) {
    this.database.prepare('DELETE FROM outbox WHERE id = ?').run(id);
  }
}
