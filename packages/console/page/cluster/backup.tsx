/** Downloads a backup, with progress and cancellation. */
import { signal } from '@preact/signals';
import type { BackupProgress, Operator } from '#console/model/operator';
import type { ClusterView } from '#console/model/view';
import { count, sentence } from '../format';
import { Panel } from '../parts/panel';
import { useConsole } from '../state/console-state';
import { type BackupFile, chooseBackupFile, hasSaveDialog } from './backup-file';
import { bytes } from './units';

// This state lives outside the component, because a download continues while another view is open.
const running = signal<AbortController | null>(null);
const progress = signal<BackupProgress | null>(null);
const outcome = signal<{ readonly tone: 'good' | 'bad' | 'idle'; readonly text: string } | null>(null);

interface Download {
  readonly logName: string;
  readonly linearizable: boolean;
  /** Cancels the download, and clears its outcome. */
  readonly signedOut: AbortSignal;
}

async function download(operator: Operator, { logName, linearizable, signedOut }: Download): Promise<void> {
  const controller = new AbortController();
  signedOut.addEventListener('abort', () => {
    controller.abort();
    outcome.value = null;
  });
  running.value = controller;
  outcome.value = null;
  const onProgress = (latest: BackupProgress): void => {
    progress.value = latest;
  };
  // A closed tab would end the download, and could not delete the empty file.
  const askBeforeLeaving = (event: Event): void => event.preventDefault();
  addEventListener('beforeunload', askBeforeLeaving);
  let chosen: BackupFile | undefined;
  try {
    chosen = await chooseBackupFile(`${logName}-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}.backup`);
    const file = await chosen.open();
    const seq = await operator.backUp({ linearizable, file, signal: controller.signal, onProgress });
    outcome.value = {
      tone: 'good',
      text: `Backup complete: ${bytes(progress.value?.bytes ?? 0)}, up to seq ${count(seq)}.`,
    };
  } catch (error) {
    const { name, message } = error as Error;
    const result = `Nothing was saved. ${(await chosen?.discard()) ?? ''}`.trim();
    outcome.value =
      controller.signal.aborted || name === 'AbortError'
        ? { tone: 'idle', text: `Cancelled. ${result}` }
        : { tone: 'bad', text: `Backup failed: ${sentence(message)} ${result}` };
  } finally {
    removeEventListener('beforeunload', askBeforeLeaving);
    running.value = null;
    progress.value = null;
  }
}

export function Backup({ view, operator }: { readonly view: ClusterView; readonly operator: Operator }) {
  const state = useConsole();
  const hasQuorum = view.quorum?.ok === true;
  const toggle = (): void => {
    const logName = view.broker?.logName ?? 'rlog';
    if (running.value === null)
      void download(operator, { logName, linearizable: hasQuorum, signedOut: state.signedOut });
    else running.value.abort();
  };
  const label = hasQuorum ? 'Download backup' : "Download this node's copy";
  return (
    <Panel
      title="Backup"
      area="area-backup"
      aside={
        <button type="button" class="button-small" onClick={toggle}>
          {running.value === null ? label : 'Cancel'}
        </button>
      }
    >
      <p class="empty">
        {hasQuorum
          ? 'One file with every committed entry that the master retains.'
          : 'There is no quorum, so this copy may lack the latest commits.'}{' '}
        Check it with <code>rlog verify</code> and load it with <code>rlog restore</code>.
        {hasSaveDialog() && ' Save it under a new name: the browser empties an existing file before the download.'}
      </p>
      {progress.value !== null && (
        <label class="quiet">
          <progress value={progress.value.bytes} max={progress.value.estimatedBytes} /> {bytes(progress.value.bytes)}
        </label>
      )}
      <output class={`outcome tone-${outcome.value?.tone ?? 'idle'}`}>{outcome.value?.text}</output>
    </Panel>
  );
}
