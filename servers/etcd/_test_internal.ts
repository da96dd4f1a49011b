/** The private parts of `servers/etcd` that other units' tests use. */
export { Flags, serverOptionsOf } from "./command/flags.ts";
