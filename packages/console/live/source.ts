/**
 * Creates the `LiveSource` of a page that a node has served, from the browser's location, worker and storage.
 */
import type { ClusterSource } from '../model/source';
import { connectWorker } from './connect-worker';
import { LiveSource } from './live-source';

export function createLiveSource(): ClusterSource {
  return new LiveSource({ baseUrl: new URL('.', location.href).href, connect: connectWorker, tokens: sessionStorage });
}
