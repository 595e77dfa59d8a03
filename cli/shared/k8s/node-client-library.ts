/**
 * The parts of `@kubernetes/client-node` that mintonce runs. Import this file dynamically, never the package itself:
 * a bundler keeps every export of a dynamic import, and the generated API classes would triple the size of the chunk.
 */
// biome-ignore lint/performance/noBarrelFile: This file exists to narrow the exports.
export { Exec, KubeConfig } from '@kubernetes/client-node'
