/** Takes writes to the servers that own their ids, and describes their outcomes. */
import { randomBytes } from "node:crypto";
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { defined } from "../query_string/leaves.ts";
import type { WriteConditions } from "../write.ts";
import type { Context } from "./_call.ts";
import { autoCreate } from "./_creation.ts";
import type { Dialect } from "./_dialect.ts";
import { Failure, illegal, invalidRequest, toFailure, unsupported } from "./_failure.ts";
import { ROUTING, routingMissing, withRouting } from "./fields/routing.ts";
import { lookUp } from "./_lookups.ts";
import { singleIndex } from "./_names.ts";
import { type Json, own, parseObject, readAll, type Reader } from "./_reader.ts";
import type { Outcome, Write } from "./_shards.ts";
import { readSourceFilter, type SourceFilter, valuesAt, withMember } from "./_source.ts";

/** A write on its way. `index` becomes the name of the real index, and `outcome` is filled in. */
export interface Item {
  index: string;
  write: Write;
  requiresAlias?: boolean | undefined;
  routing?: string | undefined;
  /** The ingest pipeline, in place of the index's default. `_none` is none. */
  pipeline?: string | undefined;
  /** The part of an updated document that the response shows. */
  source?: SourceFilter | undefined;
  outcome?: Outcome;
}

const STATUSES = { created: 201, updated: 200, deleted: 200, unchanged: 200, not_found: 404 };
/** The outcome that Elasticsearch reports for a document that a pipeline has dropped. */
const DROPPED = { result: "unchanged", version: -3, sequence: 0 } as const;
const NO_VERSION = -1;
const ONE_SHARD = { total: 1, successful: 1, failed: 0 };
/** Ids with a common start keep the dictionary small. */
const ids = { prefix: "", next: 0 };

export function newId(): string {
  if (ids.next % 36 ** 4 === 0) ids.prefix = randomBytes(12).toString("base64url");
  return ids.prefix + (ids.next++ % 36 ** 4).toString(36).padStart(4, "0");
}

/** Reads the conditions from a request's parameters or from an action of `_bulk`. */
export function readConditions(reader: Reader, ifAbsent: boolean): WriteConditions {
  const ifSequence = reader.integer("if_seq_no"), term = reader.integer("if_primary_term", 1);
  const given = reader.integer("version");
  // Java's largest `long` is sent to outrank every version.
  const version = given === 2 ** 63 ? Number.MAX_SAFE_INTEGER : given;
  const type = reader.choice("version_type", "internal", "external", "external_gt");
  if ((ifSequence === undefined) !== (term === undefined)) {
    throw invalidRequest("if_seq_no and if_primary_term must be given together");
  }
  if ((version === undefined) !== (type === undefined || type === "internal")) {
    throw invalidRequest(
      "[version] needs version_type=external; for optimistic concurrency control use " +
        "`if_seq_no` and `if_primary_term`",
    );
  }
  // The primary term is always 1, so with another no sequence number can be the right one.
  const expected = term !== undefined && term > 1 ? Number.MAX_SAFE_INTEGER : ifSequence;
  return defined({ ifAbsent: ifAbsent || undefined, ifSequence: expected, version });
}

/** Reads the body of an update into an item. */
export function readUpdate(json: Json, item: Item): void {
  item.write.update = readAll("UpdateRequest", json, (reader) => {
    const doc = reader.object("doc"), upsert = reader.object("upsert");
    const script = reader.any("script");
    if ((doc ?? script) === undefined) throw invalidRequest("script or doc is missing");
    if (doc && script !== undefined) throw invalidRequest("can't provide both script and doc");
    item.source = readSourceFilter(reader.any("_source")) ?? item.source;
    return {
      doc,
      script,
      isUpsertScripted: reader.boolean("scripted_upsert"),
      upsert: reader.boolean("doc_as_upsert") ? doc : upsert,
      detectsNoop: reader.boolean("detect_noop") ?? true,
      source: item.source ?? false,
    };
  }, "x_content_parse_exception");
}

export function readRefresh(parameters: Reader): boolean {
  return (parameters.choice("refresh", "true", "false", "wait_for", "") ?? "false") !== "false";
}

/** Returns the member that tells of a refresh, which one that is only waited for does not get. */
export function refreshNotice(parameters: Reader): { forced_refresh?: true } {
  const isForced = readRefresh(parameters) && parameters.string("refresh") !== "wait_for";
  return isForced ? { forced_refresh: true } : {};
}

async function indexFor({ index, write, requiresAlias }: Item, context: Context): Promise<string> {
  const found = singleIndex(context.catalog, index, true);
  if (requiresAlias && (found ?? index) === index) {
    const reason = `[require_alias] request flag is [true] and [${index}] is not an alias`;
    throw new Failure(404, "index_not_found_exception", reason, { index });
  }
  return found ?? await autoCreate(index, Boolean(write.text ?? write.update), context);
}

function hasPipeline({ write, pipeline, index }: Item, { catalog }: Context): boolean {
  const { default_pipeline, final_pipeline } = catalog.info(index).settings;
  return (write.text ?? write.update?.upsert) !== undefined &&
    Boolean(pipeline || default_pipeline || final_pipeline);
}

/** Runs the pipelines of an item, each of which may drop it, or move it unless it is an upsert. */
async function runPipelines(item: Item, context: Context): Promise<void> {
  const { ingest } = await importOutsideContext(() => import("./ingest/pipelines.ts"));
  const tuningOf = async () => {
    item.index = await indexFor(item, context);
    item.requiresAlias = false;
    return context.catalog.entry(item.index).tuning;
  };
  const run = (name = "_none") => {
    if (name === "_none") return;
    const { id, update, text = stringifyExact(update!.upsert) } = item.write;
    const result = ingest(name, { index: item.index, id, text }, context);
    if (result === undefined) item.outcome = { ...DROPPED, id };
    else if (update) {
      if (result.index !== item.index || result.id !== id) {
        throw unsupported("a pipeline that changes the [_index] or [_id] of an upsert");
      }
      const upsert = parseExact<Json>(result.text);
      // With `doc_as_upsert` the two are one.
      item.write.update = { ...update, upsert, ...update.doc === update.upsert && { doc: upsert } };
    } else {
      item.index = result.index;
      item.write = { ...item.write, id: result.id, text: result.text };
    }
  };
  run(item.pipeline || (await tuningOf()).defaultPipeline);
  if (!item.outcome) run((await tuningOf()).finalPipeline);
  if (!item.outcome) await tuningOf();
}

/**
 * Applies the rules of a data stream: new documents go to its name, and changes to the index that has them.
 *
 * @param name The index as the request named it.
 */
function checkStreamWrite({ index, write }: Item, name: string, { catalog }: Context): void {
  const { stream } = catalog.info(index);
  if (stream === undefined) return;
  const { text, conditions: { ifAbsent, ifSequence } } = write;
  if (name !== index && !(ifAbsent && text !== undefined)) {
    throw illegal("only write ops with an op_type of create are allowed in data streams");
  }
  if (text === undefined) return;
  if (name === index && ifSequence === undefined) {
    throw illegal(
      "index request with no if_primary_term and if_seq_no set targeting backing indices is " +
        `disallowed; write to the data stream [${stream.name}]`,
    );
  }
  if (valuesAt(parseObject(text), stream.timestampField).length === 1) return;
  const reason =
    `data stream timestamp field [${stream.timestampField}] must have exactly one value`;
  throw new Failure(400, "document_parsing_exception", reason);
}

function addRouting({ index, write, routing }: Item, { catalog }: Context): void {
  const entry = catalog.entry(index);
  if (!routing && entry.requiresRouting) throw routingMissing(index, write.id);
  write.routing = routing || undefined;
  if (!routing || (routing === write.id && !entry.requiresRouting)) return;
  // A stored index may lack the field, and a strict one would then refuse the document.
  if (entry.index.schema().fields?.[ROUTING] === undefined) return;
  if (write.text !== undefined) write.text = withRouting(write.text, routing);
  if (write.update) write.update.routing = routing;
}

/** Carries out the items that have no outcome yet, those of one id in order. It never rejects. */
export async function writeAll(items: Item[], refresh: boolean, context: Context): Promise<void> {
  const { cluster, catalog, counts } = context, batches = new Map<string, Item[]>();
  const refused = new Map<string, Outcome>();
  for (const item of items) {
    if (item.outcome) continue;
    if ((item.write.text ?? item.write.update?.upsert) === undefined) item.pipeline = undefined;
    try {
      const name = item.index;
      if (item.write.update?.script) await lookUp({ script: item.write.update.script }, context);
      if (!item.pipeline && (item.requiresAlias || !catalog.has(item.index))) {
        const known = refused.get(item.index);
        if (known) item.outcome = known;
        else item.index = await indexFor(item, context);
      }
      // The name is that of an index by now, unless the request has a pipeline.
      if (!item.pipeline) item.requiresAlias = false;
      if (!item.outcome && item.write.update && catalog.entry(item.index).source === false) {
        throw new Failure(
          400,
          "document_source_missing_exception",
          `[${item.write.id}]: document source missing`,
        );
      }
      if (!item.outcome && hasPipeline(item, context)) await runPipelines(item, context);
      if (!item.outcome) checkStreamWrite(item, name, context);
      if (!item.outcome && catalog.entry(item.index).isRouted) {
        item.routing ||= own(catalog.info(item.index).aliases, name)?.index_routing;
        addRouting(item, context);
      }
    } catch (error) {
      item.outcome = toFailure(error).json;
      // A missing server is waited for only once.
      if (item.outcome.status >= 500) refused.set(item.index, item.outcome);
    }
    if (item.outcome) continue;
    const key = `${cluster.ownerOf(item.write.id)} ${item.index}`;
    if (!batches.get(key)?.push(item)) batches.set(key, [item]);
  }
  await Promise.all([...batches].map(async ([key, batch]) => {
    const request = { index: batch[0]!.index, writes: batch.map(({ write }) => write), refresh };
    const outcomes = await cluster.call(parseInt(key), "write", request).catch(toFailure);
    for (const [at, item] of batch.entries()) {
      item.outcome = outcomes instanceof Failure ? outcomes.json : outcomes[at]!;
      if (!("error" in item.outcome)) counts.documentsWritten++;
    }
  }));
}

/**
 * Describes an item that has been carried out, with its `status` and perhaps an `error`.
 *
 * @param notice Further members of an item that has been written.
 */
export function describe(
  { index, write, outcome }: Item,
  dialect: Dialect,
  notice: Json = {},
): Json & { status: number } {
  const _index = index, _id = write.id;
  if ("error" in outcome!) {
    const error = { ...outcome.error, index };
    const hasOldName = dialect.version !== undefined &&
      !dialect.isAtLeast({ elasticsearch: "8.8" });
    if (hasOldName) error.type = error.type.replace("document_parsing", "mapper_parsing");
    return { _index, ...dialect.type, _id, status: outcome.status, error };
  }
  const { result, version, sequence } = outcome!;
  // The script of an upsert may decide against it.
  const isDeclined = result === "not_found" && write.update?.upsert !== undefined;
  if (result === "not_found" && write.update && !isDeclined) {
    const error = {
      type: "document_missing_exception",
      reason: `[${_id}]: document missing`,
      index,
    };
    return { _index, ...dialect.type, _id, status: 404, error };
  }

  const isNoop = result === "unchanged" || isDeclined;
  return {
    _index,
    ...dialect.type,
    _id,
    _version: isDeclined ? NO_VERSION : version,
    result: isNoop ? "noop" : result,
    ...!isNoop && notice,
    _shards: ONE_SHARD,
    _seq_no: sequence,
    _primary_term: 1,
    status: isDeclined ? 200 : STATUSES[result],
  };
}

/** Returns the JSON of a description, with the document if its update asked for that. */
export function withSource(description: Json, { outcome }: Item): string {
  const text = "text" in outcome! ? outcome.text : undefined;
  return withMember(JSON.stringify(description), "get", text && `{"found":true,"_source":${text}}`);
}
