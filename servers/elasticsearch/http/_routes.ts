/** The paths of the API, with the methods and parameters that each takes. */
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { deleteAlias, getAliases, putAlias, updateAliases } from "./_aliases.ts";
import { bulk } from "./_bulk.ts";
import { deleteByQuery, reindex, updateByQuery } from "./_by_query.ts";
import type { Call, Endpoint } from "./_call.ts";
import { classOf, remarkOn } from "./_classes.ts";
import { createIndex, simulateTemplate, templateEndpoints } from "./_creation.ts";
import * as documents from "./_documents.ts";
import { Failure, illegal } from "./_failure.ts";
import * as indexes from "./_indexes.ts";
import { withoutType } from "./_legacy.ts";
import { clearScroll, closeAllPits, closePit, continueScroll, openPit } from "./_scroll.ts";
import * as searches from "./_search_endpoints.ts";
import * as status from "./_status.ts";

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
const JOB =
  "refresh conflicts max_docs wait_for_completion scroll scroll_size slices requests_per_second";
/** A job's response has no hits, so those about hits have no effect. */
const BY_QUERY = `${QUERY} ${JOB} size ${SOURCE} search_type version`;
const GET = `${SOURCE} realtime refresh version version_type`;
const SETTINGS = `${TARGETS} flat_settings include_defaults`;
const STATS = `${TARGETS} level fields completion_fields fielddata_fields groups ` +
  "forbid_closed_indices include_segment_file_sizes include_unloaded_segments";
const VECTORS = "fields field_statistics term_statistics offsets positions payloads realtime";
const TASKS = "actions nodes parent_task_id wait_for_completion";
const CAT = "format h s v bytes";
const HEALTH = "wait_for_status wait_for_no_relocating_shards wait_for_no_initializing_shards " +
  "wait_for_nodes wait_for_events expand_wildcards level";
/** Escaping a batch of documents as JSON strings can make it several times as long. */
const NODE_BODY_FACTOR = 4;

/** Makes the endpoints of a file that is loaded when one of them is first called. */
function lazily<Module>(load: () => Promise<Module>): (name: keyof Module) => Endpoint {
  return (name) => async (call, context) =>
    await ((await importOutsideContext(load))[name] as Endpoint)(call, context);
}

const execute = lazily(() => import("./_execute_script.ts"));
const ingest = lazily(() => import("./ingest/pipelines.ts"));
const inspection = lazily(() => import("./_inspection.ts"));
const lifecycle = lazily(() => import("./_index_lifecycle.ts"));
const scripts = lazily(() => import("./_stored_scripts.ts"));
const policies = lazily(() => import("./_policies.ts"));
const state = lazily(() => import("./_cluster_state.ts"));
const streams = lazily(() => import("./_data_streams.ts"));
const tasks = lazily(() => import("./_task_endpoints.ts"));
const templates = lazily(() => import("./_search_templates.ts"));
const terms = lazily(() => import("./_terms_enum.ts"));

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
  ["GET POST", ":index/_explain/:id", searches.explain, `${searches.QUERY_PARAMETERS} ${SOURCE}`],
  [
    "GET POST",
    "[:index]/_search/template",
    templates("searchTemplate"),
    `${TARGETS} ${RESULTS} scroll explain`,
  ],
  [
    "GET POST",
    "[:index]/_msearch/template",
    templates("multiSearchTemplate"),
    `${RESULTS} max_concurrent_searches`,
  ],
  ["GET POST", "_render/template/[:id]", templates("renderTemplate")],
  [
    "GET POST",
    "[:index]/_validate/query",
    inspection("validateQuery"),
    `${QUERY} explain rewrite all_shards`,
  ],
  ["GET POST", "[:index]/_rank_eval", inspection("rankEval"), `${TARGETS} search_type`],
  ["GET POST", "[:index]/_search_shards", inspection("searchShards"), TARGETS],
  ["GET POST", ":index/_terms_enum", terms("termsEnum"), TARGETS],
  ["GET POST", ":index/_termvectors/[:id]", inspection("termVectors"), VECTORS],
  ["GET POST", "[:index]/_mtermvectors", inspection("multiTermVectors"), `${VECTORS} ids`],
  ["GET POST", "_search/scroll/[:id]", continueScroll, "scroll scroll_id rest_total_hits_as_int"],
  ["DELETE", "_search/scroll/[:id]", clearScroll, "scroll_id"],
  ["POST", ":index/_pit", openPit, `${TARGETS} keep_alive`],
  ["POST", ":index/_search/point_in_time", openPit, `${TARGETS} keep_alive`],
  ["DELETE", "_pit", closePit],
  ["DELETE", "_search/point_in_time", closePit],
  ["DELETE", "_search/point_in_time/_all", closeAllPits],

  ["POST PUT", "[:index]/_bulk", bulk, `${SOURCE} refresh require_alias pipeline`],
  ["POST", ":index/_doc", documents.putDocument, `${WRITE} op_type`],
  ["POST PUT", ":index/_doc/:id", documents.putDocument, `${WRITE} op_type`],
  ["POST PUT", ":index/_create/:id", documents.putDocument, WRITE],
  ["GET", ":index/_doc/:id", documents.getDocument, GET],
  ["GET", ":index/_source/:id", documents.getSource, GET],
  ["DELETE", ":index/_doc/:id", documents.deleteDocument, WRITE],
  [
    "POST",
    ":index/_update/:id",
    documents.updateDocument,
    `${WRITE} ${SOURCE} retry_on_conflict lang`,
  ],
  ["GET POST", "[:index]/_mget", documents.multiGet, `${SOURCE} realtime refresh`],
  ["POST", ":index/_delete_by_query", deleteByQuery, BY_QUERY],
  ["POST", ":index/_update_by_query", updateByQuery, `${BY_QUERY} pipeline`],
  ["POST", "_reindex", reindex, `${JOB} require_alias`],
  ...["_reindex", "_update_by_query", "_delete_by_query"].map((
    job,
  ): Definition => ["POST", `${job}/:id/_rethrottle`, tasks("rethrottle"), "requests_per_second"]),
  ["GET", "_tasks", tasks("listTasks"), `${TASKS} detailed group_by`],
  ["GET", "_tasks/:id", tasks("getTask"), "wait_for_completion"],
  ["POST", "_tasks/[:id]/_cancel", tasks("cancelTasks"), TASKS],
  ["GET POST", "_ingest/pipeline/[:id]/_simulate", ingest("simulatePipeline"), "verbose"],
  ["GET", "_ingest/pipeline/[:id]", ingest("getPipelines")],
  ["PUT", "_ingest/pipeline/:id", ingest("putPipeline")],
  ["DELETE", "_ingest/pipeline/:id", ingest("deletePipelines")],

  ["PUT", ":index", createIndex],
  ["DELETE", ":index", indexes.deleteIndexes, TARGETS],
  [
    "GET",
    ":index",
    indexes.describeIndexes("aliases", "mappings", "settings"),
    SETTINGS,
  ],
  ["GET", "[:index]/_mapping", indexes.describeIndexes("mappings"), TARGETS],
  ["GET", "[:index]/_mappings", indexes.describeIndexes("mappings"), TARGETS],
  ["POST PUT", ":index/_mapping", indexes.putMappings, `${TARGETS} write_index_only`],
  ["POST PUT", ":index/_mappings", indexes.putMappings, TARGETS],
  [
    "GET",
    "[:index]/_settings/[:name]",
    indexes.describeIndexes("settings"),
    SETTINGS,
  ],
  [
    "PUT",
    "[:index]/_settings",
    indexes.putSettings,
    `${TARGETS} flat_settings reopen preserve_existing`,
  ],
  [
    "GET",
    "[:index]/_mapping/field/:name",
    inspection("getFieldMappings"),
    `${TARGETS} include_defaults`,
  ],
  ["POST", ":index/_close", lifecycle("closeIndexes"), TARGETS],
  ["POST", ":index/_open", lifecycle("openIndexes"), `${TARGETS} wait_for_completion`],
  ["PUT", ":index/_block/:name", lifecycle("addBlock"), TARGETS],
  ["POST", ":index/_rollover/[:name]", lifecycle("rollover"), "dry_run"],
  ...["_clone", "_shrink", "_split"].map((
    word,
  ): Definition => [
    "POST PUT",
    `:index/${word}/:name`,
    lifecycle("copyIndex"),
    "wait_for_completion copy_settings",
  ]),
  ["GET", "[:index]/_segments", inspection("segments"), `${TARGETS} verbose`],
  ["GET", "[:index]/_recovery", inspection("recovery"), `${TARGETS} active_only detailed`],
  [
    "POST",
    "[:index]/_cache/clear",
    indexes.maintain("_cache"),
    `${TARGETS} index fields fielddata file query request`,
  ],
  ["GET POST", "[:index]/_refresh", indexes.maintain("_refresh"), TARGETS],
  ["GET POST", "[:index]/_flush", indexes.maintain("_flush"), `${TARGETS} force wait_if_ongoing`],
  [
    "POST",
    "[:index]/_forcemerge",
    indexes.maintain("_forcemerge"),
    `${TARGETS} max_num_segments only_expunge_deletes flush primary_only wait_for_completion`,
  ],
  ["GET POST", "[:index]/_analyze", indexes.analyze, "index"],
  [
    "GET POST",
    "[:index]/_field_caps",
    indexes.fieldCapabilities,
    `${TARGETS} fields include_unmapped`,
  ],
  ["GET", "_data_stream/[:name]/_stats", streams("streamStats"), "expand_wildcards"],
  [
    "GET",
    "_data_stream/[:name]",
    streams("getStreams"),
    "expand_wildcards include_defaults verbose",
  ],
  ["PUT", "_data_stream/:name", streams("createStream")],
  ["DELETE", "_data_stream/:name", streams("deleteStreams"), "expand_wildcards"],
  ["GET", "_data_stream/:name/_lifecycle", policies("getStreamLifecycles"), "expand_wildcards"],
  ["PUT", "_data_stream/:name/_lifecycle", policies("putStreamLifecycle"), "expand_wildcards"],
  ["GET", "_ilm/policy/[:name]", policies("getPolicies")],
  ["PUT", "_ilm/policy/:name", policies("putPolicy")],
  ["DELETE", "_ilm/policy/:name", policies("deletePolicy")],
  ["GET", "_ilm/status", policies("policyStatus")],
  ["GET", ":index/_ilm/explain", policies("explainPolicies"), "only_managed only_errors"],
  ["POST", ":index/_ilm/remove", policies("removePolicies")],
  ["GET", "_plugins/_ism/policies/[:name]", policies("getIsmPolicies")],
  ["PUT", "_plugins/_ism/policies/:name", policies("putIsmPolicy"), "if_seq_no if_primary_term"],
  ["DELETE", "_plugins/_ism/policies/:name", policies("deleteIsmPolicy")],
  ["GET", "_resolve/index/:name", indexes.resolveIndexes, "expand_wildcards"],

  ["POST", "_aliases", updateAliases],
  ["POST", "_index_template/_simulate/[:name]", simulateTemplate(false), "create cause"],
  ["POST", "_index_template/_simulate_index/:name", simulateTemplate(true), "create cause"],
  ...["_alias", "_aliases"].flatMap((word): Definition[] => [
    ["GET", `[:index]/${word}/[:name]`, getAliases, TARGETS],
    ["POST PUT", `[:index]/${word}/[:name]`, putAlias],
    ["DELETE", `:index/${word}/:name`, deleteAlias],
  ]),
  ...(["index_template", "component_template", "template"] as const).flatMap((
    kind,
  ): Definition[] => [
    ["GET", `_${kind}/[:name]`, templateEndpoints(kind).get, "flat_settings"],
    [
      "POST PUT",
      `_${kind}/:name`,
      templateEndpoints(kind).put,
      `create cause ${kind === "template" ? "order" : ""}`,
    ],
    ["DELETE", `_${kind}/:name`, templateEndpoints(kind).delete],
  ]),
  ["GET POST", "_scripts/painless/_execute", execute("executeScript")],
  ["GET", "_scripts/:id", scripts("getScript")],
  ["POST PUT", "_scripts/:id/[:name]", scripts("putScript"), "context"],
  ["DELETE", "_scripts/:id", scripts("deleteScript")],

  ["GET", "", status.root],
  ["GET", "_nodes/[:id]/stats/[:name]", status.nodeStats],
  ["GET", "_nodes/[_all]/[http]", status.nodes],
  ["GET", "_nodes/_local/[http]", status.nodes],
  ["GET", "_nodes/[:id]/plugins", status.nodes],
  ["GET", "_cluster/state/[:name]", state("clusterState"), SETTINGS],
  ["GET", "_cluster/state/:name/:index", state("clusterState"), SETTINGS],
  ["GET", "_license", state("license"), "accept_enterprise"],
  ["GET", "_xpack", state("xpack"), "categories accept_enterprise"],
  ["GET", "_cluster/health/[:index]", status.health, HEALTH],
  ["GET", "_cluster/settings", status.getClusterSettings, "flat_settings include_defaults"],
  ["GET", "_cluster/pending_tasks", () => ({ tasks: [] })],
  ["GET", "_cluster/stats/[nodes]/[:id]", status.clusterStats],
  ["PUT", "_cluster/settings", status.putClusterSettings, "flat_settings"],
  ["GET", "[:index]/_stats/[:name]", status.stats, STATS],
  ["GET", "_cat/indices/[:index]", status.catIndices, `${CAT} health expand_wildcards pri`],
  ["GET", "_cat/count/[:index]", status.catCount, CAT],
  ["GET", "_cat/shards/[:index]", status.catShards, CAT],
  ["GET", "_cat/nodes", status.catNodes, `${CAT} full_id`],
  ["GET", "_cat/plugins", status.catPlugins, CAT],
  ["GET", "_cat/health", status.catHealth, CAT],
  ["GET", "_cat/aliases/[:name]", status.catAliases, `${CAT} expand_wildcards`],
  ["GET", "_cat/templates/[:name]", status.catTemplates, CAT],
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
  const { request: { method }, url: { pathname }, dialect } = call;
  const written = pathname.split("/").filter(Boolean).map(decode);
  const given = dialect.hasTypes ? withoutType(written) : written;
  const found = ROUTES.find((one) => fits(one, given) && one.methods.includes(method));
  if (!found) {
    const allowed = ROUTES.filter((one) => fits(one, given)).flatMap(({ methods }) => methods);
    const what = `uri [${pathname}] and method [${method}]`;
    if (allowed.length === 0) throw illegal(`no handler found for ${what}: it is not supported`);
    const reason = `Incorrect HTTP method for ${what}, allowed: [${allowed.join(", ")}]`;
    throw new Failure(405, "illegal_argument_exception", reason, { allowed });
  }
  for (const [name, value] of Object.entries(call.parameters.json)) {
    if (name === "include_type_name" && dialect.hasTypes) continue;
    if (found.parameters.has(name) || classOf("parameters", name, value) === "tuning") continue;
    const remark = remarkOn("parameters", name, value);
    throw illegal(`request [${pathname}] contains unrecognized parameter: [${name}]: ${remark}`);
  }
  for (const [at, part] of found.parts.entries()) {
    if (part[0] === ":") call.path[part.slice(1) as "index"] = given[at]!;
    else dialect.require("path", part);
  }
  return found.endpoint;
}
