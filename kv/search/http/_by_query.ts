/** `_delete_by_query`, `_update_by_query` and `_reindex`: a write for each hit of a snapshot. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { defined } from "../query_string/_leaves.ts";
import { type Call, type Context, type Endpoint, Reply } from "./_call.ts";
import { illegal, invalidRequest, toFailure } from "./_failure.ts";
import type { RankedHit } from "./_hits.ts";
import { lookUp } from "./_lookups.ts";
import { resolve, singleIndex, type Target } from "./_names.ts";
import { type Json, readAll, type Reader } from "./_reader.ts";
import { readScript, runUpdate } from "./_scripts.ts";
import { scan } from "./_scroll.ts";
import { queryOf } from "./_search_endpoints.ts";
import { readSourceFilter, type SourceFilter } from "./_source.ts";
import { describe, type Item, newId, readRefresh, writeAll } from "./_writing.ts";

interface Job {
  targets: Target[];
  query: unknown;
  pageSize?: number | undefined;
  /** The part of each document that its item needs. */
  source: SourceFilter;
  /** Returns nothing for a document that a script leaves alone. */
  itemOf(hit: RankedHit): Item | undefined;
}

/** Reads a request's script, and returns the function that applies it to the item of a hit. */
function readChange(
  body: Reader,
  mayMove: boolean,
): (item: Item, hit: RankedHit) => Item | undefined {
  const script = body.any("script");
  if (script === undefined) return (item) => item;
  readScript(script, ["ctx"]);
  return (item, { hit: { id, version }, shard: { index } }) => {
    const facts = { _index: index, _id: id, _version: version, op: "index" };
    const { text, ctx } = runUpdate(script, item.write.text!, facts);
    if (text === undefined) return undefined;
    const ownIndex = `${ctx.get("_index")}`;
    const ownId = ctx.get("_id")?.toString() ?? newId();
    if (!mayMove && (ownIndex !== index || ownId !== id)) {
      throw illegal("Modifying [_index] or [_id] not allowed");
    }
    return {
      index: ownIndex === index ? item.index : ownIndex,
      write: { ...item.write, id: ownId, text: text ?? undefined },
    };
  };
}

async function run(call: Call, context: Context, readJob: (body: Reader) => Job): Promise<Reply> {
  const { parameters } = call, refresh = readRefresh(parameters), written = new Set<string>();
  const either = <Value>(body: Reader, read: (reader: Reader) => Value | undefined) =>
    [read(body), read(parameters)].findLast((value) => value !== undefined);
  const json = await call.json();
  await lookUp(json, context);
  const { job, most, proceeds } = readAll("request", json, (body) => ({
    job: readJob(body),
    most: either(body, (one) => one.integer("max_docs", 1)) ?? Infinity,
    proceeds: either(body, (one) => one.choice("conflicts", "abort", "proceed")) === "proceed",
  }));
  // There are no tasks to wait for later.
  parameters.choice("wait_for_completion", "true");
  const counts = {
    total: 0,
    created: 0,
    updated: 0,
    deleted: 0,
    batches: 0,
    version_conflicts: 0,
    noops: 0,
  };
  const failures: (Json & { status: number })[] = [];
  const size = job.pageSize ?? parameters.integer("scroll_size", 1) ?? 1000;
  const body = defined<Json>({ query: job.query, size, _source: job.source });
  const writePage = async (hits: RankedHit[]) => {
    if (job.source !== false && hits.some(({ hit }) => hit.text === undefined)) {
      throw illegal("the documents cannot be read, since their mapping disables [_source]");
    }
    const taken = hits.slice(0, most - counts.total);
    const items: Item[] = [];
    for (const hit of taken) {
      const item = job.itemOf(hit);
      if (item) items.push(item);
      // Each script may use its whole budget.
      await turnIfDue();
    }
    call.hasTakenEffect = true;
    await writeAll(items, false, context);
    counts.total += taken.length;
    counts.noops += taken.length - items.length;
    counts.batches++;
    for (const item of items) {
      const { status, result, error: cause } = describe(item);
      if (status === 409) counts.version_conflicts++;
      if (!cause) written.add(item.index);
      if (!cause && status < 400) counts[result as "created"]++;
      else if (cause && (status !== 409 || !proceeds)) {
        failures.push({ index: item.index, id: item.write.id, cause, status });
      }
    }
  };
  try {
    for await (const { hits } of scan(body, job.targets, context)) {
      await writePage(hits);
      if (failures.length > 0 || counts.total === most) break;
    }
  } catch (error) {
    if (counts.total === 0) throw error;
    // The response must still say what has been done.
    const { status, error: cause } = toFailure(error);
    failures.push({ cause, status });
  }
  const indexes = refresh ? [...written] : [];
  await context.cluster.each(indexes, "maintain", (index) => ({ index, action: "_refresh" }));
  const rest = { retries: { bulk: 0, search: 0 }, throttled_millis: 0, failures };
  const status = Math.max(200, ...failures.map(({ status }) => status));
  return Reply.of({ took: call.tookMs, timed_out: false, ...counts, ...rest }, status);
}

function inPlace(isDelete: boolean): Endpoint {
  return (call, context) =>
    run(call, context, (body) => {
      const query = queryOf(call.parameters, { query: body.any("query") });
      if (isDelete && query === undefined) throw invalidRequest("query is missing");
      const itemOf = ({ shard: { index }, hit: { id, sequence, text } }: RankedHit): Item => ({
        index,
        write: { id, conditions: { ifSequence: sequence }, text: isDelete ? undefined : text },
      });
      const change = isDelete ? (item: Item) => item : readChange(body, false);
      return {
        targets: call.targets(),
        query,
        source: !isDelete,
        itemOf: (hit) => change(itemOf(hit), hit),
      };
    });
}

export const deleteByQuery = inPlace(true);
export const updateByQuery = inPlace(false);

export const reindex: Endpoint = (call, context) =>
  run(call, context, (body) => {
    const { index, conditions } = body.inner("dest", (dest) => ({
      index: dest.string("index") ?? dest.missing("index"),
      conditions: { ifAbsent: dest.choice("op_type", "index", "create") === "create" },
    })) ?? body.missing("dest");
    const change = readChange(body, true);
    return body.inner("source", (source): Job => {
      const names = source.strings("index") ?? source.missing("index");
      const targets = resolve(context.catalog, names.join());
      const filter = readSourceFilter(source.any("_source")) || true;
      if (targets.some((target) => target.index === singleIndex(context.catalog, index, true))) {
        throw invalidRequest(`reindex cannot write into an index its reading from [${index}]`);
      }
      return {
        targets,
        query: source.any("query"),
        source: filter,
        pageSize: source.integer("size", 1),
        itemOf: (ranked) =>
          change(
            { index, write: { id: ranked.hit.id, conditions, text: ranked.hit.text } },
            ranked,
          ),
      };
    }) ?? body.missing("source");
  });
