// @ts-nocheck: tests need no type annotations
/** OpenSearch's API specification: every name in it has a class, and its stories pass. */
import { assertEquals } from "@std/assert";
import { readdirSync } from "node:fs";
import { join } from "@std/path";
import { parse as parseYaml } from "@std/yaml";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { conformanceTest } from "../../../_internal/testing/suites.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { open } from "./_test_client.ts";
import { SearchServer } from "./server.ts";

const SUITE = { suite: "search/opensearch_api" };
/** The stories of features that this server lacks, or of OpenSearch's insides. */
const LACKING =
  /search\/pipeline|geo_shape|upgrade|shard_stores|dangling|list\.|script_(?:context|language)|persian|phase_took|knn|neural|hybrid|agentic|xy_shape|remote/;
/** These expect OpenSearch's name, its `strict_allow_templates`, its list of points in time, or its own figures. */
const KNOWN = [
  "_core/info.yaml #2",
  "_core/search/aggregations/terms_aggregate_unsigned_long.yaml #3",
  "_core/search/point_in_time/all.yaml #0",
  "indices/index.yaml #7",
  "indices/mapping/mapping.yaml #6",
  "indices/recovery.yaml #0",
  "indices/settings.yaml #3",
];

function read(path: string) {
  return parseYaml(Deno.readTextFileSync(path), { schema: "core" });
}

/** The schemas of the specification. Each is a pair of its JSON and the file against which references resolve. */
class Schemas {
  readonly #files = new Map();

  constructor(readonly folder: string) {}

  file(name: string) {
    return getOrInsert(this.#files, name, () => read(join(this.folder, "spec", name)));
  }

  resolve([json, file]) {
    if (!json?.$ref) return [json, file];
    const [other, path] = json.$ref.split("#");
    if (other) file = `schemas/${other.split("/").at(-1)}`;
    return this.resolve([
      path.split("/").slice(1).reduce((part, key) => part[key], this.file(file)),
      file,
    ]);
  }

  named(file: string, name: string) {
    return this.resolve([{ $ref: `${file}.yaml#/components/schemas/${name}` }, ""]);
  }

  /** At depth 0, the options under the name of a field count too. */
  members(schema, depth = 0) {
    const [json, file] = this.resolve(schema);
    if (typeof json !== "object" || depth > 8) return {};
    const parts = [json.allOf, json.oneOf, json.anyOf].flatMap((list) => list ?? []);
    if (depth === 0 && !json.properties) parts.push(json.additionalProperties);
    const own = Object.entries(json.properties ?? {}).map(([name, one]) => [name, [one, file]]);
    return Object.assign(
      {},
      ...parts.map((one) => this.members([one, file], depth + 1)),
      Object.fromEntries(own),
    );
  }

  settings(schema, path = ""): string[] {
    const inner = Object.entries(this.members(schema, 1)).filter(([name]) =>
      path !== "" || !/^(?:index|settings)$/.test(name)
    );
    if (/^(?:analysis|similarity)/.test(path)) return [];
    return inner.length === 0
      ? [path.slice(0, -1)]
      : inner.flatMap(([name, one]) => this.settings(one, `${path}${name}.`));
  }
}

const ALL = { match_all: {} };
const POINT = { g: "1,1" };
/** The least that each query and aggregation needs, so that it is read to its end. */
const LEAST = {
  boosting: { positive: ALL, negative: ALL, negative_boost: 1 },
  constant_score: { filter: ALL },
  dis_max: { queries: [] },
  exists: { field: "k" },
  geo_bounding_box: { g: { top: 2, left: 0, bottom: 0, right: 2 } },
  geo_polygon: { g: { points: ["0,0", "0,1", "1,1"] } },
  geo_distance: { distance: "1m", ...POINT },
  has_child: { type: "c", query: ALL },
  has_parent: { parent_type: "p", query: ALL },
  parent_id: { type: "c", id: "1" },
  more_like_this: { like: "x" },
  multi_match: { query: "x" },
  combined_fields: { query: "x", fields: ["t"] },
  query_string: { query: "x" },
  simple_query_string: { query: "x" },
  nested: { path: "o", query: ALL },
  rank_feature: { field: "r" },
  distance_feature: { field: "d", origin: "now", pivot: "1d" },
  script: { script: "true" },
  script_score: { script: "1", query: ALL },
  span_near: { clauses: [{ span_term: { t: "x" } }] },
  terms: { k: [] },
  wrapper: { query: btoa(JSON.stringify(ALL)) },
};
const ON_FIELD = {
  ...Object.fromEntries(
    ["fuzzy", "prefix", "regexp", "span_term", "term", "wildcard"].map((
      type,
    ) => [type, { value: "x" }]),
  ),
  ...Object.fromEntries(
    ["", "_bool_prefix", "_phrase", "_phrase_prefix"].map((end) => [`match${end}`, { query: "x" }]),
  ),
  range: {},
  knn: { vector: [1], k: 1 },
  terms_set: { terms: [], minimum_should_match_field: "n" },
};
const PATH = { buckets_path: "_count" };
const AGGREGATIONS = {
  composite: { sources: [{ k: { terms: { field: "k" } } }] },
  multi_terms: { terms: [{ field: "k" }, { field: "n" }] },
  date_histogram: { field: "d", calendar_interval: "day" },
  auto_date_histogram: { field: "d" },
  histogram: { field: "n", interval: 1 },
  ...Object.fromEntries(
    ["range", "date_range", "ip_range"].map((type) => [type, { field: "none", ranges: [{}] }]),
  ),
  geo_distance: { field: "g", origin: "1,1", ranges: [{}] },
  filters: { filters: {} },
  percentile_ranks: { field: "n", values: [1] },
  weighted_avg: { value: { field: "n" }, weight: { field: "n" } },
  nested: { path: "o" },
  children: { type: "c" },
  parent: { type: "c" },
  bucket_script: { buckets_path: {}, script: "1" },
  bucket_selector: { buckets_path: {}, script: "true" },
  ...Object.fromEntries(
    ["global", "reverse_nested", "top_hits", "bucket_sort", "sampler"].map((type) => [type, {}]),
  ),
};
const FIELDS = {
  alias: { path: "k" },
  join: { relations: { p: "c" } },
  knn_vector: { dimension: 1 },
  scaled_float: { scaling_factor: 1 },
};

/** Lists a request for each name, in which its value is null. */
function* probes(schemas: Schemas) {
  const namesOf = (schema) => Object.keys(schemas.members(schema));
  const each = (schema, least) => namesOf(schema).map((name) => ({ [name]: null, ...least }));
  for (
    const [type, schema] of Object.entries(
      schemas.members(schemas.named("_common.query_dsl", "QueryContainer")),
    )
  ) {
    for (const body of each(schema, ON_FIELD[type] ?? LEAST[type])) {
      yield ["POST /a/_search", { query: { [type]: ON_FIELD[type] ? { k: body } : body } }];
    }
  }
  for (
    const [type, schema] of Object.entries(
      schemas.members(schemas.named("_common.aggregations", "AggregationContainer")),
    )
  ) {
    if (/^(?:meta|aggs|aggregations|filter)$/.test(type)) continue;
    const isPipeline = namesOf(schema).includes("buckets_path");
    for (
      const { meta: _, name: __, ...body } of each(
        schema,
        AGGREGATIONS[type] ?? (isPipeline ? PATH : { field: "n" }),
      )
    ) {
      yield ["POST /a/_search", { aggs: { a: { [type]: body } } }];
    }
  }
  const [{ oneOf }, file] = schemas.named("_common.mapping", "Property");
  for (const json of oneOf) {
    const [{ enum: [type] }] = schemas.members([json, file]).type;
    for (const field of each([json, file], { type, ...FIELDS[type] })) {
      yield ["PUT /_template/t", { index_patterns: "t", mappings: { properties: { field } } }];
    }
  }
  for (const mappings of each(schemas.named("_common.mapping", "TypeMapping"), {})) {
    yield ["PUT /_template/t", { index_patterns: "t", mappings }];
  }
  for (const name of schemas.settings(schemas.named("indices._common", "IndexSettings"))) {
    yield ["PUT /_template/t", { index_patterns: "t", settings: { [name]: "1" } }];
  }
  for (const highlight of each(schemas.named("_core.search", "Highlight"), {})) {
    yield ["POST /a/_search", { highlight }];
  }
  for (const n of each(schemas.named("_common", "FieldSort"), {})) {
    yield ["POST /a/_search", { sort: { n } }];
  }
  for (const inner_hits of each(schemas.named("_core.search", "InnerHits"), {})) {
    yield ["POST /a/_search", { query: { nested: { ...LEAST.nested, inner_hits } } }];
  }
  const { search } = schemas.file("namespaces/_core.yaml").components.requestBodies;
  for (
    const body of each([search.content["application/json"].schema, "namespaces/_core.yaml"], {})
  ) {
    yield ["POST /a/_search", body];
  }
  for (
    const file of ["_core", "indices", "ingest", "tasks"].map((name) => `namespaces/${name}.yaml`)
  ) {
    for (const [path, methods] of Object.entries(schemas.file(file).paths)) {
      for (const [method, { parameters = [] }] of Object.entries(methods)) {
        const names = parameters.map((one) => schemas.resolve([one, file])[0]).filter((one) =>
          one.in === "query"
        );
        for (const { name } of names) {
          yield [`${method.toUpperCase()} ${path.replace(/\{\w+\}/g, "x")}?${name}=1`];
        }
      }
    }
  }
}

conformanceTest(
  "every name of OpenSearch's specification is read, accepted as tuning, or refused as lacking",
  SUITE,
  async (folder) => {
    await using api = await open();
    const types = {
      k: "keyword",
      t: "text",
      n: "long",
      d: "date",
      g: "geo_point",
      r: "rank_feature",
      o: "nested",
    };
    const properties = Object.fromEntries(
      Object.entries(types).map(([name, type]) => [name, { type }]),
    );
    await api.ok("PUT /a", {
      mappings: { properties: { ...properties, j: { type: "join", ...FIELDS.join } } },
    });
    const unclassified = new Set<string>();
    for (const [line, body] of probes(new Schemas(folder))) {
      const error = await api.error(line, body);
      if (/is unknown|misspelt|exactly one/.test(error)) {
        unclassified.add(
          `${error} in ${JSON.stringify(body?.mappings?.properties ?? "")}`,
        );
      }
    }
    assertEquals([...unclassified], []);
  },
);

function fits(value, expected): boolean {
  if (typeof expected !== "object" || expected === null) return value === expected;
  return typeof value === "object" && value !== null &&
    Object.keys(expected).every((key) => fits(value[key], expected[key]));
}

/** Runs a story on a server of its own, and returns whether each of its steps has passed. */
async function tell(
  { prologues = [], chapters },
  client: HttpClient,
): Promise<[number, boolean][]> {
  await using server = await SearchServer.start({ port: 0, log() {} });
  const outputs = {};
  const fill = (json = null) =>
    JSON.parse(
      JSON.stringify(json).replace(/\$\{(\w+)\.(\w+)\}/g, (_, id, name) => outputs[id]?.[name]),
    );
  const send = async ({ path, parameters = {}, request, response, id, output = {} }, method) => {
    const values = Object.entries(fill(parameters));
    const query = new URLSearchParams(values.filter(([name]) => !path.includes(`{${name}}`)));
    const target = values.reduce((now, [name, value]) => now.replace(`{${name}}`, value), path);
    const payload = fill(request?.payload);
    const lines = request?.content_type?.includes("ndjson") ? payload : [payload];
    const body = payload && lines.map((line) => `${JSON.stringify(line)}\n`).join("");
    using reply = await client.request(`${server.url}/${target.replace(/^\//, "")}?${query}`, {
      method,
      ...body && { body },
    });
    const json = JSON.parse(await reply.text() || "{}");
    outputs[id] = Object.fromEntries(
      Object.entries(output).map(([name, from]) => [name, json[`${from}`.split(".")[1]]]),
    );
    return reply.status === (response?.status ?? 200) && fits(json, fill(response?.payload) ?? {});
  };
  for (const step of prologues) await send(step, step.method);
  const results = [];
  for (const [at, step] of chapters.entries()) {
    for (const method of [step.method].flat()) results.push([at, await send(step, method)]);
  }
  return results;
}

conformanceTest(
  "SearchServer passes the stories of OpenSearch's specification",
  SUITE,
  async (folder) => {
    const root = join(folder, "tests", "default");
    await using client = new HttpClient();
    const failed: string[] = [];
    let passed = 0;
    for (const file of readdirSync(root, { recursive: true })) {
      const name = file.replaceAll("\\", "/");
      if (!/^(?:_core|indices)\/.*yaml$/.test(name)) continue;
      for (
        const [at, isPassed] of LACKING.test(name) ? [] : await tell(read(join(root, file)), client)
      ) {
        if (isPassed) passed++;
        else failed.push(`${name} #${at}`);
      }
    }
    assertEquals([failed.sort(), passed], [KNOWN, 351]);
  },
);
