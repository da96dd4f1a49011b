/** The private parts of `raft/etcd` that other units' tests use. */
export { Flags, serverOptionsOf } from "./command/flags.ts";
