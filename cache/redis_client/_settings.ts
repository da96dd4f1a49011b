/** Options as the client uses them: read from URLs, checked, with defaults. */
import { bindContext } from "../../_internal/async_context.ts";
import {
  checkOptions,
  type CustomRule,
  either,
  oneOf,
  type OptionRules,
} from "../../_internal/options.ts";
import { CLIENT_TLS_RULES } from "../../_internal/net/dial.ts";
import type { Connection } from "./_connection.ts";
import { RedisUsageError } from "./errors.ts";
import type {
  RedisClientOptions,
  RedisReconnectOptions,
  RedisSentinelOptions,
  RedisState,
  RedisTlsOptions,
} from "./options.ts";
import { valueErrors } from "../internal.ts";
import { WORD } from "./_option_rules.ts";

/** A host and a port. */
export interface ServerAddress {
  hostname: string;
  port: number;
}

/** The source of a server's address, where that can change. */
export interface Discovery {
  /** What is looked for, in messages. */
  readonly description: string;
  /** Finds the address for a new connection. */
  locate(signal: AbortSignal): Promise<ServerAddress>;
  /** Checks a new connection before it is used. */
  accept(connection: Connection, address: ServerAddress): Promise<void>;
}

/** Options with every default filled in. */
export interface Settings {
  hostname: string;
  port: number;
  path: string | undefined;
  /** Replaces host and port. */
  discovery?: Discovery;
  keyPrefix: string;
  username: string | undefined;
  password: RedisClientOptions["password"];
  db: number;
  clientName: string | undefined;
  protocol: 2 | 3;
  tls: RedisTlsOptions | undefined;
  connectTimeoutMs: number;
  commandTimeoutMs: number;
  keepAliveMs: number;
  maxOfflineCommands: number;
  maxPendingCommands: number;
  maxReadRetries: number;
  reconnect: Required<RedisReconnectOptions> | undefined;
  /** Whether a `READONLY` error replaces the connection, since the address may lead to a new primary. */
  reconnectsOnReadOnly: boolean;
  maxDedicatedConnections: number;
  maxReplyBytes: number;
  maxReplyElements: number;
  maxDepth: number;
  onState: ((state: RedisState, error?: Error) => void) | undefined;
  /** Further requests that every connection begins with. */
  greeting: readonly string[][];
}

/** Reads `redis[s]://[user[:password]@]host[:port][/db]` or `unix:///path[?db=n]`. */
export function parseRedisUrl(text: string | URL): RedisClientOptions {
  let url: URL;
  try {
    url = new URL(text);
  } catch (cause) {
    throw new RedisUsageError("Cannot read the Redis URL: it is not a URL", { cause });
  }
  if (url.port === "0") throw new RedisUsageError("Cannot read the Redis URL: the port is 0");
  const options: RedisClientOptions = {};
  const decode = (part: string): string => {
    try {
      return decodeURIComponent(part);
    } catch (cause) {
      throw new RedisUsageError("Cannot read the Redis URL: a percent escape is malformed", {
        cause,
      });
    }
  };
  if (url.username !== "") options.username = decode(url.username);
  if (url.password !== "") options.password = decode(url.password);
  let db: string | null;
  if (url.protocol === "unix:") {
    options.path = decode(url.pathname);
    db = url.searchParams.get("db");
  } else if (url.protocol === "redis:" || url.protocol === "rediss:") {
    if (url.hostname !== "") options.hostname = decode(url.hostname).replace(/^\[(.*)\]$/, "$1");
    if (url.port !== "") options.port = Number(url.port);
    if (url.protocol === "rediss:") options.tls = true;
    db = url.pathname.length > 1 ? url.pathname.slice(1) : url.searchParams.get("db");
  } else {
    throw new RedisUsageError(
      `Cannot read the Redis URL: the scheme is ${url.protocol}, not redis:, rediss: or unix:`,
    );
  }
  if (db !== null) {
    if (!/^[0-9]{1,9}$/.test(db)) {
      throw new RedisUsageError("Cannot read the Redis URL: the database is not a number");
    }
    options.db = Number(db);
  }
  return options;
}

const POLICY = valueErrors(RedisUsageError);
const AT_LEAST_ONE: CustomRule = {
  expected: "a number of at least 1",
  test: (value) => typeof value === "number" && value >= 1,
};
const PASSWORD: CustomRule = {
  ...WORD,
  expected: "a string or a function",
  test: (value) => typeof value === "function" || WORD.test(value),
};

type ConnectOptions = RedisClientOptions & { signal?: AbortSignal };

/** The options of connecting that a cluster has too. */
export const COMMON_RULES: OptionRules<Omit<ConnectOptions, "sentinel">> = {
  keyPrefix: "string",
  hostname: "string",
  port: AT_LEAST_ONE,
  path: "string",
  username: WORD,
  password: PASSWORD,
  db: "nonNegative",
  clientName: WORD,
  protocol: oneOf(2, 3),
  tls: either("boolean", "object"),
  connectTimeoutMs: AT_LEAST_ONE,
  commandTimeoutMs: "nonNegative",
  keepAliveMs: "nonNegative",
  maxOfflineCommands: "nonNegative",
  maxPendingCommands: AT_LEAST_ONE,
  maxReadRetries: "nonNegative",
  reconnect: either("boolean", "object"),
  maxDedicatedConnections: AT_LEAST_ONE,
  maxReplyBytes: AT_LEAST_ONE,
  maxReplyElements: AT_LEAST_ONE,
  maxReplyDepth: AT_LEAST_ONE,
  onState: "function",
  signal: "signal",
};
/** The options of connecting to one server. */
export const CLIENT_RULES: OptionRules<ConnectOptions> = {
  ...COMMON_RULES,
  sentinel: "object",
};
const SENTINEL_RULES = {
  name: "string",
  nodes: "array",
  username: WORD,
  password: PASSWORD,
  tls: either("boolean", "object"),
} as const;
const NODE_RULES = { hostname: "string", port: AT_LEAST_ONE } as const;
const TLS_RULES = {
  ...CLIENT_TLS_RULES,
  rejectUnauthorized: "boolean" as const,
  servername: {
    expected: "a host name",
    test: (value: unknown) => typeof value === "string" && value !== "",
  },
};
const RECONNECT_RULES = {
  baseMs: "nonNegative",
  maxMs: "nonNegative",
  maxAttempts: "nonNegative",
} as const;

/** Checks the options of connecting, nested ones too, and returns those to go on with. */
export function checkConnectOptions<Options extends RedisClientOptions>(
  owner: string,
  options: Options,
  rules: NoInfer<OptionRules<Options>>,
): Options {
  const checked = { ...checkOptions(owner, options, rules, POLICY) };
  const { tls, reconnect } = checked;
  if (typeof tls === "object") checked.tls = checkOptions(owner, tls, TLS_RULES, POLICY);
  if (typeof reconnect === "object") {
    checked.reconnect = checkOptions(owner, reconnect, RECONNECT_RULES, POLICY);
  }
  if (checked.sentinel) checked.sentinel = checkSentinel(owner, checked.sentinel);
  return checked;
}

function checkSentinel(owner: string, given: RedisSentinelOptions): RedisSentinelOptions {
  const sentinel = { ...checkOptions(owner, given, SENTINEL_RULES, POLICY) };
  const { name, nodes, tls } = sentinel;
  if (!name || !nodes?.length) {
    throw new RedisUsageError(`${owner}: sentinel needs a name and at least one node`);
  }
  if (typeof tls === "object") sentinel.tls = checkOptions(owner, tls, TLS_RULES, POLICY);
  return { ...sentinel, nodes: nodes.map((node) => checkOptions(owner, node, NODE_RULES, POLICY)) };
}

/** Fills in the defaults of options that have been checked. */
export function resolveOptions(options: RedisClientOptions): Settings {
  const { reconnect, password, onState } = options;
  return {
    hostname: options.hostname ?? "127.0.0.1",
    port: options.port ?? 6379,
    path: options.path,
    keyPrefix: options.keyPrefix ?? "",
    username: options.username,
    password: typeof password === "function" ? bindContext(password) : password,
    db: options.db ?? 0,
    clientName: options.clientName,
    protocol: options.protocol ?? 3,
    tls: options.tls === true ? {} : options.tls === false ? undefined : options.tls,
    connectTimeoutMs: options.connectTimeoutMs ?? 5_000,
    commandTimeoutMs: options.commandTimeoutMs ?? 10_000,
    keepAliveMs: options.keepAliveMs ?? 15_000,
    maxOfflineCommands: options.maxOfflineCommands ?? 10_000,
    maxPendingCommands: options.maxPendingCommands ?? 1_000_000,
    maxReadRetries: options.maxReadRetries ?? 3,
    reconnect: reconnect === false ? undefined : {
      baseMs: reconnect?.baseMs ?? 50,
      maxMs: reconnect?.maxMs ?? 2_000,
      maxAttempts: reconnect?.maxAttempts ?? Infinity,
    },
    reconnectsOnReadOnly: reconnect !== false,
    maxDedicatedConnections: options.maxDedicatedConnections ?? 10,
    maxReplyBytes: options.maxReplyBytes ?? 512 * 1024 * 1024,
    maxReplyElements: options.maxReplyElements ?? 2 ** 24,
    maxDepth: options.maxReplyDepth ?? 128,
    onState: onState && bindContext(onState),
    greeting: [],
  };
}
