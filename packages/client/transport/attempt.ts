/** One attempt of a call. Aborting it closes its connection. */
export class Attempt extends AbortController {
  /** The nodes that its last request went to: the first, and those that it was redirected to. */
  route: string[] = [];
  /** Of that request, for a roll call. */
  name = '';
  /** The node has refused it for its load, to which new connections would only add. */
  isShed = false;
}
