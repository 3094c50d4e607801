/** Style sheets that Vite takes into the page. */
declare module '*.css';

/** The URL of the code tour, relative to the page (tools/code-tour-plugin.mts). Empty: it is in the page. */
declare module 'virtual:code-tour' {
  const url: string;
  export default url;
}

/** The lab's worker as a classic script (tools/lab-file-plugin.mts). */
declare module 'virtual:lab-worker' {
  const code: string;
  export default code;
}
