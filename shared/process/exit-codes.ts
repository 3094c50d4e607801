/**
 * Names the exit codes of the processes, after sysexits.h where it has one. docs/reference/configuration.md
 * lists them.
 */
export const EXIT = {
  /** Stopped in order, or nothing was left to do. */
  ok: 0,
  /** EX_UNAVAILABLE. */
  unavailable: 69,
  /** EX_SOFTWARE. */
  software: 70,
  /** EX_IOERR. */
  store: 74,
  /** EX_CONFIG. */
  config: 78,
} as const;

/** What each code tells an operator and a supervisor. */
export const EXIT_TEXTS: Readonly<Record<keyof typeof EXIT, { readonly when: string; readonly advice: string }>> = {
  ok: { when: 'The process was asked to stop (SIGTERM, SIGINT), or only printed something.', advice: 'Nothing.' },
  unavailable: {
    when: 'It cannot listen at `HTTP_HOST` and `HTTP_PORT`.',
    advice: 'Free the port or take another one.',
  },
  software: {
    when: 'A write to the log failed, or an invariant is broken. Nothing that it had acknowledged is lost.',
    advice: 'Start it again. If it ends again, see the last lines of its log.',
  },
  store: {
    when: 'The folder cannot be used, another process has it, a record is damaged, or the log has to begin anew with a snapshot.',
    advice: 'Start it again: a start repairs what can be repaired, and says what cannot.',
  },
  config: {
    when: 'A setting is wrong, or the folder holds another log than `LOG_ID` or `LOG_NAME` says.',
    advice: 'Correct it first. To start it again changes nothing.',
  },
};
