/**
 * This server's part of each index. The public methods take and return JSON, so that another server
 * calls them over HTTP as this one does directly.
 */
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { callSafely } from "../../../_internal/call_safely.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { Clock, Timer } from "../../../_internal/time.ts";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import { REACHES } from "../_writer.ts";
import { SearchError } from "../errors.ts";
import { defined } from "../query_string/leaves.ts";
import type { ScoringStatistics, StoredDocument } from "../request.ts";
import type { Schema } from "../schema.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import type { SegmentStats } from "../stats.ts";
import type { WriteConditions, WriteResult } from "../write.ts";
import type { Catalog, Change, Entry } from "./_catalog.ts";
import { Failure, type FailureJson, illegal, overLimit, updateFailure } from "./_failure.ts";
import { type Json, merged } from "./_reader.ts";
import { isReached, reachOf, ROUTING, routingIn, shardOf, withRouting } from "./fields/routing.ts";
import { runtimeOf } from "./fields/runtime.ts";
import { runUpdate } from "./fields/scripts.ts";
import type { LazyThreads } from "./threads/lazy_threads.ts";
import { SearchPlan } from "./_search_plan.ts";
import { type ShardRequest, type ShardResult, ShardSearch } from "./_shard_search.ts";
import { filterSource, type SourceFilter } from "./_source.ts";
import type { TaskInfo, TaskRequest, Tasks } from "./_tasks.ts";
import type { VectorRequest } from "./_term_vectors.ts";
import type { TermsRequest } from "./_shard_terms.ts";
import type { SearchHttpLimits } from "./limits.ts";

export interface Update {
  /** Either the fields to merge into the document, or the script that changes it. */
  doc?: Json | undefined;
  script?: unknown;
  /** Whether the script also runs on `upsert`. */
  isUpsertScripted?: boolean | undefined;
  upsert?: Json | undefined;
  detectsNoop: boolean;
  /** The routing to store with the document. */
  routing?: string;
  /** The part of the new document that the outcome has as its `text`. */
  source: SourceFilter;
}

/** With neither `text` nor `update`, it deletes. */
export interface Write {
  id: string;
  conditions: WriteConditions;
  routing?: string | undefined;
  text?: string | undefined;
  update?: Update | undefined;
}

export type Outcome = (WriteResult & { text?: string }) | FailureJson;

type Found = StoredDocument & { routing?: string };

export interface Figures {
  documents: number;
  deleted: number;
  sizeBytes: number;
  segments: number;
  /** The requests for a flush since the start, and the time that they took. */
  flushes: number;
  flushMs: number;
}

type Flushes = Pick<Figures, "flushes" | "flushMs">;

interface Kept {
  snapshot?: SearchSnapshot;
  value?: unknown;
  timer?: Timer;
  /** The searches that are using the snapshot. */
  users: number;
}

function operationOf(
  { id, conditions, text, update }: Write,
  facts: Json,
  found: (text: string) => void,
) {
  if (text !== undefined) return { type: "put", id, document: text, ...conditions } as const;
  if (update === undefined) return { type: "delete", id, ...conditions } as const;
  const changed = (currentText: string | undefined) => {
    const { script, upsert, isUpsertScripted } = update;
    const before = currentText ?? (upsert && isUpsertScripted ? stringifyExact(upsert) : undefined);
    if (script !== undefined && before !== undefined) {
      const op = currentText === undefined ? "create" : "index";
      const next = runUpdate(script, before, { ...facts, _id: id, op }).text;
      const shown = next === null ? undefined : filterSource(next ?? before, update.source);
      if (shown !== undefined) found(shown);
      return next;
    }
    const current = currentText === undefined ? undefined : parseExact<Json>(currentText);
    const document = current ? merged(current, update.doc!) : upsert;
    if (document === undefined) return undefined;
    // The new text, and the old one to compare it with.
    requireRoom(2 * CHARACTER_BYTES * (currentText?.length ?? 0));
    const next = stringifyExact(document);
    const shown = filterSource(next, update.source);
    if (shown !== undefined) found(shown);
    return update.detectsNoop && current && next === stringifyExact(current) ? undefined : next;
  };
  const change = (_: unknown, stored: string | undefined) => {
    if (update.routing === undefined) return changed(stored);
    const next = changed(stored && filterSource(stored, { includes: [], excludes: [ROUTING] }));
    return next && withRouting(next, update.routing);
  };
  return { type: "update", id, change, ...conditions } as const;
}

/** Elasticsearch would store the id a second time, which an index here cannot. */
function secondCopy(id: string): Failure {
  return illegal(
    `[${id}] exists in another shard, and an id must be unique in its index: ` +
      "use the [routing] that it was written with, or delete it first",
  );
}

export class Shards {
  readonly #catalog: Catalog;
  readonly #tasks: Tasks;
  readonly #limits: SearchHttpLimits;
  readonly #clock: Clock;
  readonly #threads: LazyThreads;
  readonly #flushes = new WeakMap<Entry, Flushes>();
  readonly #kept = new Map<string, Kept>();

  constructor(
    catalog: Catalog,
    tasks: Tasks,
    threads: LazyThreads,
    limits: SearchHttpLimits,
    clock: Clock,
  ) {
    this.#threads = threads;
    this.#catalog = catalog;
    this.#tasks = tasks;
    this.#limits = limits;
    this.#clock = clock;
  }

  /** Returns the number of open contexts. */
  ping(_: null): number {
    return this.#kept.size;
  }

  check(change: Change): Promise<void> {
    return this.#catalog.check(change);
  }

  change(change: Change): Promise<void> {
    for (const name of change.type === "delete" ? change.names : []) this.#threads.forget(name);
    return this.#catalog.apply(change);
  }

  async write(request: { index: string; writes: Write[]; refresh: boolean }): Promise<Outcome[]> {
    const entry = this.#open(request.index);
    const { index, tuning } = entry;
    if (tuning.isReadOnly) {
      const reason = `index [${request.index}] blocked by: [FORBIDDEN/8/index write (api)];`;
      throw new Failure(403, "cluster_block_exception", reason);
    }
    const facts = { _index: request.index, _now: this.#clock.now() };
    const texts: string[] = [];
    let textsLength = 0;
    const keep = (at: number, text: string) => {
      textsLength += text.length;
      // Once the write is done it is too late to refuse it, so there must be room for the response.
      requireRoom(CHARACTER_BYTES * textsLength);
      texts[at] = text;
    };
    const { settings } = this.#catalog.info(request.index);
    const reach = reachOf([], settings, entry);
    const missed = new Set<number>();
    const results = await index.bulk(request.writes.map((write, at) => {
      const operation = operationOf(write, facts, (text) => keep(at, text));
      if (reach === undefined) return operation;

      const reaches = (text: string) => {
        const shards = [shardOf(write.routing ?? write.id, settings)];
        if (!isReached({ ...reach, shards }, write.id, routingIn(text))) missed.add(at);
        return !missed.has(at);
      };
      return { ...operation, [REACHES]: reaches };
    }));
    // The writes stand, also if the index has been closed meanwhile.
    if (request.refresh) callSafely(() => index.refresh());
    return results.map((result, at) => {
      if (result instanceof SearchError) return updateFailure(result).json;
      const { id, text, update } = request.writes[at]!;
      if (missed.has(at) && (text ?? update?.upsert) !== undefined) return secondCopy(id).json;
      return texts[at] === undefined ? result : { ...result, text: texts[at] };
    });
  }

  #open(index: string): Entry {
    if (!this.#catalog.info(index).isClosed) return this.#catalog.entry(index);
    throw new Failure(400, "index_closed_exception", "closed", { index });
  }

  #readable(index: string): Entry {
    const entry = this.#open(index);
    if (!entry.tuning.isUnreadable) return entry;
    const reason = `index [${index}] blocked by: [FORBIDDEN/7/index read (api)];`;
    throw new Failure(403, "cluster_block_exception", reason);
  }

  async get({ index, id }: { index: string; id: string }): Promise<Found | null> {
    const entry = this.#readable(index);
    const stored = await entry.index.get(id, { documents: "text" });
    if (stored === undefined) return null;
    const routing = entry.isRouted ? routingIn(stored.text!) : undefined;
    return defined<Found>({ ...stored, routing, text: filterSource(stored.text!, entry.source) });
  }

  schema({ index }: { index: string }): Schema {
    return this.#catalog.entry(index).index.schema();
  }

  figures({ index }: { index: string }): Figures {
    const { documents, deleted, sizeBytes, segments, problem } = this.#catalog.entry(index).index
      .stats();
    if (problem !== undefined) throw new SearchError("unavailable", problem);
    return { documents, deleted, sizeBytes, segments: segments.length, ...this.#flushesOf(index) };
  }

  #flushesOf(index: string): Flushes {
    return getOrInsert(
      this.#flushes,
      this.#catalog.entry(index),
      () => ({ flushes: 0, flushMs: 0 }),
    );
  }

  segments({ index }: { index: string }): SegmentStats[] {
    return this.#open(index).index.stats().segments;
  }

  async termVectors(request: VectorRequest): Promise<Json> {
    const { termVectors } = await importOutsideContext(() => import("./_term_vectors.ts"));
    return await termVectors(this.#readable(request.index), request);
  }

  async terms(request: TermsRequest): Promise<string[]> {
    const { listTerms } = await importOutsideContext(() => import("./_shard_terms.ts"));
    return await listTerms(this.#readable(request.index), request);
  }

  tasks(request: TaskRequest): Promise<TaskInfo[]> {
    return this.#tasks.select(request);
  }

  async maintain(request: { index: string; action: string; maxSegments?: number }): Promise<void> {
    const { index } = this.#catalog.entry(request.index), { action, maxSegments } = request;
    if (action === "_cache") return;
    if (action === "_flush") {
      const counts = this.#flushesOf(request.index);
      const startMs = this.#clock.monotonic();
      await index.flush();
      counts.flushes++;
      counts.flushMs += Math.round(this.#clock.monotonic() - startMs);
      return;
    }
    if (action === "_forcemerge") await index.merge(defined({ maxSegments }));
    index.refresh();
  }

  /** Keeps a snapshot of an index, or a value such as a scroll's cursor. */
  keep(request: { id: string; keepAliveMs: number; index?: string; value?: unknown }): void {
    const { id, keepAliveMs, index, value } = request;
    const kept = this.#kept.get(id) ?? { users: 0 };
    if (!this.#kept.has(id) && this.#kept.size >= this.#limits.maxOpenContexts) {
      throw overLimit("maxOpenContexts: clear scrolls and points in time when they are done");
    }
    this.#prolong(id, kept, keepAliveMs);
    if (index === undefined) kept.value = value;
    else kept.snapshot ??= this.#catalog.entry(index).index.snapshot();
    this.#kept.set(id, kept);
  }

  recall({ id }: { id: string }): unknown {
    return this.#find(id).value;
  }

  /** Forgets some ids, or all that end in `kind`, and returns the number of snapshots among them. */
  release({ ids, kind = "" }: { ids?: string[]; kind?: string }): number {
    return (ids ?? [...this.#kept.keys()].filter((id) => id.endsWith(kind))).filter((id) => {
      const kept = this.#kept.get(id);
      this.#kept.delete(id);
      kept?.timer?.cancel();
      if (kept?.users === 0) kept.snapshot?.close();
      return kept?.snapshot;
    }).length;
  }

  #find(id: string): Kept {
    const kept = this.#kept.get(id);
    if (kept) return kept;
    const reason = `No search context found for id [${id}]`;
    throw new Failure(404, "search_context_missing_exception", reason);
  }

  #prolong(id: string, kept: Kept, keepAliveMs: number): void {
    if (keepAliveMs > this.#limits.maxKeepAliveMs) {
      throw illegal(
        `Keep alive for request is too large: the limit is ${this.#limits.maxKeepAliveMs}ms`,
      );
    }
    kept.timer?.cancel();
    kept.timer = this.#clock.after(keepAliveMs, () => this.release({ ids: [id] })).unref();
  }

  async #withSearch<Result>(
    request: ShardRequest,
    run: (search: ShardSearch, snapshot: SearchSnapshot, request: ShardRequest) => Promise<Result>,
  ): Promise<Result> {
    const { index, view, keepAliveMs, plan } = request, entry = this.#readable(index);
    if (!(plan instanceof SearchPlan)) request = { ...request, plan: new SearchPlan(plan) };
    request.isSpread = this.#catalog.state.node[1] > 1;
    request.aliases ??= Object.keys(this.#catalog.info(index).aliases);
    request.version = this.#catalog.dialect.version;
    request.runtime = runtimeOf(this.#catalog.info(index).root);
    const kept = view === undefined ? undefined : this.#find(view);
    if (kept && keepAliveMs !== undefined) this.#prolong(view!, kept, keepAliveMs);
    const snapshot = kept?.snapshot ?? entry.index.snapshot();
    if (kept) kept.users++;
    try {
      return await run(new ShardSearch(entry, snapshot, request), snapshot, request);
    } finally {
      const isOver = kept && --kept.users === 0 && !this.#kept.has(view!);
      if (isOver || !kept?.snapshot) snapshot.close();
    }
  }

  statistics(request: ShardRequest): Promise<ScoringStatistics> {
    return this.#withSearch(request, async (search, view) => view.statistics(await search.query()));
  }

  search(request: ShardRequest, signal?: AbortSignal): Promise<ShardResult> {
    return this.#withSearch(request, (search, snapshot, complete) => {
      // A thread has only the newest state of an index, which a scroll may not see.
      if (request.view !== undefined) return search.run(signal);
      return this.#threads.search(
        this.#catalog.entry(request.index),
        snapshot,
        complete,
        () => search.run(signal),
      );
    });
  }
}
