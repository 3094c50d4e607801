/**
 * The parser of server-sent events. Its package is an ES module, which Jest cannot `require` with its default
 * settings, so the build bundles the package into this file.
 */
export { createParser, type EventSourceMessage } from 'eventsource-parser';
