/** Implements `Operator` for a live cluster: leadership transfers, membership changes and backups. */
import { capitalLabel } from '../model/node-label';
import type { BackupRequest, MemberChange, Operator } from '../model/operator';
import { Refusal } from '../model/source';
import { saveBackup } from './backup';
import { detailOf, type NodeRequests, type RequestSpec } from './node-requests';

export class LiveOperator implements Operator {
  /** @param master returns the id of the current master, or null if there is none */
  constructor(
    private readonly requests: NodeRequests,
    private readonly master: () => string | null,
  ) {}

  async change(change: MemberChange, token: string | null, signal: AbortSignal): Promise<void> {
    const master = this.requireMaster();
    const isAddition = change.kind === 'add';
    // The master's own refusal advises a transfer of the leadership, which suits only a removal.
    if (isAddition && change.node === master) throw alreadyMember(master);
    const spec = { ...requestOf(change), node: master, token, signal };
    const answer = await this.requests.ask(spec).catch((error: unknown) => {
      if (error instanceof Refusal && error.kind === 'unreachable') return null;
      throw error;
    });
    if (answer !== null && !answer.isOk && answer.status < 500) throw new Refusal(detailOf(answer));
    // The master answers 201 if it has added the node, and 200 if nothing had to change.
    if (isAddition && answer?.status === 200) throw alreadyMember(change.node);
    if (answer?.isOk) return;
    const cause = answer === null ? 'the master did not respond' : detailOf(answer);
    throw new Refusal(`The change is unconfirmed and may still take effect: ${cause}`);
  }

  backUp({ linearizable, ...request }: BackupRequest): Promise<number> {
    const path = `/backup?linearizable=${linearizable}`;
    return saveBackup(
      (signal) => this.requests.download({ node: linearizable ? this.requireMaster() : null, path, signal }),
      request,
    );
  }

  private requireMaster(): string {
    const master = this.master();
    if (master === null) throw new Refusal('The log has no master at the moment.');
    return master;
  }
}

function alreadyMember(node: string): Refusal {
  return new Refusal(`${capitalLabel(node)} is already a member of this log.`);
}

function requestOf({ kind, node }: MemberChange): Omit<RequestSpec, 'node'> {
  switch (kind) {
    case 'transfer':
      return { method: 'POST', path: '/members/transfer', body: { to: node } };
    case 'add':
      return { method: 'POST', path: '/members', body: { id: node } };
    case 'remove':
      return { method: 'DELETE', path: `/members/${encodeURIComponent(node)}` };
  }
}
