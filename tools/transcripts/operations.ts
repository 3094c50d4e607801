/**
 * The transcripts of docs/operations/recovery.md and backup-retention.md: starts a cluster in an
 * empty folder, and has its nodes lose their data folders.
 */
import { join } from 'node:path';
import { ROOT } from '../build';
import { post, removeVolume, startCluster, untilAllVote } from './cluster';
import { type Place, type Running, run, type Terminal, transcribe, until } from './terminal';

const append = (message: string) => post(`{"message": "${message}"}`);
const PAID = post('{"message": "paid", "id": "order-1"}');

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export function operations(home: string): Promise<Record<string, string>> {
  return new Operations(home).run();
}

class Operations {
  private readonly place: Place;
  private readonly started: Running[] = [];

  constructor(home: string) {
    const data = join(home, 'data');
    const backups = join(home, 'backups');
    this.place = {
      cwd: ROOT,
      real: (command) => command.replaceAll('./data', data).replaceAll('./backups', backups),
      // Without the noise of the build.
      shown: (text) =>
        text
          .replaceAll(data, './data')
          .replaceAll(backups, './backups')
          .replaceAll(/\S*\.\.\/\S*\/data\//g, './data/')
          .replaceAll('building …\n', '')
          .trimEnd(),
    };
  }

  async run(): Promise<Record<string, string>> {
    const typed = (use: (terminal: Terminal) => Promise<void>) =>
      transcribe({ ...this.place, isTerminal: true }, use.bind(this));
    try {
      return {
        force: await typed(this.force),
        backup: await typed(this.backup),
        trim: await typed(this.trim),
      };
    } finally {
      await this.stop();
      for (const cluster of this.started) await removeVolume(this.place, cluster);
    }
  }

  private async start(): Promise<void> {
    const cluster = await startCluster(this.place, 'node tools/run.js tools/start.ts --data ./data');
    this.started.push(cluster);
  }

  private async stop(): Promise<void> {
    await this.started.at(-1)?.stop();
  }

  private async force(terminal: Terminal): Promise<void> {
    await this.start();
    await run(this.place, append('one'));
    await run(this.place, append('two'));
    await this.stop();
    terminal.say('two of three folders are lost');
    await terminal.type('rm -r ./data/secondary-1 ./data/secondary-2');
    await this.start();
    terminal.show('npm start', '…');
    await terminal.type('npx rlog force rlog --yes');
  }

  /** A log of its own, of which everything is lost. */
  private async backup(terminal: Terminal): Promise<void> {
    await this.stop();
    await run(this.place, 'rm -r ./data');
    await this.start();
    await untilAllVote();
    await run(this.place, append('hello'));
    await terminal.type('npx rlog backup ./backups/');
    await run(this.place, PAID);
    terminal.say('one entry later');
    await terminal.type('npx rlog backup ./backups/');
    await terminal.type('npx rlog verify ./backups');
    await this.stop();
    terminal.say('all nodes and the broker are lost');
    await terminal.type('rm -r ./data');
    await terminal.type('npx rlog restore ./backups --data ./data/master');
  }

  /** A log of three files, of which the last one is kept. */
  private async trim(terminal: Terminal): Promise<void> {
    await this.stop();
    await run(this.place, 'rm -r ./data');
    await this.start();
    await untilAllVote();
    await run(this.place, PAID);
    const lines = 'node -e \'for (let i = 2; i <= 4000; i++) console.log(i + "x".repeat(50_000))\'';
    await run(this.place, `${lines} | npx rlog append --w all`);
    await terminal.type('du -sh ./data/master');
    await terminal.type('npx rlog trim 3990 --yes');
    await until('the disk of the master is freed', async () => {
      return (await run(this.place, 'ls ./data/master')).match(/\.log$/gm)?.length === 1;
    });
    await terminal.type('du -sh ./data/master');
    await terminal.type("curl -s 'localhost:8000/messages?from=1'");
    terminal.say('the id outlives its entry');
    await terminal.type(PAID);
  }
}
