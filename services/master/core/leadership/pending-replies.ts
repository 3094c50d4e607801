/** Keeps an operator's requests of one kind until the leadership can reply to them, or until it ends. */
import type { Refusal } from '../append';
import type { MasterEffect, Replies, Reply } from '../events';
import { refused } from '../refusals';

/** Every refusal has fields for the quorum and the missing nodes. These refusals leave them empty. */
const NO_SITUATION = { quorum: { required: 0, alive: 0, ok: false }, missing: [] };

export class PendingReplies<
  Kind extends 'memberChange' | 'trim' | 'erase',
  Request extends { readonly request: number } = { readonly request: number },
> {
  private requests: Request[] = [];

  /** @param afterEnd the `detail` of the refusal that a request gets if the leadership ends first */
  constructor(
    private readonly to: Kind,
    private readonly afterEnd: string,
  ) {}

  get all(): readonly Request[] {
    return this.requests;
  }

  add(request: Request): void {
    this.requests.push(request);
  }

  /** Replies to each request for which `judge` returns a reply, and keeps the others. */
  finish(judge: (request: Request) => Replies[Kind] | null, out: MasterEffect[]): void {
    if (this.requests.length === 0) return;
    this.requests = this.requests.filter((pending) => {
      const reply = judge(pending);
      if (reply !== null) out.push({ do: 'reply', to: this.to, request: pending.request, reply } as Reply);
      return reply === null;
    });
  }

  /** Refuses the requests that `isRefused` selects, or all requests if it is absent. */
  refuse(problem: Refusal, detail: string, out: MasterEffect[], isRefused?: (request: Request) => boolean): void {
    this.finish((request) => (isRefused?.(request) === false ? null : refused(problem, detail, NO_SITUATION)), out);
  }

  /** Refuses all requests, because the leadership ends. They may still take effect under the next leader. */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    this.refuse(problem, this.afterEnd, out);
  }
}
