/** The name of a node, which links to the page that it serves itself. */
import type { NodeView } from '#console/model/view';

export function NodeName({ node }: { readonly node: NodeView }) {
  const url = pageOf(node);
  const name = <bdi>{node.id}</bdi>;
  return url === null ? name : <a href={url}>{name}</a>;
}

/** Null: none is known. A node says its own address, which may be any text. */
export function pageOf({ httpUrl = null }: NodeView): string | null {
  return httpUrl !== null && /^https?:\/\//.test(httpUrl) ? httpUrl : null;
}
