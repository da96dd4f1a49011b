/** The checks of what `EtcdClient` and its methods are given. */
import { CLIENT_TLS_RULES } from "../../_internal/net/dial.ts";
import { checkOptions, either, integer, oneOf, type OptionRules } from "../../_internal/options.ts";
import { DEFAULT_HTTP2_LIMITS } from "../../web/http2/mod.ts";
import { OPERATION_RULES, POLICY, RaftError, requiring } from "../../raft/internal.ts";
import type { Comparison, EtcdClientOptions, ListOptions, WatchOptions } from "./client.ts";

const CLIENT_RULES: OptionRules<EtcdClientOptions> = {
  tls: either("boolean", "object"),
  http2Limits: "object",
  connectTimeoutMs: "nonNegative",
  user: "object",
  timeoutMs: "number",
  lazy: "boolean",
};
const USER_RULES = { name: "string", password: "string" } as const;
const HTTP2_LIMIT_RULES = Object.fromEntries(
  Object.keys(DEFAULT_HTTP2_LIMITS).map((name) => [name, "nonNegative"]),
) as OptionRules<typeof DEFAULT_HTTP2_LIMITS>;

export const GET_RULES = {
  ...OPERATION_RULES,
  revision: "bigint",
  serializable: "boolean",
} as const;
const LIST_RULES: OptionRules<ListOptions> = {
  ...GET_RULES,
  limit: integer(0),
  keysOnly: "boolean",
  sort: "object",
};

const SORT_RULES = {
  by: oneOf("key", "version", "create", "mod", "value"),
  descending: "boolean",
} as const;
const SORT_POLICY = requiring("by");

export const PUT_RULES = { ...OPERATION_RULES, lease: "bigint" } as const;
export const LEASE_RULES = { ...OPERATION_RULES, ttlMs: "positive" } as const;
export const REGISTER_RULES = { ttlMs: LEASE_RULES.ttlMs, timeoutMs: "number" } as const;
export const WATCH_RULES: OptionRules<WatchOptions> = {
  revision: "bigint",
  previous: "boolean",
  signal: "signal",
};

const BYTES = either("string", "bytes");
export const PREFIX_RULES = { prefix: BYTES };
export const INTERVAL_RULES = { from: BYTES, to: BYTES };
export const TRANSACTION_RULES = { if: "array", then: "array", else: "array" } as const;
export const COMPARISON_RULES: OptionRules<Comparison> = {
  key: BYTES,
  target: oneOf("version", "create", "mod", "value", "lease"),
  is: oneOf("=", "!=", "<", ">"),
  to: either("bigint", BYTES),
};
export const COMPARISON_POLICY = requiring("key", "target", "is", "to");
export const RANGE_STEP_RULES = { type: "string", key: "any" } as const;
export const PUT_STEP_RULES = {
  type: { expected: '"get", "put" or "delete"', test: (type: unknown) => type === "put" },
  key: BYTES,
  value: BYTES,
  lease: "bigint",
} as const;

export function checkClientOptions(given: EtcdClientOptions): EtcdClientOptions {
  const ownerOf = (name: string) => `EtcdClient.connect({ ${name} })`;
  const options = { ...checkOptions("EtcdClient.connect()", given, CLIENT_RULES, POLICY) };
  const { tls, user, http2Limits } = options;
  if (typeof tls === "object") {
    options.tls = checkOptions(ownerOf("tls"), tls, CLIENT_TLS_RULES, POLICY);
  }
  if (user && options.lazy) {
    throw new RaftError("invalid_argument", "A client that signs in as a user cannot be lazy");
  }
  if (user) options.user = checkOptions(ownerOf("user"), user, USER_RULES, requiring("name"));
  if (http2Limits) {
    const owner = ownerOf("http2Limits");
    options.http2Limits = checkOptions(owner, http2Limits, HTTP2_LIMIT_RULES, POLICY);
  }
  return options;
}

export function checkListOptions(owner: string, given: ListOptions): ListOptions {
  const options = checkOptions(owner, given, LIST_RULES, POLICY);
  if (options.sort === undefined) return options;
  return { ...options, sort: checkOptions(owner, options.sort, SORT_RULES, SORT_POLICY) };
}
