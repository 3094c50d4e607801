/**
 * Defines how the steps of the exercise act and are shown. The demo prints them for a terminal
 * (screen.ts), and the tutorial's transcripts type them into a shell.
 */
import type { LogLine } from '#launcher/log-line';
import type { Node } from '#launcher/node';

export interface Request {
  readonly node: Pick<Node, 'name' | 'url'>;
  readonly method: 'POST' | 'PUT';
  readonly path: '/messages' | '/faults';
  readonly body: object;
  /** The step continues while this request waits. */
  readonly isBackground?: boolean;
}

/** A receipt, a problem, or the faults of a node. */
export interface Answer {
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

/** The messages that each node lists, by its name; null: it is not running. */
export type Lists = Readonly<Record<string, readonly string[] | null>>;

/** The part of the master's `/health` that the exercise is about. */
export interface Health {
  readonly status: string;
  readonly secondaries: readonly { readonly id: string; readonly status: string }[];
}

export type Action = 'stop' | 'start' | 'pause' | 'resume';

/** Each method shows what it does or is given. */
export interface Actor {
  /** Rejects when the signal aborts. */
  send(request: Request, signal: AbortSignal): Promise<Answer>;
  control(action: Action, node: Node): Promise<void>;
  lists(lists: Lists): Promise<void> | void;
  health(health: Health): Promise<void> | void;
  logs(lines: readonly LogLine[]): void;
  note(text: string): void;
}
