/** The versions of Node.js that `soak` tests. */

/** Each runs all unit tests. */
export const MAJOR_VERSIONS: readonly string[] = ["20", "22", "24", "26"];

interface LowestVersion {
  version: string;
  feature: string;
  /** The feature's tests, as files or folders. */
  paths: readonly string[];
}

/** The first version for which `docs/reference/node.md` promises each feature. */
export const LOWEST_VERSIONS: readonly LowestVersion[] = [
  {
    version: "20.16",
    feature: "the libraries",
    paths: [
      "_internal/node",
      "cache/cache_test.ts",
      "git/git_test.ts",
      "kv/database_test.ts",
      "servers/postgres/contract_test.ts",
      "parser/json",
      "raft/node_test.ts",
      "rpc/tests/clients_test.ts",
      "web/app_test.ts",
      "web/server",
    ],
  },
  {
    version: "22.0",
    feature: "WebSockets and exact numbers",
    paths: ["parser/json", "rpc/tests/clients_test.ts"],
  },
  { version: "22.16", feature: "SQLite", paths: ["orm/query_test.ts", "orm/sqlite"] },
  {
    version: "22.15",
    feature: "zstd",
    paths: [
      "kv/engine/maintenance_test.ts",
      "servers/postgres/external/parquet",
      "rpc/grpc/grpc_test.ts",
    ],
  },
];
