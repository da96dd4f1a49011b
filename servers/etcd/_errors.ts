/** The errors that etcd's clients know by their text and code. */
import { GrpcError, status, type StatusCode } from "../../rpc/grpc/mod.ts";

const CODES = {
  "key is not provided": status.INVALID_ARGUMENT,
  "key not found": status.INVALID_ARGUMENT,
  "value is provided": status.INVALID_ARGUMENT,
  "lease is provided": status.INVALID_ARGUMENT,
  "too many operations in txn request": status.INVALID_ARGUMENT,
  "duplicate key given in txn request": status.INVALID_ARGUMENT,
  "mvcc: required revision has been compacted": status.OUT_OF_RANGE,
  "mvcc: required revision is a future revision": status.OUT_OF_RANGE,
  "mvcc: database space exceeded": status.RESOURCE_EXHAUSTED,
  "requested lease not found": status.NOT_FOUND,
  "lease already exists": status.FAILED_PRECONDITION,
  "too large lease TTL": status.OUT_OF_RANGE,
  "member ID already exist": status.FAILED_PRECONDITION,
  "Peer URLs already exists": status.FAILED_PRECONDITION,
  "given member URLs are invalid": status.INVALID_ARGUMENT,
  "member not found": status.NOT_FOUND,
  "can only promote a learner member": status.FAILED_PRECONDITION,
  "re-configuration failed due to not enough started members": status.FAILED_PRECONDITION,
  "request is too large": status.INVALID_ARGUMENT,
  "root user does not exist": status.FAILED_PRECONDITION,
  "root user does not have root role": status.FAILED_PRECONDITION,
  "user name already exists": status.FAILED_PRECONDITION,
  "user name is empty": status.INVALID_ARGUMENT,
  "user name not found": status.FAILED_PRECONDITION,
  "role name already exists": status.FAILED_PRECONDITION,
  "role name not found": status.FAILED_PRECONDITION,
  "role name is empty": status.INVALID_ARGUMENT,
  "authentication failed, invalid user ID or password": status.INVALID_ARGUMENT,
  "permission not given": status.INVALID_ARGUMENT,
  "can only promote a learner member which is in sync with leader": status.FAILED_PRECONDITION,
  "permission denied": status.PERMISSION_DENIED,
  "role is not granted to the user": status.FAILED_PRECONDITION,
  "permission is not granted to the role": status.FAILED_PRECONDITION,
  "authentication is not enabled": status.FAILED_PRECONDITION,
  "invalid auth token": status.UNAUTHENTICATED,
  "invalid auth management": status.INVALID_ARGUMENT,
  "with authentication, members need a peer secret or ports of their own":
    status.FAILED_PRECONDITION,
  "the members of this cluster are fixed": status.FAILED_PRECONDITION,
  "internal error": status.INTERNAL,
  "no leader": status.UNAVAILABLE,
  "not leader": status.FAILED_PRECONDITION,
  "request timed out": status.UNAVAILABLE,
  "request timed out, possibly due to previous leader failure": status.UNAVAILABLE,
  "too many requests": status.RESOURCE_EXHAUSTED,
  "server stopped": status.UNAVAILABLE,
  "unhealthy cluster": status.UNAVAILABLE,
  "bad leader transferee": status.FAILED_PRECONDITION,
} satisfies Record<string, StatusCode>;

/** The text of an error, without etcd's name before it. */
export type EtcdErrorText = keyof typeof CODES;

export function etcdError(text: EtcdErrorText): GrpcError {
  return new GrpcError(CODES[text], `etcdserver: ${text}`);
}
