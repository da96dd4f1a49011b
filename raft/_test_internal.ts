/** The private parts of `raft` that other units' tests use. */
export { WriteAheadLog } from "./storage/wal.ts";
export { encodeConfChange } from "./conf_change.ts";
