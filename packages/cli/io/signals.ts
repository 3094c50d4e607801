/**
 * Lists the signals that end `rlog` unless it handles them. The list follows "Signal events" in Node's
 * documentation of `process`, and leaves these signals out:
 *
 * - SIGKILL and SIGSTOP cannot have a listener.
 * - After SIGBUS, SIGFPE, SIGILL, SIGSEGV or SIGTRAP, it is not safe to run JavaScript.
 * - SIGUSR1 starts the debugger, and the profiler uses SIGPROF.
 * - Node ignores SIGPIPE and SIGXFSZ, and the write fails instead.
 *
 * A signal that the platform lacks is an event that never occurs.
 */

/** The signals with which a person or a supervisor asks a program to stop. */
export const STOP_REQUESTS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGBREAK'];

const OTHERS: readonly NodeJS.Signals[] = [
  'SIGHUP',
  'SIGQUIT',
  'SIGUSR2',
  'SIGABRT',
  'SIGALRM',
  'SIGVTALRM',
  'SIGXCPU',
  'SIGIO',
  'SIGPWR',
  'SIGSTKFLT',
  'SIGSYS',
];

/**
 * A signal that has a listener from the start, as with `node --report-on-signal`, does not end the process.
 */
export const ENDING_SIGNALS: readonly NodeJS.Signals[] = [
  ...STOP_REQUESTS,
  ...OTHERS.filter((name) => process.listenerCount(name) === 0),
];
