/**
 * Makes a cluster of brokers: pass a {@linkcode RaftReplication} to `Broker.start()` as `replication`.
 *
 * @module
 */
export { RaftReplication, type RaftReplicationOptions } from "./raft_replication.ts";
