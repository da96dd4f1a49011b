/** The paths of the API, with the methods and parameters that each takes. */
import { deleteAlias, getAliases, putAlias, updateAliases } from "./_aliases.ts";
import { bulk } from "./_bulk.ts";
import { deleteByQuery, reindex, updateByQuery } from "./_by_query.ts";
import type { Call, Endpoint } from "./_call.ts";
import { classOf, remarkOn } from "./_classes.ts";
import { createIndex, templateEndpoints } from "./_creation.ts";
import * as documents from "./_documents.ts";
import { Failure, illegal } from "./_failure.ts";
import * as indexes from "./_indexes.ts";
import { clearScroll, closePit, continueScroll, openPit } from "./_scroll.ts";
import * as searches from "./_search_endpoints.ts";
import * as status from "./_status.ts";
import { deleteScript, getScript, putScript } from "./_stored_scripts.ts";

/** In a path, `[…]` is optional and `:name` is variable. GET includes HEAD. */
type Definition = [methods: string, path: string, endpoint: Endpoint, parameters?: string];

interface Route {
  methods: string[];
  parts: string[];
  endpoint: Endpoint;
  parameters: Set<string>;
}

/** Those that shape any response. `_classes.ts` has the others that any route takes. */
const COMMON = "pretty filter_path";
const TARGETS = "ignore_unavailable allow_no_indices expand_wildcards ignore_throttled";
const SOURCE = "_source _source_includes _source_excludes";
const WRITE = "refresh if_seq_no if_primary_term version version_type require_alias pipeline";
const RESULTS = "search_type typed_keys rest_total_hits_as_int allow_partial_search_results " +
  "request_cache max_concurrent_shard_requests pre_filter_shard_size ccs_minimize_roundtrips";
const SEARCH = `${TARGETS} ${SOURCE} ${RESULTS} ${searches.SEARCH_PARAMETERS} sort scroll ` +
  "stored_fields docvalue_fields batched_reduce_size";
const QUERY = `${TARGETS} ${searches.QUERY_PARAMETERS}`;
const JOB = "refresh conflicts max_docs wait_for_completion scroll scroll_size slices";
const CAT = "format h s v bytes";
const HEALTH = "wait_for_status wait_for_no_relocating_shards wait_for_no_initializing_shards " +
  "wait_for_events expand_wildcards";
/** Escaping a batch of documents as JSON strings can make it several times as long. */
const NODE_BODY_FACTOR = 4;

const receive: Endpoint = async (call, { cluster }) => {
  call.maxBytes *= NODE_BODY_FACTOR;
  const { argument } = await call.json();
  return await cluster.receive(call.path.id!, call.path.name!, argument, call.request.signal);
};

const DEFINITIONS: Definition[] = [
  ["GET POST", "[:index]/_search", searches.searchEndpoint, SEARCH],
  [
    "GET POST",
    "[:index]/_msearch",
    searches.multiSearch,
    `${TARGETS} ${RESULTS} max_concurrent_searches`,
  ],
  ["GET POST", "[:index]/_count", searches.count, `${QUERY} min_score terminate_after`],
  ["GET POST", ":index/_explain/:id", searches.explain, searches.QUERY_PARAMETERS],
  ["GET POST", "_search/scroll/[:id]", continueScroll, "scroll scroll_id rest_total_hits_as_int"],
  ["DELETE", "_search/scroll/[:id]", clearScroll, "scroll_id"],
  ["POST", ":index/_pit", openPit, `${TARGETS} keep_alive`],
  ["POST", ":index/_search/point_in_time", openPit, `${TARGETS} keep_alive`],
  ["DELETE", "_pit", closePit],
  ["DELETE", "_search/point_in_time", closePit],

  ["POST PUT", "[:index]/_bulk", bulk, `${SOURCE} refresh require_alias pipeline`],
  ["POST", ":index/_doc", documents.putDocument, `${WRITE} op_type`],
  ["POST PUT", ":index/_doc/:id", documents.putDocument, `${WRITE} op_type`],
  ["POST PUT", ":index/_create/:id", documents.putDocument, WRITE],
  ["GET", ":index/_doc/:id", documents.getDocument, `${SOURCE} realtime refresh`],
  ["GET", ":index/_source/:id", documents.getSource, `${SOURCE} realtime refresh`],
  ["DELETE", ":index/_doc/:id", documents.deleteDocument, WRITE],
  ["POST", ":index/_update/:id", documents.updateDocument, `${WRITE} ${SOURCE} retry_on_conflict`],
  ["GET POST", "[:index]/_mget", documents.multiGet, `${SOURCE} realtime refresh`],
  ["POST", ":index/_delete_by_query", deleteByQuery, `${QUERY} ${JOB}`],
  ["POST", ":index/_update_by_query", updateByQuery, `${QUERY} ${JOB}`],
  ["POST", "_reindex", reindex, JOB],

  ["PUT", ":index", createIndex],
  ["DELETE", ":index", indexes.deleteIndexes, TARGETS],
  [
    "GET",
    ":index",
    indexes.describeIndexes("aliases", "mappings", "settings"),
    `${TARGETS} flat_settings`,
  ],
  ["GET", "[:index]/_mapping", indexes.describeIndexes("mappings"), TARGETS],
  ["GET", "[:index]/_mappings", indexes.describeIndexes("mappings"), TARGETS],
  ["POST PUT", ":index/_mapping", indexes.putMappings, TARGETS],
  ["POST PUT", ":index/_mappings", indexes.putMappings, TARGETS],
  [
    "GET",
    "[:index]/_settings/[:name]",
    indexes.describeIndexes("settings"),
    `${TARGETS} flat_settings`,
  ],
  ["PUT", "[:index]/_settings", indexes.putSettings, `${TARGETS} flat_settings reopen`],
  ["GET POST", "[:index]/_refresh", indexes.maintain("_refresh"), TARGETS],
  ["GET POST", "[:index]/_flush", indexes.maintain("_flush"), `${TARGETS} force wait_if_ongoing`],
  [
    "POST",
    "[:index]/_forcemerge",
    indexes.maintain("_forcemerge"),
    `${TARGETS} max_num_segments only_expunge_deletes flush`,
  ],
  ["GET POST", "[:index]/_analyze", indexes.analyze],
  ["GET POST", "[:index]/_field_caps", indexes.fieldCapabilities, `${TARGETS} fields`],
  ["GET", "_data_stream/[:name]", indexes.getDataStreams, "expand_wildcards"],
  ["GET", "_cluster/state/metadata/[:index]", indexes.getMetadata, TARGETS],
  ["GET", "_resolve/index/:name", indexes.resolveIndexes, "expand_wildcards"],

  ["POST", "_aliases", updateAliases],
  ...["_alias", "_aliases"].flatMap((word): Definition[] => [
    ["GET", `[:index]/${word}/[:name]`, getAliases, TARGETS],
    ["POST PUT", `:index/${word}/:name`, putAlias],
    ["DELETE", `:index/${word}/:name`, deleteAlias],
  ]),
  ...(["index_template", "component_template", "template"] as const).flatMap((
    kind,
  ): Definition[] => [
    ["GET", `_${kind}/[:name]`, templateEndpoints(kind).get],
    ["POST PUT", `_${kind}/:name`, templateEndpoints(kind).put, "create cause"],
    ["DELETE", `_${kind}/:name`, templateEndpoints(kind).delete],
  ]),
  ["GET", "_scripts/:id", getScript],
  ["POST PUT", "_scripts/:id/[:name]", putScript, "context"],
  ["DELETE", "_scripts/:id", deleteScript],

  ["GET", "", status.root],
  ["GET", "_nodes/[_all]/[http]", status.nodes],
  ["GET", "_cluster/health/[:index]", status.health, HEALTH],
  ["GET", "_cluster/settings", status.getClusterSettings, "flat_settings"],
  ["PUT", "_cluster/settings", status.putClusterSettings, "flat_settings"],
  ["GET", "[:index]/_stats/[:name]", status.stats, "expand_wildcards"],
  ["GET", "_cat/indices/[:index]", status.catIndices, `${CAT} health expand_wildcards pri`],
  ["GET", "_cat/count/[:index]", status.catCount, CAT],
  ["GET", "_cat/health", status.catHealth, CAT],
  ["GET", "_cat/aliases/[:name]", status.catAliases, CAT],
  ["POST", "_node/:id/:name", receive],
];

const ROUTES: readonly Route[] = DEFINITIONS.flatMap(([methods, path, endpoint, names = ""]) => {
  const variants = path.split("/").filter(Boolean).reduce<string[][]>(
    (heads, part) => [
      ...heads.map((head) => [...head, part.replace(/^\[|\]$/g, "")]),
      ...part[0] === "[" ? heads : [],
    ],
    [[]],
  );
  const parameters = new Set(`${COMMON} ${names}`.split(" "));
  const all = methods.replace("GET", "GET HEAD").split(" ");
  return variants.map((parts) => ({ methods: all, parts, endpoint, parameters }));
});

function fits({ parts }: Route, given: string[]): boolean {
  return parts.length === given.length && parts.every((part, at) => {
    if (part !== ":index") return part[0] === ":" || part === given[at];
    return given[at]![0] !== "_" || given[at] === "_all";
  });
}

function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw illegal(`the path has a malformed escape in [${part}]`);
  }
}

/** Finds the endpoint of a request, checks the names of its parameters, and fills in `call.path`. */
export function route(call: Call): Endpoint {
  const { request: { method }, url: { pathname } } = call;
  const given = pathname.split("/").filter(Boolean).map(decode);
  const found = ROUTES.find((one) => fits(one, given) && one.methods.includes(method));
  if (!found) {
    const allowed = ROUTES.filter((one) => fits(one, given)).flatMap(({ methods }) => methods);
    const what = `uri [${pathname}] and method [${method}]`;
    if (allowed.length === 0) throw illegal(`no handler found for ${what}: it is not supported`);
    const reason = `Incorrect HTTP method for ${what}, allowed: [${allowed.join(", ")}]`;
    throw new Failure(405, "illegal_argument_exception", reason, { allowed });
  }
  for (const [name, value] of Object.entries(call.parameters.json)) {
    if (found.parameters.has(name) || classOf("parameters", name, value) === "tuning") continue;
    const remark = remarkOn("parameters", name, value);
    throw illegal(`request [${pathname}] contains unrecognized parameter: [${name}]: ${remark}`);
  }
  for (const [at, part] of found.parts.entries()) {
    if (part[0] === ":") call.path[part.slice(1) as "index"] = given[at]!;
  }
  return found.endpoint;
}
