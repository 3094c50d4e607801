/** Plays one step of the demo on a new cluster, and removes that cluster whether the step passes or fails. */
import { messageOf } from '#launcher/broker/launch-error';
import { awaitReady } from '#launcher/readiness';
import { Cleanup } from '#testing/cleanup';
import { type LaunchOptions, launchLog } from '#testing/launch-log';
import type { Screen } from './screen';
import { check, NODES, Stage } from './stage';
import type { Step } from './steps';

/** The settings of every node. The free space check is off, because the demo writes only a few kilobytes. */
const SETTINGS = { LOG_REPLICATION: 'true', DISK_FREE_MIN: '0' };

/** The context that all steps of one run share. */
export interface Venue extends Pick<LaunchOptions, 'amqpUrl' | 'env'> {
  readonly signal: AbortSignal;
  readonly screen: Screen;
}

/**
 * Plays the step. If it fails or the signal aborts, this rejects with an `Error` that gives the cause,
 * followed by the errors and crashes that the launcher has reported.
 */
export async function play(step: Step, { screen, ...venue }: Venue): Promise<void> {
  const { absent = [] } = step;
  const cleanup = new Cleanup();
  const stepEnd = new AbortController();
  const signal = AbortSignal.any([venue.signal, stepEnd.signal]);
  const errorLines: string[] = [];
  const collectErrors = (text: string): void => {
    if (/ERROR|FATAL|killed by|exit code [1-9]/.test(text)) errorLines.push(text);
  };
  try {
    const env = { ...venue.env, ...SETTINGS, ...step.env };
    const log = await launchLog({ ...venue, env, absent, signal }, collectErrors, cleanup);
    for (const name of NODES.filter((each) => !absent.includes(each))) {
      const notReady = await awaitReady(log.launcher.node(name), 0, signal);
      check(notReady === null, `${name} is not ready: ${notReady}`);
    }
    await step.play(new Stage(log, screen, signal));
  } catch (cause) {
    throw new Error([messageOf(cause), ...errorLines].join('\n'), { cause });
  } finally {
    stepEnd.abort();
    await cleanup.run();
  }
}
