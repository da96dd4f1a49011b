/** The endpoints that explain an index or a query: fields, shards, term vectors, validity and the quality of a ranking. */
import { flatten } from "../_mapping.ts";
import type { Call, Context, Endpoint } from "./_call.ts";
import { illegal, noSuchIndex, toFailure } from "./_failure.ts";
import { scoreJson } from "./_hits.ts";
import { schemasOf } from "./_indexes.ts";
import { mappingOfField } from "./_mappings.ts";
import { singleIndex } from "./_names.ts";
import { dictionary, type Json, readAll, Reader } from "./_reader.ts";
import { search, shardsOf } from "./_search.ts";
import { queryPlan } from "./_search_endpoints.ts";
import { SearchPlan } from "./_search_plan.ts";
import { matchesAny } from "./_source.ts";

export const getFieldMappings: Endpoint = async (call, context) => {
  const indexes = call.indexes();
  const patterns = call.path.name!.split(",");
  call.parameters.choice("include_defaults", "false");
  return dictionary((await schemasOf(indexes, context)).map(({ fields = {} }, at) => {
    const entries = flatten(fields);
    const shown = entries.filter(([name, { type }]) =>
      type !== "object" && type !== "nested" && matchesAny(patterns, name)
    );
    const mappings = shown.map(([name, field]): [string, Json] => {
      const leafOf = (full: string) => full.slice(full.lastIndexOf(".") + 1);
      const variants = entries.filter(([one, , isVariant]) =>
        isVariant && one === `${name}.${leafOf(one)}`
      )
        .map(([one, variant]): [string, Json] => [leafOf(one), mappingOfField(variant)]);
      const mapping = {
        ...mappingOfField(field),
        ...variants.length > 0 && { fields: dictionary(variants) },
      };
      return [name, { full_name: name, mapping: { [leafOf(name)]: mapping } }];
    });
    return [indexes[at]!, { mappings: dictionary(mappings) }];
  }));
};

export const validateQuery: Endpoint = async (call, context) => {
  const targets = call.targets();
  const explains = call.parameters.boolean("explain");
  call.parameters.choice("rewrite", "false");
  const _shards = { total: targets.length, successful: targets.length, failed: 0 };
  try {
    const plan = await queryPlan(call, context, { size: 0, terminate_after: 1 });
    await search(plan, shardsOf(targets, context), {
      nowMs: context.clock.now(),
      allowsPartial: false,
    }, context);
    const explanations = targets.map(({ index }) => ({ index, valid: true }));
    return { _shards, valid: true, ...explains && { explanations } };
  } catch (error) {
    const { status, error: cause } = toFailure(error);
    if (status !== 400) throw error;
    return {
      _shards,
      valid: false,
      ...explains && { error: ((cause.caused_by ?? cause) as Json).reason },
    };
  }
};

function routingOf(node: number): Json {
  return { state: "STARTED", primary: true, node: `node-${node}` };
}

export const searchShards: Endpoint = (call, context) => {
  const targets = call.targets();
  return {
    nodes: Object.fromEntries(
      context.cluster.nodes.map((node) => [`node-${node}`, { name: `node-${node}` }]),
    ),
    indices: dictionary(targets.map(({ index, filter }) => [index, { filter }])),
    shards: shardsOf(targets, context).map((
      { index, node },
    ) => [{ ...routingOf(node), shard: node, index }]),
  };
};

export const segments: Endpoint = async (call, { cluster }) => {
  const indexes = call.targets().map(({ index }) => index);
  const { results, counts } = await cluster.each(indexes, "segments", (index) => ({ index }));
  const indices = results.map((shards, at): [string, Json] => {
    const described = shards.map((own, node) => {
      const all = own.map((
        { name, documents, deleted, sizeBytes, isOnDisk },
      ) => [name, {
        num_docs: documents,
        deleted_docs: deleted,
        size_in_bytes: sizeBytes,
        committed: isOnDisk,
        search: true,
      }]);
      return [node, [{
        routing: routingOf(node),
        num_committed_segments: own.filter(({ isOnDisk }) => isOnDisk).length,
        num_search_segments: own.length,
        segments: Object.fromEntries(all),
      }]];
    });
    return [indexes[at]!, { shards: Object.fromEntries(described) }];
  });
  return { _shards: counts, indices: dictionary(indices) };
};

/** An index is recovered before the server listens, so none is ever under way. */
export const recovery: Endpoint = (call, { cluster }) => {
  const shards = cluster.nodes.map((id) => ({
    id,
    type: "EXISTING_STORE",
    stage: "DONE",
    primary: true,
  }));
  const indexes = call.indexes();
  return call.parameters.boolean("active_only")
    ? {}
    : dictionary(indexes.map((name) => [name, { shards }]));
};

async function vectorsOf(json: Json, call: Call, { catalog, cluster }: Context): Promise<Json> {
  const { pretty: _, filter_path: __, ids: ___, ...parameters } = call.parameters.json;
  const { name, ...request } = readAll("termvectors", { ...parameters, ...json }, (reader) => {
    reader.ignore("routing", "preference", "realtime", "payloads");
    return {
      name: reader.string("_index") ?? call.path.index ?? reader.missing("_index"),
      id: reader.string("_id") ?? call.path.id,
      document: reader.object("doc"),
      fields: reader.commas("fields"),
      positions: reader.boolean("positions") ?? true,
      offsets: reader.boolean("offsets") ?? true,
      fieldStatistics: reader.boolean("field_statistics") ?? true,
      termStatistics: reader.boolean("term_statistics") ?? false,
    };
  });
  const index = singleIndex(catalog, name, false);
  if (index === undefined) throw noSuchIndex(name);
  if (request.id === undefined && !request.document) throw illegal("id or doc is missing");
  const found = await cluster.call(cluster.ownerOf(request.id ?? ""), "termVectors", {
    index,
    ...request,
  });
  return { _index: index, _id: request.id, ...found, took: call.tookMs };
}

export const termVectors: Endpoint = async (call, context) =>
  await vectorsOf(await call.json(), call, context);

export const multiTermVectors: Endpoint = async (call, context) => {
  const wanted = readAll("mtermvectors", await call.json(), (body) => {
    const ids = body.strings("ids") ?? call.parameters.commas("ids") ?? [];
    const shared = body.object("parameters");
    return [...body.array("docs") ?? [], ...ids.map((_id) => ({ _id }))].map((one) => ({
      ...shared,
      ...new Reader("docs", one).json,
    }));
  });
  const docs: Json[] = [];
  for (const json of wanted) docs.push(await vectorsOf(json, call, context));
  return { docs };
};

/** Scores the ratings of a search's hits, which are undefined where there is none, given all ratings. */
type Metric = (found: (number | undefined)[], all: number[]) => [score: number, details: Json];

function readMetric(reader: Reader, k: number): Metric {
  const kind = reader.owner;
  if (kind === "dcg") {
    const normalizes = reader.boolean("normalize");
    const gain = (ratings: (number | undefined)[]) =>
      ratings.reduce(
        (sum: number, rating = 0, at) => sum + (2 ** rating - 1) / Math.log2(at + 2),
        0,
      );
    return (found, all) => {
      const dcg = gain(found);
      const ideal = gain(all.toSorted((a, b) => b - a).slice(0, Math.min(k, found.length)));
      const normalized = normalizes && ideal > 0 &&
        { ideal_dcg: ideal, normalized_dcg: dcg / ideal };
      const unrated_docs = found.filter((rating) => rating === undefined).length;
      return [normalizes ? dcg / ideal || 0 : dcg, { dcg, ...normalized, unrated_docs }];
    };
  }
  if (!/^(?:precision|recall|mean_reciprocal_rank)$/.test(kind)) {
    throw illegal(`the metric [${kind}] is not supported`);
  }
  const threshold = reader.integer("relevant_rating_threshold") ?? 1;
  const skipsUnrated = kind === "precision" && reader.boolean("ignore_unlabeled");
  const isRelevant = (rating = -1) => rating >= threshold;
  return (found, all) => {
    const first = found.findIndex(isRelevant) + 1;
    if (kind === "mean_reciprocal_rank") {
      return [first && 1 / first, { first_relevant: first || -1 }];
    }
    const hits = found.filter(isRelevant).length;
    const [name, base] = kind === "recall"
      ? ["relevant_docs", all.filter(isRelevant).length]
      : ["docs_retrieved", found.filter((rating) => !skipsUnrated || rating !== undefined).length];
    return [hits && hits / base, { relevant_docs_retrieved: hits, [name]: base }];
  };
}

export const rankEval: Endpoint = async (call, context) => {
  const body = new Reader("rank_eval", await call.json());
  const [kind, options] = new Reader("metric", body.object("metric") ?? body.missing("metric"))
    .only("metric");
  const { size, metric } = readAll(kind, options, (reader) => {
    const size = reader.integer("k", 1) ?? 10;
    return { size, metric: readMetric(reader, size) };
  });
  const requests = (body.array("requests") ?? body.missing("requests")).map((json) =>
    readAll("requests", json, (reader) => ({
      id: reader.string("id") ?? reader.missing("id"),
      plan: new SearchPlan({
        ...reader.object("request") ?? reader.missing("request"),
        size,
        _source: false,
      }),
      ratings: new Map(
        (reader.array("ratings") ?? []).map((one) =>
          readAll(
            "ratings",
            one,
            (
              rated,
            ) => [`${rated.string("_index")} ${rated.string("_id")}`, rated.integer("rating") ?? 0],
          )
        ),
      ),
    }))
  );
  body.ignore("max_concurrent_searches");
  body.finish();
  const details = dictionary<Json & { metric_score: number }>();
  for (const { id, plan, ratings } of requests) {
    const found = await search(plan, shardsOf(call.targets(), context), {
      nowMs: context.clock.now(),
      allowsPartial: false,
    }, context);
    const hits = found.hits.map(({ hit, shard: { index } }) => ({
      hit: { _index: index, _id: hit.id, _score: scoreJson(hit.score) },
      rating: ratings.get(`${index} ${hit.id}`) ?? null,
    }));
    const [score, facts] = metric(hits.map(({ rating }) => rating ?? undefined), [
      ...ratings.values(),
    ]);
    const unrated_docs = hits.filter(({ rating }) => rating === null).map((
      { hit: { _index, _id } },
    ) => ({ _index, _id }));
    details[id] = { metric_score: score, unrated_docs, hits, metric_details: { [kind]: facts } };
  }
  const sum = Object.values(details).reduce((sum, { metric_score }) => sum + metric_score, 0);
  return { metric_score: sum / requests.length || 0, details, failures: {} };
};
