/** Shows a node's name, as a link to that node's own console if its URL is known. */
import type { NodeView } from '#console/model/view';

export function NodeName({ node }: { readonly node: NodeView }) {
  const url = pageOf(node);
  const name = <bdi>{node.id}</bdi>;
  return url === null ? name : <a href={url}>{name}</a>;
}

/**
 * Returns the URL of the node's console, or null if none is known. A node may report any text as its URL, so
 * only HTTP and HTTPS URLs are accepted.
 */
export function pageOf({ httpUrl = null }: NodeView): string | null {
  return httpUrl !== null && /^https?:\/\//.test(httpUrl) ? httpUrl : null;
}
