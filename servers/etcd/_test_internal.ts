/** The private parts of `servers/etcd` that other units' tests use. */
export { Flags, serverOptionsOf } from "./command/flags.ts";
export { ERROR_TABLE, etcdError } from "./_errors.ts";
export { etcdApi } from "./_etcd_api.ts";
