import { REDIS_VERSIONS, versionRule } from "../../../servers/common/versions.ts";
import type { ServiceDescription } from "../../stack/definition.ts";

/** The settings of Redis, in a stack and in tests. */
export interface RedisSettings {
  /** The flags of redis-server, such as `["--maxmemory", "64mb"]`. They override `config`. */
  args?: readonly string[];
  /** The path of a `redis.conf`, which is only read. Its paths, ports and daemon settings have no effect. */
  config?: string | URL;
  /** The password. It overrides `requirepass`, and a stack's own password overrides it. */
  password?: string;
  /** The version of Redis, such as `8` or `"7.4"`; 7.2 by default. */
  version?: string | number;
  /** Adds the `JSON.*` commands of Redis Stack and Redis 8. They are on by default from version 8. */
  json?: boolean;
  /** Files with a command on each line, or folders of `.redis` files, that run at the first start. */
  init?: readonly string[];
}

/** A primary that a Sentinel watches. */
export interface WatchedPrimary {
  /** Its name for clients. */
  name: string;
  /** Its `host:port`. */
  address: string;
  /** The login for it and its replicas. */
  username?: string;
  password?: string;
  /** How long it may be silent before a replica replaces it; 30 seconds by default. */
  downAfterMs?: number;
  /** How many Sentinels must be running for a failover; 1 by default. */
  quorum?: number;
}

/** The settings that tie a Redis in a stack to other servers. */
export interface RedisTopologySettings {
  /** The `host:port` of a primary, whose replica it is. */
  replicaOf?: string;
  /** Makes it a Sentinel for these primaries, which holds no data. */
  sentinel?: readonly WatchedPrimary[];
  /** Addresses that are dialled in the place of others, both as `host:port`. */
  addresses?: Readonly<Record<string, string>>;
  /** Opens a second port for TLS. These are its `tls-*` parameters, such as `tls-cert-file`. */
  tls?: Readonly<Record<string, string>>;
  /** Has the main port speak TLS instead, as `port 0` does beside `tls-port`. */
  requiresTls?: boolean;
  /** Runs it in cluster mode, as the one node that has all slots. */
  isCluster?: boolean;
}

const PRIMARIES = {
  expected: "a list of primaries, each with a name and an address",
  test: (value: unknown) =>
    Array.isArray(value) &&
    value.every((one) => typeof one?.name === "string" && /.:\d+$/.test(one.address)),
};
const ADDRESS = {
  expected: "an address such as primary:6379",
  test: (value: unknown) => typeof value === "string" && /^\S+:\d+$/.test(value),
};

/** redis-cli would take an empty name before the password for that of a user. */
function urlOf(address: string, settings: RedisSettings & RedisTopologySettings): string {
  const { password, requiresTls } = settings;
  const login = password === undefined ? "" : `default:${encodeURIComponent(password)}@`;
  return `${requiresTls ? "rediss" : "redis"}://${login}${address}`;
}

export const REDIS = {
  name: "redis",
  title: "Redis",
  description: "A Redis-compatible server, kept in an append-only file.",
  page: {
    path: "/redis",
    group: "Databases",
    title: "Redis",
    icon: "M12 3 21 7.500 12 12 3 7.500zM3 12l9 4.500L21 12M3 16.500 12 21l9-4.500",
  },
  memoryShare: 3,
  ports: [{ default: 6_379 }],
  tlsPort: 6_380,
  settings: {
    args: {
      rule: "strings",
      flag: {
        name: "arg",
        value: "flags",
        collects: "list",
        help: 'Flags of redis-server: --arg="--maxmemory 64mb".',
      },
    },
    config: { rule: "file", isPath: true, flag: { value: "file", help: "Read this redis.conf." } },
    password: { rule: "secret", flag: { value: "text", help: "Require this password." } },
    version: {
      rule: versionRule(REDIS_VERSIONS),
      flag: { value: "version", help: "The version of Redis, such as 8 or 7.4." },
    },
    json: { rule: "boolean", flag: { help: "Add the JSON.* commands." } },
    init: {
      rule: "strings",
      isPath: true,
      flag: { value: "path", collects: "list", help: "Run the commands of this file first." },
    },
    replicaOf: { rule: ADDRESS },
    sentinel: { rule: PRIMARIES },
    addresses: { rule: "object" },
    tls: { rule: "object" },
    requiresTls: { rule: "boolean" },
    isCluster: { rule: "boolean" },
  },
  factory: "redisService",
  thread: "at start",
  endpoints({ hostname, port, address, settings, hasPassword, quote }) {
    const endpoint = { label: "Redis protocol", url: `redis://${address}` };
    const host = hostname === "127.0.0.1" ? "" : ` -h ${hostname}`;
    const asks = hasPassword || settings["hasStoredLogin"];
    const command = `redis-cli${host} -p ${port}${asks ? " --askpass" : ""}`;
    const { password }: RedisSettings = settings;
    if (hasPassword || password === undefined) return [{ ...endpoint, command }];
    const loginUrl = urlOf(address, settings);
    return [{ ...endpoint, loginUrl, command: `${command} -a ${quote(password)}` }];
  },
  // A stored `redis.conf` may hold the stack's password.
  backup: {
    entries:
      /^(?:appendonlydir|lost|snapshot-only|fork\.json|nodes\.conf.*|(?:dump\.rdb|redis\.conf)(?:\.temp-\d+-\d+)?)$/,
    secrets: { "redis.conf": /^[ \t]*requirepass[ \t].*\n?/gim },
  },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ hostname, port, address, settings }) {
      const { password }: RedisSettings = settings;
      const url = urlOf(address, settings);
      const env = { REDIS_URL: url, REDIS_HOST: hostname, REDIS_PORT: String(port) };
      return { url, env: { ...env, ...password !== undefined && { REDIS_PASSWORD: password } } };
    },
  },
} as const satisfies ServiceDescription;
