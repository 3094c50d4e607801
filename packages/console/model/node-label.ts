/**
 * Re-exports the labels with which the nodes' own messages name a node. The page uses the same labels, but a
 * lint rule keeps it from importing their module directly.
 */
export { capitalLabel, nodeLabel } from '#protocol/node-label';
