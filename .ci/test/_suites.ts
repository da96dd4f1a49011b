/** Published test data: which tests read it, and what is missing. */
import { join } from "@std/path";
import { SUITES } from "../../_internal/testing/suites.ts";

/** A suite, and a file that reads it. `_suite_sources.ts` says where it comes from. */
export interface SuiteUse {
  /** Its folder in that of all suites. */
  folder: string;
  /** The test or benchmark that reads it. */
  usedBy: string;
}

export const SUITE_USES: readonly SuiteUse[] = [
  { folder: "json/test_parsing", usedBy: "parser/json/parse_conformance_test.ts" },
  { folder: "json/bench", usedBy: "bench/parser/json_bench.ts" },
  { folder: "json/schema", usedBy: "parser/json/schema_conformance_test.ts" },
  { folder: "pprof", usedBy: "cloud/profile/formats_conformance_test.ts" },
  { folder: "flamegraph", usedBy: "cloud/profile/formats_conformance_test.ts" },
  { folder: "speedscope", usedBy: "cloud/profile/formats_conformance_test.ts" },
  { folder: "json/patch", usedBy: "parser/json/patch_conformance_test.ts" },
  { folder: "jsonpath", usedBy: "parser/json/path_conformance_test.ts" },
  { folder: "tsdb/regexp", usedBy: "parser/regexp/re2_conformance_test.ts" },
  {
    folder: "tsdb/openmetrics",
    usedBy: "servers/prometheus/scrape/exposition_conformance_test.ts",
  },
  { folder: "tsdb/promqltest", usedBy: "servers/series/promql/promql_conformance_test.ts" },
  { folder: "tsdb/logql", usedBy: "servers/loki/logql/logql_conformance_test.ts" },
  { folder: "tsdb/logqltest", usedBy: "servers/loki/logql/logql_conformance_test.ts" },
  {
    folder: "search/elasticsearch",
    usedBy: "servers/elasticsearch/http/elasticsearch_conformance_test.ts",
  },
  {
    folder: "search/opensearch_api",
    usedBy: "servers/elasticsearch/http/specification_conformance_test.ts",
  },
  { folder: "search/cranfield", usedBy: "servers/elasticsearch/cranfield_conformance_test.ts" },
  { folder: "search/cranfield", usedBy: "cloud/ml/ranking_conformance_test.ts" },
  { folder: "search/snowball", usedBy: "servers/common/stemmers/stemmers_conformance_test.ts" },
  {
    folder: "search/snowball/2024",
    usedBy: "servers/common/stemmers/stemmers_conformance_test.ts",
  },
  { folder: "lua", usedBy: "parser/lua/lua_conformance_test.ts" },
  { folder: "llhttp", usedBy: "web/server/http1_conformance_test.ts" },
  { folder: "html5lib", usedBy: "web/crawler/html_tokenizer_conformance_test.ts" },
  { folder: "robotstxt", usedBy: "web/crawler/robots_txt_conformance_test.ts" },
  { folder: "hpack", usedBy: "web/http2/hpack_conformance_test.ts" },
  { folder: "cache-tests", usedBy: "web/proxy/cache_conformance_test.ts" },
  { folder: "rdb", usedBy: "servers/redis/rdb_conformance_test.ts" },
  { folder: "cache_traces", usedBy: "cache/tests/cache_traces_conformance_test.ts" },
  { folder: "porcupine", usedBy: "raft/simulation/linearizability_conformance_test.ts" },
  { folder: "etcd3", usedBy: "servers/etcd/etcd3_conformance_test.ts" },
  { folder: "deno_kv", usedBy: "servers/denokv/deno_kv_conformance_test.ts" },
  { folder: "msgpack", usedBy: "rpc/message_pack_conformance_test.ts" },
  { folder: "protobuf", usedBy: "rpc/protobuf/protobuf_conformance_test.ts" },
  { folder: "protobuf", usedBy: "rpc/protobuf/descriptor_conformance_test.ts" },
  { folder: "grpc-node", usedBy: "rpc/grpc/interop_conformance_test.ts" },
  { folder: "awesome-compose", usedBy: "cloud/container/images/awesome_conformance_test.ts" },
  { folder: "awesome-compose", usedBy: "cloud/platform/manifest/awesome_conformance_test.ts" },
  { folder: "porsager_postgres", usedBy: "orm/wire/porsager_conformance_test.ts" },
  { folder: "libpq_pipeline", usedBy: "orm/wire/pipeline_conformance_test.ts" },
  { folder: "sample_databases", usedBy: "orm/tests/samples_conformance_test.ts" },
  { folder: "migration_folders", usedBy: "orm/migrations/tests/projects_conformance_test.ts" },
  { folder: "compose", usedBy: "cloud/compose/up_conformance_test.ts" },
  { folder: "sql", usedBy: "servers/postgres/conformance/sql_conformance_test.ts" },
];

function isThere(folder: string): boolean {
  try {
    return Deno.statSync(join(SUITES, folder)).isDirectory;
  } catch {
    return false;
  }
}

/**
 * Looks for the suites that some files need. Names those that are left out, as `--skip=` among the
 * arguments says, and those that are missing all the same: then it returns false.
 */
export function findSuites(files: readonly string[], args: readonly string[]): boolean {
  const skipped = args.filter((argument) => argument.startsWith("--skip="))
    .flatMap((argument) => argument.slice("--skip=".length).split(","));
  let complete = true;
  for (const { folder, usedBy } of SUITE_USES) {
    if (!files.some((file) => usedBy.startsWith(file)) || isThere(folder)) continue;
    if (skipped.includes("all") || skipped.includes(folder)) {
      console.log(`skipped suite: ${folder}, which ${usedBy} reads`);
    } else {
      complete = false;
      console.error(
        `Missing suite: ${folder}, which ${usedBy} reads. Run \`deno task suites\`, or ` +
          `see docs/contributing/suites.md; --skip=${folder} leaves it out.`,
      );
    }
  }
  return complete;
}

/** Returns the last line of a run whose files lack some of their suites. */
export function describeMissingSuites(files: readonly string[]): string | undefined {
  const uses = SUITE_USES.filter(({ usedBy }) => files.includes(usedBy));
  const folders = [...new Set(uses.map(({ folder }) => folder))];
  const missing = folders.filter((folder) => !isThere(folder));
  if (missing.length === 0) return undefined;
  return `This run was without ${missing.length} of the ${folders.length} outside suites; ` +
    "`deno task suites` fetches them.";
}
