/** The protocol's core for other units, without a node's disk and network. Users cannot import this file. */
export { RaftCore } from "../core.ts";
