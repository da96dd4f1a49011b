/** The endpoints of data streams. A stream is no more than the indexes that name it, so it changes as they do. */
import type { Call, Context, Endpoint } from "./_call.ts";
import { ACKNOWLEDGED, createBackingIndex, streamTemplateFor } from "./_creation.ts";
import { Failure, illegal, noSuchIndex } from "./_failure.ts";
import { backingIndexes, generationOf, streamNames } from "./_names.ts";
import type { Json } from "./_reader.ts";
import { search, shardsOf } from "./_search.ts";
import { SearchPlan } from "./_search_plan.ts";
import { matchesAny } from "./_source.ts";
import { sumFigures } from "./_status.ts";

/** Lists the streams that a path names. Clients ask in order to tell an index from one, and need the 404. */
export function streamsOf({ path }: Call, { catalog }: Context, mayLack = false): string[] {
  const patterns = (path.name ?? "*").replace(/^_all$/, "*").split(",");
  const all = streamNames(catalog);
  const missing = patterns.find((name) => !name.includes("*") && !all.includes(name));
  if (missing !== undefined && !mayLack) throw noSuchIndex(missing);
  return all.filter((name) => matchesAny(patterns, name));
}

export const createStream: Endpoint = async (call, context) => {
  const name = call.path.name!;
  if (backingIndexes(context.catalog, name).length > 0) {
    const reason = `data_stream [${name}] already exists`;
    throw new Failure(400, "resource_already_exists_exception", reason);
  }
  if (streamTemplateFor(name, context.catalog) === undefined) {
    throw illegal(`no matching index template found for data stream [${name}]`);
  }
  await createBackingIndex(name, 1, context);
  return ACKNOWLEDGED;
};

export const deleteStreams: Endpoint = async (call, context) => {
  const { catalog, cluster } = context;
  const streams = streamsOf(call, context, catalog.dialect.isOpenSearch);
  await cluster.change(
    { type: "delete", names: streams.flatMap((name) => backingIndexes(catalog, name)) },
    ...streams.filter((name) => catalog.stored("stream_lifecycle", name))
      .map((name) => ({ type: "template", kind: "stream_lifecycle", name, body: null } as const)),
  );
  return ACKNOWLEDGED;
};

/** The stream's own lifecycle, or else its template's. */
export function lifecycleOf(name: string, { catalog }: Context): Json | undefined {
  const own = catalog.stored("stream_lifecycle", name) ??
    streamTemplateFor(name, catalog)?.lifecycle;
  return own && { enabled: true, ...own };
}

async function describeStream(name: string, context: Context): Promise<Json> {
  const { catalog, cluster } = context;
  const indexes = backingIndexes(catalog, name);
  const { stream, settings } = catalog.info(indexes.at(-1)!);
  const template = streamTemplateFor(name, catalog);
  const { failed } = await cluster.each(indexes, "figures", (index) => ({ index }));
  return {
    name,
    timestamp_field: { name: stream!.timestampField },
    indices: indexes.map((index) => ({ index_name: index, index_uuid: catalog.info(index).uuid })),
    generation: generationOf(indexes.at(-1)!),
    status: failed.length === 0 ? "GREEN" : "RED",
    template: template?.name,
    ...!catalog.dialect.isOpenSearch && {
      _meta: template?.meta,
      ilm_policy: settings["lifecycle.name"],
      lifecycle: lifecycleOf(name, context),
      // No policy is carried out here.
      next_generation_managed_by: "Unmanaged",
      prefer_ilm: true,
      hidden: false,
      system: false,
      allow_custom_routing: false,
      replicated: false,
      rollover_on_write: false,
    },
  };
}

export const getStreams: Endpoint = async (call, context) => ({
  data_streams: await Promise.all(
    streamsOf(call, context).map((name) => describeStream(name, context)),
  ),
});

async function latestTimestamp(indexes: string[], context: Context): Promise<number> {
  const { catalog, clock } = context;
  const field = catalog.info(indexes.at(-1)!).stream!.timestampField;
  const plan = new SearchPlan({ size: 0, aggs: { latest: { max: { field } } } });
  const shards = shardsOf(indexes.map((index) => ({ index })), context);
  const { results } = await search(plan, shards, { nowMs: clock.now() }, context);
  return Math.max(0, ...results.map(({ facets }) => facets[0]?.max ?? 0));
}

export const streamStats: Endpoint = async (call, context) => {
  const { catalog, cluster } = context;
  const streams = [];
  const shards = { total: 0, successful: 0, failed: 0 };
  for (const name of streamsOf(call, context)) {
    const indexes = backingIndexes(catalog, name);
    const { results, counts } = await cluster.each(indexes, "figures", (index) => ({ index }));
    for (const key of ["total", "successful", "failed"] as const) shards[key] += counts[key];
    streams.push({
      data_stream: name,
      backing_indices: indexes.length,
      store_size_bytes: sumFigures(results.flat()).sizeBytes,
      maximum_timestamp: await latestTimestamp(indexes, context),
    });
  }
  return {
    _shards: shards,
    data_stream_count: streams.length,
    backing_indices: streams.reduce((sum, one) => sum + one.backing_indices, 0),
    total_store_size_bytes: streams.reduce((sum, one) => sum + one.store_size_bytes, 0),
    data_streams: streams,
  };
};
