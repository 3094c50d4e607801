/**
 * The transcripts of docs/operations/recovery.md, backup-retention.md and erasure.md: starts a cluster in an
 * empty folder, and has its nodes lose their data folders.
 */
import { join } from 'node:path';
import { ROOT } from '../build';
import { health, post, removeVolume, startCluster, untilAllVote } from './cluster';
import { type Place, type Running, run, type Terminal, transcribe, until } from './terminal';

const append = (message: string) => post(`{"message": "${message}"}`);
const PAID = post('{"message": "paid", "id": "order-1"}');
const fields = (port: number, names: string) =>
  `curl -s localhost:${port}/health | node -pe 'const {${names}} = JSON.parse(fs.readFileSync(0)); ({${names}})'`;

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export function operations(home: string): Promise<Record<string, string>> {
  return new Operations(home).run();
}

class Operations {
  private readonly place: Place;
  private readonly started: Running[] = [];

  constructor(home: string) {
    const data = join(home, 'data');
    const backup = join(home, 'log.backup');
    this.place = {
      cwd: ROOT,
      real: (command) => command.replaceAll('./data', data).replaceAll('./log.backup', backup),
      // Without the noise of the build.
      shown: (text) =>
        text
          .replaceAll(data, './data')
          .replaceAll(backup, './log.backup')
          .replaceAll(/\S*\.\.\/\S*\/data\//g, './data/')
          .replaceAll('building …\n', '')
          .trimEnd(),
    };
  }

  async run(): Promise<Record<string, string>> {
    const transcript = (use: (terminal: Terminal) => Promise<void>) => transcribe(this.place, use.bind(this));
    const typed = (use: (terminal: Terminal) => Promise<void>) =>
      transcribe({ ...this.place, isTerminal: true }, use.bind(this));
    try {
      return {
        inspect: await transcript(this.inspect),
        force: await typed(this.force),
        backup: await typed(this.backup),
        trim: await typed(this.trim),
        erase: await typed(this.erase),
      };
    } finally {
      await this.stop();
      for (const cluster of this.started) await removeVolume(this.place, cluster);
    }
  }

  private async start(): Promise<Running> {
    const cluster = await startCluster(this.place, 'node tools/run.js tools/start.ts --data ./data');
    this.started.push(cluster);
    return cluster;
  }

  private async stop(): Promise<void> {
    await this.started.at(-1)?.stop();
  }

  private async inspect(terminal: Terminal): Promise<void> {
    await this.start();
    await run(this.place, append('one'));
    await run(this.place, append('two'));
    await this.stop();
    await terminal.type('npx rlog inspect ./data/secondary-1');
    await terminal.type('npx rlog inspect ./data/secondary-1 --entries 2> /dev/null');
  }

  private async force(terminal: Terminal): Promise<void> {
    terminal.say('two of three folders are lost');
    await terminal.type('rm -r ./data/secondary-1 ./data/secondary-2');
    const cluster = await this.start();
    terminal.show('npm start', `…\n${this.said(cluster, 'The master is recovering', '\nWatch it')}`);
    await terminal.type('npx rlog force rlog --yes');
    await untilAllVote();
    await terminal.type(fields(8000, 'status, log, branch, forcedEpoch, voters'));
  }

  /** A log of its own, of which everything is lost. */
  private async backup(terminal: Terminal): Promise<void> {
    await this.stop();
    await run(this.place, 'rm -r ./data');
    await this.start();
    await untilAllVote();
    await run(this.place, append('hello'));
    await run(this.place, PAID);
    await terminal.type('npx rlog backup ./log.backup');
    await terminal.type('npx rlog verify ./log.backup');
    await this.stop();
    terminal.say('all nodes and the broker are lost');
    await terminal.type('rm -r ./data');
    await terminal.type('npx rlog restore ./log.backup --data ./data/master');
    await this.start();
    await untilAllVote();
    terminal.show('npm start', '…');
    terminal.say('a retry is still deduplicated');
    await terminal.type(PAID);
    await terminal.type(append('next'));
    await terminal.type('curl -s localhost:8001/messages');
    await this.stop();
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
    terminal.say('a node that has lost its disk fetches the retained entries');
    await terminal.type('npx rlog stop secondary-2 --data ./data');
    await terminal.type('rm -r ./data/secondary-2');
    await terminal.type('npx rlog start secondary-2 --data ./data');
    await untilAllVote();
    await until('secondary-2 knows of the trim', async () => (await health(8002)).first === 3990);
    await terminal.type('npx rlog verify');
  }

  private async erase(terminal: Terminal): Promise<void> {
    await this.stop();
    await run(this.place, 'rm -r ./data ./log.backup');
    await this.start();
    await untilAllVote();
    await run(this.place, "npx rlog append 'password: hunter2' --stream user-7");
    await run(this.place, 'npx rlog append paid --stream order-1');
    await terminal.type('npx rlog list');
    for (const node of ['secondary-1', 'secondary-2']) await terminal.type(`npx rlog stop ${node} --data ./data`);
    await terminal.type('npx rlog backup ./log.backup --allow-stale');
    await this.stop();
    terminal.say('after Ctrl+C in the terminal of npm start');
    await terminal.type('mv ./data ./data-old');
    await terminal.type('npx rlog restore ./log.backup --data ./data/master --erase-stream user-7');
    await this.start();
    await untilAllVote();
    terminal.show('npm start', '…');
    await terminal.type('npx rlog list');
    await terminal.type('npx rlog verify');
    await terminal.type('npx rlog backup ./log.backup --overwrite');
    await terminal.type('rm -r ./data-old');
  }

  /** A part of what the cluster has printed. */
  private said({ text }: Running, from: string, to: string): string {
    const start = text.indexOf(from);
    if (start < 0) throw new Error(`npm start did not say: ${from}`);
    return this.place.shown(text.slice(start, text.indexOf(to, start)));
  }
}
