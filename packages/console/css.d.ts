/** Style sheets that Vite takes into the page. */
declare module '*.css';

/** The URL of the code tour, relative to the page (tools/code-tour-plugin.mts). */
declare module 'virtual:code-tour' {
  const url: string;
  export default url;
}
