/** The endpoints that describe and change indexes. */
import { stringifyExact } from "../_exact_json.ts";
import { mappingOf } from "../_internals.ts";
import { flatten } from "../_mapping.ts";
import { type AnalysisChain, loadAnalysis } from "../analysis/analyzer.ts";
import { defined } from "../query_string/leaves.ts";
import type { Schema } from "../schema.ts";
import type { Call, Context, Endpoint } from "./_call.ts";
import { ACKNOWLEDGED } from "./_creation.ts";
import { illegal, invalidRequest, noSuchIndex } from "./_failure.ts";
import { includesType, untypedMapping } from "./_legacy.ts";
import { readRuntimeFields, runtimeOf } from "./fields/runtime.ts";
import { mappingOfField, mappingsOf } from "./_mappings.ts";
import { backingIndexes, indexesOf, singleIndex, streamNames } from "./_names.ts";
import { dictionary, isObject, type Json, merged, readAll, type Reader } from "./_reader.ts";
import { search, shardsOf } from "./_search.ts";
import { SearchPlan } from "./_search_plan.ts";
import { checkChangeable, defaultSettings, shownSettings, withSettings } from "./_settings.ts";
import { matchesAny } from "./_source.ts";

/** Each server adds the fields that its own documents bring, so their schemas are merged. */
export async function schemasOf(indexes: string[], { cluster }: Context): Promise<Schema[]> {
  const { results, failed } = await cluster.each(indexes, "schema", (index) => ({ index }));
  return results.map((schemas, at) => {
    if (schemas.length === 0) throw failed.find(({ index }) => index === indexes[at])!.failure;
    return (schemas as Json[]).reduceRight(merged);
  });
}

export function settingsOf(
  name: string,
  parameters: Reader,
  { catalog, cluster, limits }: Context,
  patterns = ["*"],
  isDefaults = false,
): Json {
  const { settings, uuid, createdAtMs } = catalog.info(name);
  const all = {
    number_of_shards: cluster.nodes.length,
    number_of_replicas: 0,
    ...settings,
    uuid,
    creation_date: createdAtMs,
    provided_name: name,
  };
  const wanted = Object.entries(isDefaults ? defaultSettings(limits) : all)
    .filter(([key]) => !isDefaults || !(key in all)).filter(([key]) =>
      matchesAny(patterns, `index.${key}`)
    );
  const isFlat = parameters.boolean("flat_settings") ?? false;
  return shownSettings(dictionary(wanted), "index.", isFlat);
}

/** Makes an endpoint that shows some of `aliases`, `mappings` and `settings` for each index. */
export function describeIndexes(...parts: string[]): Endpoint {
  return async (call, context) => {
    const indexes = call.indexes();
    const patterns = call.path.name?.split(",");
    const schemas = parts.includes("mappings") ? await schemasOf(indexes, context) : [];
    return dictionary(indexes.flatMap((name, at): [string, Json][] => {
      const { aliases, root, stream } = context.catalog.info(name);
      const plain = schemas[at] && mappingsOf(schemas[at], root);
      const mappings = includesType(call) ? { _doc: plain } : plain;
      const all: Json = {
        aliases,
        mappings,
        settings: settingsOf(name, call.parameters, context, patterns),
      };
      const defaults = call.parameters.boolean("include_defaults") &&
        { defaults: settingsOf(name, call.parameters, context, patterns, true) };
      // An index that has none of the named settings is left out.
      if (patterns && !defaults && Object.keys(all.settings as Json).length === 0) return [];
      return [[name, {
        ...Object.fromEntries(parts.map((part) => [part, all[part]])),
        ...defaults,
        data_stream: parts.length > 1 ? stream?.name : undefined,
      }]];
    }));
  };
}

export const deleteIndexes: Endpoint = async (call, { catalog, cluster }) => {
  const items = call.path.index!.split(","), { transient, state } = catalog;
  const { dialect } = catalog;
  const usual = dialect.version && dialect.isAtLeast({ elasticsearch: "8" });
  const rule = { ...state.settings, ...transient }["action.destructive_requires_name"] ?? usual;
  const isEverything = items.some((item) => /^(?:\*+|_all|)$/.test(item));
  // Without a version, it takes a pattern such as `test-*` unless the setting says otherwise.
  if (
    rule === undefined ? isEverything : `${rule}` === "true" && /\*|_all|^,|,,|,$/.test(`${items}`)
  ) {
    throw illegal("Wildcard expressions or all indices are not allowed");
  }
  const alias = items.find((item) => indexesOf(catalog, item).length > 0);
  if (alias) throw illegal(`The provided expression [${alias}] matches an alias; name its indices`);
  // A pattern that matches an alias must not take the alias's indexes with it.
  const patterns = items.map((item) => item === "_all" ? "*" : item);
  const stream = items.find((item) => backingIndexes(catalog, item).length > 0);
  if (stream && !call.parameters.boolean("ignore_unavailable")) throw noSuchIndex(stream);
  const dotted = patterns.filter((pattern) => pattern[0] === ".");
  const names = call.indexes().filter((name) =>
    matchesAny(catalog.info(name).stream ? dotted : patterns, name)
  );
  for (const name of names) {
    const owner = catalog.info(name).stream?.name;
    if (owner === undefined || backingIndexes(catalog, owner).at(-1) !== name) continue;
    throw illegal(
      `index [${name}] is the write index for data stream [${owner}] and cannot be deleted`,
    );
  }
  await cluster.change({ type: "delete", names });
  return ACKNOWLEDGED;
};

export const putMappings: Endpoint = async (call, { catalog, cluster }) => {
  const mappings = untypedMapping(await call.json(), call);
  call.dialect.requireDefinition({}, mappings);
  const name = call.parameters.boolean("write_index_only") &&
    singleIndex(catalog, call.path.index!, true);
  await cluster.change(
    ...(name ? [name] : call.indexes()).map((
      name,
    ) => ({ type: "mappings", name, mappings } as const)),
  );
  return ACKNOWLEDGED;
};

export const putSettings: Endpoint = async (call, { catalog, cluster }) => {
  const body = await call.json(), settings = isObject(body.settings) ? body.settings : body;
  if (Object.keys(settings).length === 0) throw invalidRequest("no settings to update");
  checkChangeable(settings);
  call.dialect.requireDefinition(withSettings({}, settings), {});
  const preserves = call.parameters.boolean("preserve_existing");
  const changesOf = (name: string) =>
    preserves ? { ...withSettings({}, settings), ...catalog.info(name).settings } : settings;
  await cluster.change(
    ...call.indexes().map((
      name,
    ) => ({ type: "settings", name, settings: changesOf(name) } as const)),
  );
  return ACKNOWLEDGED;
};

/** `_refresh`, `_flush`, `_forcemerge` or `_cache`. */
export function maintain(action: string): Endpoint {
  return (call, { cluster, tasks }) => {
    const indexes = call.targets().map(({ index }) => index);
    const most = call.parameters.integer("max_num_segments", -1) ?? -1;
    const request = (index: string) => ({ index, action, maxSegments: Math.max(1, most) });
    const work = async () => ({
      _shards: (await cluster.each(indexes, "maintain", request)).counts,
    });
    return action === "_forcemerge"
      ? tasks.run("indices:admin/forcemerge", call.parameters, work)
      : work();
  };
}

export const analyze: Endpoint = async (call, { catalog }) => {
  const name = call.path.index ?? call.parameters.string("index"),
    index = name && singleIndex(catalog, name, false);
  if (name !== undefined && index === undefined) throw noSuchIndex(name);
  const mapping = index ? mappingOf(catalog.entry(index).index) : undefined;
  const { text, chain } = readAll("analyze", await call.json(), (body) => {
    const fieldName = body.string("field"), field = fieldName && mapping?.field(fieldName);
    if (fieldName !== undefined && !mapping) throw illegal("analysis by [field] requires an index");
    const own = field ? field.definition : undefined;
    const usual = own && own.type !== "text" && !own.normalizer ? "keyword" : own?.analyzer;
    body.choice("explain", "false");
    return {
      text: body.strings("text") ?? body.missing("text"),
      chain: defined<Json>({
        analyzer: body.string("analyzer") ?? usual,
        normalizer: body.string("normalizer") ?? own?.normalizer,
        tokenizer: body.any("tokenizer"),
        filter: body.list("filter"),
        char_filter: body.list("char_filter"),
      }) as AnalysisChain,
    };
  });
  const tokens = await (mapping?.analysis ?? await loadAnalysis()).tokens(text, chain);
  return {
    tokens: tokens.map(({ term, start, end, type, position, length }) => ({
      token: term,
      start_offset: start,
      end_offset: end,
      type,
      position,
      positionLength: length > 1 ? length : undefined,
    })),
  };
};

/** Lists the indexes of a request that its `index_filter` does not rule out. */
export async function indexesMatching(
  call: Call,
  filter: unknown,
  context: Context,
): Promise<string[]> {
  const names = call.targets().map(({ index }) => index);
  if (filter === undefined) return names;
  const plan = new SearchPlan({ query: filter, size: 0, track_total_hits: 1 });
  const options = { nowMs: context.clock.now(), allowsPartial: false };
  const { results } = await search(plan, shardsOf(call.targets(), context), options, context);
  // As in Elasticsearch, only a range rules an index out.
  if (!stringifyExact(filter).includes('"range"')) return names;
  return names.filter((name) => results.some((one) => one.index === name && one.total > 0));
}

export const fieldCapabilities: Endpoint = async (call, context) => {
  const { filter, listed, own } = readAll("field_caps", await call.json(), (body) => ({
    filter: body.any("index_filter"),
    listed: body.commas("fields"),
    own: body.object("runtime_mappings"),
  }));
  const patterns = call.parameters.commas("fields") ?? listed;
  if (!patterns?.length) throw invalidRequest("no fields specified");
  const indices = await indexesMatching(call, filter, context);
  const fields = dictionary<Record<string, Json & { indices?: string[] }>>();
  for (const [at, schema] of (await schemasOf(indices, context)).entries()) {
    const runtime = readRuntimeFields({
      ...runtimeOf(context.catalog.info(indices[at]!).root),
      ...own,
    });
    const entries = flatten(schema.fields ?? {}).filter(([name]) => !runtime.has(name));
    for (const [name, { definition }] of runtime) entries.push([name, definition, false]);
    const wanted = entries.map(([name]) => name).filter((name) => matchesAny(patterns, name));
    for (const [name, field] of entries) {
      const isInner = field.type === "object" || field.type === "nested";
      if (!wanted.some((one) => one === name || (isInner && one.startsWith(`${name}.`)))) continue;
      const { type = field.type } = mappingOfField(field) as { type?: string };
      const searchable = !isInner && field.enabled !== false;
      const aggregatable = searchable && field.type !== "vector" &&
        (field.type !== "text" || field.column === true);
      const capabilities = { type, metadata_field: false, searchable, aggregatable, indices: [] };
      ((fields[name] ??= {})[type] ??= capabilities).indices!.push(indices[at]!);
    }
  }
  for (const byType of call.parameters.boolean("include_unmapped") ? Object.values(fields) : []) {
    const lacking = indices.filter((name) =>
      !Object.values(byType).some((one) => one.indices!.includes(name))
    );
    if (lacking.length === 0) continue;
    byType.unmapped = {
      type: "unmapped",
      searchable: false,
      aggregatable: false,
      indices: lacking,
    };
  }
  for (const types of Object.values(fields).map(Object.values)) {
    if (types.length === 1) delete types[0].indices;
  }
  return { indices, fields };
};

export const resolveIndexes: Endpoint = ({ path }, { catalog }) => {
  const patterns = path.name!.replace(/^_all$/, "*").split(","), all = catalog.names();
  const aliasesOf = (name: string) => Object.keys(catalog.info(name).aliases);
  return {
    indices: all.filter((name) =>
      matchesAny(patterns.filter((one) => one[0] === "." || !catalog.info(name).stream), name)
    ).map((name) => ({
      name,
      aliases: aliasesOf(name).length > 0 ? aliasesOf(name) : undefined,
      attributes: [catalog.info(name).isClosed ? "closed" : "open"],
    })),
    aliases: [...new Set(all.flatMap(aliasesOf))].filter((name) => matchesAny(patterns, name))
      .sort()
      .map((name) => ({ name, indices: indexesOf(catalog, name) })),
    data_streams: streamNames(catalog).filter((name) => matchesAny(patterns, name)).map((name) => {
      const indexes = backingIndexes(catalog, name);
      const { timestampField } = catalog.info(indexes[0]!).stream!;
      return { name, backing_indices: indexes, timestamp_field: timestampField };
    }),
  };
};
