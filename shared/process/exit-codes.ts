/** The exit codes of the services, which follow sysexits.h. docs/reference/configuration.md lists them. */
export const EXIT = {
  /** The process shut down gracefully, or had nothing left to do. */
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

/** The manual's text for each exit code: when it occurs, and what an operator should do. */
export const EXIT_TEXTS: Readonly<Record<keyof typeof EXIT, { readonly when: string; readonly advice: string }>> = {
  ok: { when: 'Graceful shutdown (SIGTERM, SIGINT), or an option such as `--print-config`.', advice: 'None.' },
  unavailable: {
    when: 'The node cannot listen at `HTTP_HOST` and `HTTP_PORT`.',
    advice: 'Free the port or choose another.',
  },
  software: {
    when: 'A write to the log failed, or an invariant is broken. Nothing that the node had acknowledged is lost.',
    advice: 'Restart the node. If it exits again, check its last log lines.',
  },
  store: {
    when: 'The folder is unusable or locked, the disk hangs, or corruption keeps returning.',
    advice: 'The last log lines name the cause. Fix it, then restart the node.',
  },
  config: {
    when: 'A setting is wrong, Node is too old, or the folder holds another log than `LOG_ID` or `LOG_NAME` says.',
    advice: 'Fix the cause; a restart alone does not help.',
  },
};
