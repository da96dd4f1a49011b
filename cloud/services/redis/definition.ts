import type { ServiceDefinition } from "../../stack/definition.ts";

export const REDIS = {
  name: "redis",
  title: "Redis",
  description: "A Redis-compatible server, kept in an append-only file.",
  page: {
    path: "/redis",
    title: "Redis",
    icon: "M12 3 21 7.500 12 12 3 7.500zM3 12l9 4.500L21 12M3 16.500 12 21l9-4.500",
  },
  memoryShare: 3,
  ports: [{ default: 6_379 }],
  settings: { init: { rule: "strings", isPath: true } },
  module: () => new URL("./service.ts", import.meta.url),
  factory: "redisService",
  thread: "at start",
  endpoints({ hostname, port, address, hasPassword }) {
    const host = hostname === "127.0.0.1" ? "" : ` -h ${hostname}`;
    const command = `redis-cli${host} -p ${port}${hasPassword ? " --askpass" : ""}`;
    return [{ label: "Redis protocol", url: `redis://${address}`, command }];
  },
  // Earlier versions wrote the stack's password there.
  backup: { secrets: { "redis.conf": /^[ \t]*requirepass[ \t].*\n?/gim } },
  testing: {
    thread: () => new URL("./testing_thread.ts", import.meta.url),
    describe({ hostname, port, address }) {
      const url = `redis://${address}`;
      return { url, env: { REDIS_URL: url, REDIS_HOST: hostname, REDIS_PORT: String(port) } };
    },
  },
} as const satisfies ServiceDefinition;
