/**
 * Prints the output of the demo, in colour if it goes to a terminal. `send` and `control` also perform the
 * request or the action that they print.
 */
import { styleText } from 'node:util';
import { compact, type LogLine } from '#launcher/log-line';
import { canPause, type Node } from '#launcher/node';

export interface Request {
  readonly node: Pick<Node, 'name' | 'url'>;
  readonly method: 'POST' | 'PUT';
  readonly path: '/messages' | '/faults';
  readonly body: object;
  /** Whether the output says that the step continues while this request waits. */
  readonly isBackground?: boolean;
}

/** A node's response. Its body is a receipt, a problem document, or the node's injected faults. */
export interface HttpResponse {
  readonly status: number;
  readonly elapsedMs: number;
  readonly body: {
    readonly seq?: number;
    readonly message?: string;
    readonly acks?: readonly string[];
    readonly type?: string;
    readonly title?: string;
    readonly detail?: string;
  };
}

/** The messages that each node lists, by node name. Null means that the node is not running. */
export type Lists = Readonly<Record<string, readonly string[] | null>>;

/** The part of the master's `/health` that the demo prints. */
export interface Health {
  readonly status: string;
  readonly secondaries: readonly { readonly id: string; readonly status: string }[];
}

export type Action = 'stop' | 'start' | 'pause' | 'resume';

const COLUMNS = 100;
/** The indent of a row's text. It is as wide as the column with the names of the nodes. */
const INDENT = ' '.repeat(17);

const DONE: Readonly<Record<Action, string>> = {
  stop: 'is stopped',
  start: 'is started',
  pause: 'is frozen',
  resume: 'runs again',
};

type Style = Parameters<typeof styleText>[0];

export class Screen {
  constructor(private readonly out: NodeJS.WriteStream) {}

  /** Prints a paragraph, wrapped between words. */
  say(text: string, style: Style | null = null, indent = ''): void {
    for (const line of this.wrapped(text, indent.length))
      this.out.write(line === '' ? '\n' : `${indent}${this.styled(style, line)}\n`);
  }

  request(node: string, text: string): void {
    this.row(`> ${node}`, text, 'cyan');
  }

  answer(status: number, elapsedMs: number, text: string): void {
    const time = elapsedMs < 1_000 ? `${Math.round(elapsedMs)} ms` : `${(elapsedMs / 1_000).toFixed(2)} s`;
    this.row(`< ${status}`, `after ${time}: ${text}`, status < 300 ? 'green' : 'yellow');
  }

  /**
   * Sends a request, and prints it. Also prints the response if it is a receipt or a problem. Rejects if the
   * signal aborts.
   */
  async send({ node, method, path, body, isBackground }: Request, signal: AbortSignal): Promise<HttpResponse> {
    const json = JSON.stringify(body);
    this.request(node.name, `${method} ${path} ${json}${isBackground ? ' (in the background)' : ''}`);
    const sentAt = performance.now();
    const response = await fetch(node.url + path, {
      method,
      headers: { 'Content-Type': 'application/json' },
      body: json,
      signal,
    });
    const answer = {
      status: response.status,
      body: (await response.json()) as HttpResponse['body'],
      elapsedMs: performance.now() - sentAt,
    };
    const { seq, message, acks, title, detail } = answer.body;
    if (acks !== undefined)
      this.answer(answer.status, answer.elapsedMs, `${message} has seq ${seq}, acks: ${acks.join(', ')}`);
    else if (title !== undefined) this.answer(answer.status, answer.elapsedMs, title);
    if (detail !== undefined) this.say(detail, null, INDENT);
    return answer;
  }

  /**
   * Prints an action and applies it to the node. Windows cannot freeze a process, so there `pause` kills the
   * node and `resume` starts it again. To the other nodes, a killed node is just as silent.
   */
  async control(action: Action, node: Node): Promise<void> {
    this.row(`! ${node.name}`, DONE[action], 'magenta');
    const needsStart = action === 'start' || (action === 'resume' && !canPause());
    if (action === 'stop') await node.halt();
    else if (needsStart) node.start();
    else if (canPause()) node.pause(action === 'pause');
    else if (node.pid !== null) process.kill(node.pid);
  }

  lists(lists: Lists): void {
    this.request('each node', 'GET /messages');
    for (const [name, list] of Object.entries(lists))
      this.row(`  ${name}`, list === null ? 'not running' : `[${list.join(', ')}]`, null);
  }

  health({ status, secondaries }: Health): void {
    this.request('master', 'GET /health');
    this.row('< 200', [status, ...secondaries.map((each) => `${each.id} ${each.status}`)].join(', '), 'green');
  }

  logs(lines: readonly LogLine[]): void {
    this.say('\nLog lines, with the seconds since the first:', 'dim', '  ');
    const start = Date.parse(lines[0]?.time ?? '');
    for (const line of lines)
      this.row(`  ${line.node}`, `${((Date.parse(line.time) - start) / 1_000).toFixed(3)}  ${compact(line)}`, 'dim');
    this.say('');
  }

  note(text: string): void {
    this.say(`# ${text}`, 'italic', '  ');
  }

  private row(label: string, text: string, style: Style | null): void {
    const rest = this.wrapped(text, INDENT.length).join(`\n${INDENT}`);
    this.out.write(`${this.styled(style, `  ${label}`.padEnd(INDENT.length))}${rest}\n`);
  }

  /**
   * Splits the text into lines that fit beside the indent. Each recursive call breaks one long line at a
   * space.
   */
  private wrapped(text: string, indent: number): string[] {
    const width = Math.max(40, Math.min(COLUMNS, this.out.columns || COLUMNS) - indent);
    const broken = text.replace(new RegExp(`^(?=.{${width + 1}})(.{1,${width}}) `, 'm'), '$1\n');
    return broken === text ? text.split('\n') : this.wrapped(broken, indent);
  }

  private styled(style: Style | null, text: string): string {
    return style !== null && this.out.isTTY && this.out.hasColors() ? styleText(style, text) : text;
  }
}
