/** Lets a module import a style sheet, which Vite then bundles into the page. */
declare module '*.css';

/**
 * The URL of the code tour, relative to the page (tools/code-tour-plugin.mts). It is empty in the single-file
 * lab, whose page contains the tour.
 */
declare module 'virtual:code-tour' {
  const url: string;
  export default url;
}

/** The source text of the lab's worker, as a classic script (tools/lab-file-plugin.mts). */
declare module 'virtual:lab-worker' {
  const code: string;
  export default code;
}
