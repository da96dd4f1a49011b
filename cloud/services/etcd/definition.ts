import { ETCD_VERSION, onlyVersionRule } from "../../../servers/common/versions.ts";
import type { ServiceDefinition } from "../../stack/definition.ts";

export const ETCD = {
  name: "etcd",
  id: "raft",
  title: "etcd",
  description: "A replicated key-value store on three nodes, with etcd's API.",
  page: {
    path: "/raft",
    group: "Databases",
    title: "etcd",
    icon:
      "M9.500 6a2.500 2.500 0 1 0 5 0a2.500 2.500 0 1 0-5 0M3 18a2.500 2.500 0 1 0 5 0a2.500 2.500 0 1 0-5 0M16 18a2.500 2.500 0 1 0 5 0a2.500 2.500 0 1 0-5 0M10.700 8.400l-4 7.200M13.300 8.400l4 7.200M8 18h8",
  },
  memoryShare: 1,
  ports: [{ default: 2_379 }],
  settings: {
    version: {
      rule: onlyVersionRule(ETCD_VERSION),
      flag: {
        value: "version",
        help: `Insist on a version of etcd; there is only ${ETCD_VERSION}.`,
      },
    },
    password: {
      rule: "secret",
      flag: { value: "text", help: "Require this password, with the user root." },
    },
    limits: {
      rule: "object",
      flag: {
        name: "limit",
        value: "name=n",
        collects: "map",
        parse: Number,
        help: "Set one of the store's limits.",
      },
    },
    autoCompaction: {
      rule: "object",
      flag: {
        value: "name=n",
        collects: "map",
        parse: Number,
        help: "Keep this many revisions, or those up to this ageMs.",
      },
    },
  },
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "raftService",
  thread: "at start",
  endpoints({ address, hasPassword, settings }) {
    const url = `http://${address}`;
    const needsLogin = hasPassword || settings.password || settings.hasStoredLogin;
    const command = `etcdctl --endpoints ${url}${needsLogin ? " --user root" : ""} put name Alice`;
    return [{ label: "etcd", url, command, hint: "etcdctl, any client" }];
  },
  backup: { entries: /^node-\d+$/ },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ address, settings: { password } }) {
      const url = `http://${address}`;
      const login: Record<string, string> = password === undefined
        ? {}
        : { ETCDCTL_USER: `root:${password}` };
      return { url, env: { ETCD_ENDPOINTS: url, ETCDCTL_ENDPOINTS: url, ...login } };
    },
  },
} as const satisfies ServiceDefinition;
