/**
 * `_delete_by_query`, `_update_by_query` and `_reindex`: a write for each hit of a snapshot.
 *
 * They stop at the first failure, and their counts say what was done. `max_docs` takes documents in
 * the order of writing, even in a sorted index.
 */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { defined } from "../query_string/leaves.ts";
import { type Call, type Context, type Endpoint, Reply } from "./_call.ts";
import { illegal, invalidRequest, toFailure } from "./_failure.ts";
import type { RankedHit } from "./_hits.ts";
import { lookUp } from "./_lookups.ts";
import { resolve, singleIndex, type Target } from "./_names.ts";
import { type Json, readAll, type Reader } from "./_reader.ts";
import { readScript, runUpdate } from "./fields/scripts.ts";
import { scan } from "./_scroll.ts";
import { queryOf } from "./_search_endpoints.ts";
import { readSourceFilter, type SourceFilter } from "./_source.ts";
import type { Task } from "./_tasks.ts";
import { describe, type Item, newId, readRefresh, writeAll } from "./_writing.ts";

interface Job {
  targets(): Target[];
  query: unknown;
  pageSize?: number | undefined;
  /** The counts that its response lacks. */
  omitted?: readonly ("created" | "updated")[];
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
      ...item,
      index: ownIndex === index ? item.index : ownIndex,
      write: { ...item.write, id: ownId, text: text ?? undefined },
    };
  };
}

/** Throttled batches are no longer than this, so that the job's snapshots outlive the pauses. */
const MAX_PAUSE_SECONDS = 30;

async function carryOut(
  job: Job & { most: number; proceeds: boolean; refresh: boolean },
  task: Task,
  call: Call,
  context: Context,
) {
  const { most, proceeds } = job;
  const written = new Set<string>();
  const counts = {
    total: 0,
    created: 0,
    updated: 0,
    deleted: 0,
    batches: 0,
    version_conflicts: 0,
    noops: 0,
    retries: { bulk: 0, search: 0 },
    throttled_millis: 0,
    requests_per_second: task.rate === Infinity ? -1 : task.rate,
    throttled_until_millis: 0,
  };
  task.status = counts;
  const failures: (Json & { status: number })[] = [];
  const size = Math.min(job.pageSize ?? 1000, Math.ceil(task.rate * MAX_PAUSE_SECONDS));
  const body = defined<Json>({ query: job.query, size, _source: job.source });
  const writePage = async (hits: RankedHit[]) => {
    if (job.source !== false && hits.some(({ hit }) => hit.text === undefined)) {
      throw illegal("the documents cannot be read, since their mapping disables [_source]");
    }
    const taken = hits.slice(0, most - counts.total);
    const items: Item[] = [];
    for (const hit of taken) {
      const item = job.itemOf(hit);
      // A document from an index that keeps no routing goes by its id.
      if (item) items.push({ ...item, routing: `${hit.hit.extra?._routing ?? item.write.id}` });
      // Each script may use its whole budget.
      await turnIfDue();
    }
    call.hasTakenEffect = true;
    await writeAll(items, false, context);
    counts.total += taken.length;
    counts.noops += taken.length - items.length;
    counts.batches++;
    for (const item of items) {
      const { status, result, error: cause } = describe(item, call.dialect);
      if (status === 409) counts.version_conflicts++;
      if (!cause) written.add(item.index);
      if (!cause && status < 400) counts[result === "noop" ? "noops" : result as "created"]++;
      else if (cause && (status !== 409 || !proceeds)) {
        failures.push({ index: item.index, id: item.write.id, cause, status });
      }
    }
  };
  try {
    let previous = 0;
    for await (const { hits } of scan(body, job.targets(), context)) {
      if (previous > 0) counts.throttled_millis += await task.pace(previous);
      if (task.isCancelled) break;
      await writePage(hits);
      previous = hits.length;
      if (failures.length > 0 || counts.total === most) break;
    }
  } catch (error) {
    if (counts.total === 0) throw error;
    // The response must still say what has been done.
    const { status, error: cause } = toFailure(error);
    failures.push({ cause, status });
  }
  const indexes = job.refresh ? [...written] : [];
  await context.cluster.each(indexes, "maintain", (index) => ({ index, action: "_refresh" }));
  const canceled = task.isCancelled ? "by user request" : undefined;
  const omitted = Object.fromEntries((job.omitted ?? []).map((name) => [name, undefined]));
  return { took: call.tookMs, timed_out: false, ...counts, ...omitted, canceled, failures };
}

async function run(
  action: string,
  call: Call,
  context: Context,
  readJob: (body: Reader) => Job,
): Promise<Reply> {
  const { parameters } = call;
  const json = await call.json();
  await lookUp(json, context);
  const either = <Value>(body: Reader, read: (reader: Reader) => Value | undefined) =>
    [read(body), read(parameters)].findLast((value) => value !== undefined);
  const job = readAll("request", json, (body) => ({
    pageSize: parameters.integer("scroll_size", 1),
    ...defined<Job>(readJob(body)),
    most: either(body, (one) => one.integer("max_docs", 1) ?? one.integer("size", 1)) ?? Infinity,
    proceeds: either(body, (one) => one.choice("conflicts", "abort", "proceed")) === "proceed",
    refresh: readRefresh(parameters),
  }));
  const work = (task: Task) => carryOut(job, task, call, context);
  const result = await context.tasks.run(`indices:data/write/${action}`, parameters, work);
  const failures = "failures" in result ? result.failures : [];
  return Reply.of(result, Math.max(200, ...failures.map(({ status }) => status)));
}

function inPlace(isDelete: boolean): Endpoint {
  return (call, context) =>
    run(isDelete ? "delete/byquery" : "update/byquery", call, context, (body) => {
      const pipeline = call.parameters.string("pipeline");
      const query = queryOf(call.parameters, { query: body.any("query") });
      if (isDelete && query === undefined) throw invalidRequest("query is missing");
      const itemOf = ({ shard: { index }, hit: { id, sequence, text } }: RankedHit): Item => ({
        index,
        pipeline,
        write: { id, conditions: { ifSequence: sequence }, text: isDelete ? undefined : text },
      });
      const change = isDelete ? (item: Item) => item : readChange(body, false);
      return {
        targets: () => call.targets(),
        query,
        source: !isDelete,
        omitted: isDelete ? ["created", "updated"] : ["created"],
        itemOf: (hit) => change(itemOf(hit), hit),
      };
    });
}

export const deleteByQuery = inPlace(true);
export const updateByQuery = inPlace(false);

export const reindex: Endpoint = (call, context) =>
  run("reindex", call, context, (body) => {
    const { index, ifAbsent, pipeline, keepsVersions } = body.inner("dest", (dest) => ({
      index: dest.string("index") ?? dest.missing("index"),
      ifAbsent: dest.choice("op_type", "index", "create") === "create",
      pipeline: dest.string("pipeline"),
      keepsVersions: dest.choice("version_type", "internal", "external", "external_gt")?.startsWith(
        "external",
      ),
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
        targets: () => targets,
        query: source.any("query"),
        source: filter,
        pageSize: source.integer("size", 1),
        itemOf(ranked) {
          const { id, text, version } = ranked.hit;
          const write = { id, conditions: keepsVersions ? { version } : { ifAbsent }, text };
          const requiresAlias = call.parameters.boolean("require_alias");
          return change({ index, pipeline, requiresAlias, write }, ranked);
        },
      };
    }) ?? body.missing("source");
  });
