/** The errors that etcd's clients know by their text and code, and what our client does about each. */
import { GrpcError, status, type StatusCode } from "../../rpc/grpc/mod.ts";

/**
 * The client's way out of an error. Each follows a request that certainly had no effect, so even a
 * write is sent again. After any other `UNAVAILABLE`, only a read is.
 *
 * - `sign_in`: gets a new token, if the client has a user.
 * - `sign_in_once`: the same, but a server that refuses a new token too will refuse the next.
 * - `no_token`: at a login, carries on without a token.
 * - `repeat`: tries the members in turn until the timeout.
 * - `other_member`: tries each other member once, since the cause may be this member's alone.
 */
export type Recovery = "sign_in" | "sign_in_once" | "no_token" | "repeat" | "other_member";

interface ErrorRule {
  readonly code: StatusCode;
  readonly recovery?: Recovery;
}

const PREFIX = "etcdserver: ";

export const ERROR_TABLE = {
  "key is not provided": { code: status.INVALID_ARGUMENT },
  "key not found": { code: status.INVALID_ARGUMENT },
  "value is provided": { code: status.INVALID_ARGUMENT },
  "lease is provided": { code: status.INVALID_ARGUMENT },
  "too many operations in txn request": { code: status.INVALID_ARGUMENT },
  "duplicate key given in txn request": { code: status.INVALID_ARGUMENT },
  "mvcc: required revision has been compacted": { code: status.OUT_OF_RANGE },
  "mvcc: required revision is a future revision": { code: status.OUT_OF_RANGE },
  "mvcc: database space exceeded": { code: status.RESOURCE_EXHAUSTED, recovery: "other_member" },
  "requested lease not found": { code: status.NOT_FOUND },
  "lease already exists": { code: status.FAILED_PRECONDITION },
  "too large lease TTL": { code: status.OUT_OF_RANGE },
  "member ID already exist": { code: status.FAILED_PRECONDITION },
  "Peer URLs already exists": { code: status.FAILED_PRECONDITION },
  "given member URLs are invalid": { code: status.INVALID_ARGUMENT },
  "member not found": { code: status.NOT_FOUND },
  "can only promote a learner member": { code: status.FAILED_PRECONDITION },
  "re-configuration failed due to not enough started members": { code: status.FAILED_PRECONDITION },
  "request is too large": { code: status.INVALID_ARGUMENT },
  "root user does not exist": { code: status.FAILED_PRECONDITION },
  "root user does not have root role": { code: status.FAILED_PRECONDITION },
  "user name already exists": { code: status.FAILED_PRECONDITION },
  "user name is empty": { code: status.INVALID_ARGUMENT, recovery: "sign_in" },
  "user name not found": { code: status.FAILED_PRECONDITION },
  "role name already exists": { code: status.FAILED_PRECONDITION },
  "role name not found": { code: status.FAILED_PRECONDITION },
  "role name is empty": { code: status.INVALID_ARGUMENT },
  "authentication failed, invalid user ID or password": { code: status.INVALID_ARGUMENT },
  "permission not given": { code: status.INVALID_ARGUMENT },
  "can only promote a learner member which is in sync with leader": {
    code: status.FAILED_PRECONDITION,
  },
  "permission denied": { code: status.PERMISSION_DENIED },
  "role is not granted to the user": { code: status.FAILED_PRECONDITION },
  "permission is not granted to the role": { code: status.FAILED_PRECONDITION },
  "authentication is not enabled": { code: status.FAILED_PRECONDITION, recovery: "no_token" },
  "invalid auth token": { code: status.UNAUTHENTICATED, recovery: "sign_in_once" },
  "invalid auth management": { code: status.INVALID_ARGUMENT },
  "with authentication, members need a peer secret or ports of their own": {
    code: status.FAILED_PRECONDITION,
  },
  "the members of this cluster are fixed": { code: status.FAILED_PRECONDITION },
  "internal error": { code: status.INTERNAL },
  "no leader": { code: status.UNAVAILABLE, recovery: "repeat" },
  "not leader": { code: status.FAILED_PRECONDITION },
  "request timed out": { code: status.UNAVAILABLE },
  "request timed out, possibly due to previous leader failure": { code: status.UNAVAILABLE },
  "too many requests": { code: status.RESOURCE_EXHAUSTED },
  "server stopped": { code: status.UNAVAILABLE },
  "unhealthy cluster": { code: status.UNAVAILABLE },
  "bad leader transferee": { code: status.FAILED_PRECONDITION },
  "too many learner members in cluster": { code: status.FAILED_PRECONDITION },
  "leader changed": { code: status.UNAVAILABLE },
  "not capable": { code: status.UNAVAILABLE },
  "request timed out, possibly due to connection lost": { code: status.UNAVAILABLE },
  "corrupt cluster": { code: status.DATA_LOSS },
  "rpc not supported for learner": { code: status.UNAVAILABLE, recovery: "other_member" },
  "cluster version not found during downgrade": { code: status.UNAVAILABLE },
  "wrong downgrade target version format": { code: status.INVALID_ARGUMENT },
  "invalid downgrade target version": { code: status.INVALID_ARGUMENT },
  "cluster has a downgrade job in progress": { code: status.FAILED_PRECONDITION },
  "no inflight downgrade job": { code: status.FAILED_PRECONDITION },
  "revision of auth store is old": { code: status.INVALID_ARGUMENT, recovery: "sign_in" },
} satisfies Record<string, ErrorRule>;

const RULES = new Map<string, ErrorRule>(
  Object.entries(ERROR_TABLE).map(([text, rule]) => [PREFIX + text, rule]),
);

/** The text of an error, without etcd's name before it. */
export type EtcdErrorText = keyof typeof ERROR_TABLE;

export function etcdError(text: EtcdErrorText): GrpcError {
  return new GrpcError(ERROR_TABLE[text].code, PREFIX + text);
}

/** Tells whether an error comes from etcd itself, and not from a proxy or another program. */
export function isFromEtcd(error: unknown): boolean {
  return error instanceof GrpcError && error.details.startsWith(PREFIX);
}

/** Goes by the text, since etcd has changed some codes between versions. */
export function recoveryOf(error: unknown): Recovery | undefined {
  return error instanceof GrpcError ? RULES.get(error.details)?.recovery : undefined;
}
