/** A full-text index in a folder, or in memory. */
import { turnIfDue } from "../../_internal/event_loop.ts";
import {
  checkLimits,
  checkOptions,
  checkValue,
  integer,
  type OptionRules,
} from "../../_internal/options.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { registerMapping } from "./_internals.ts";
import { INVALID_ARGUMENT } from "./_mapping.ts";
import { extendSchema, openStore, SCHEMA_RULES } from "./_open.ts";
import { count, FORM_RULE, search } from "./_search.ts";
import { release, retain } from "./_view.ts";
import { CONDITION_POLICY, CONDITION_RULES, idIn, type Writer } from "./_writer.ts";
import { SearchError } from "./errors.ts";
import { DEFAULT_SEARCH_LIMITS, type SearchIndexOptions } from "./options.ts";
import type { Query } from "./query.ts";
import type { View } from "./query/context.ts";
import { storedDocument } from "./query/hits.ts";
import type { SearchRequest, SearchResult, StoredDocument } from "./request.ts";
import type { Schema, SearchDocument } from "./schema.ts";
import { SearchSnapshot } from "./snapshot.ts";
import type { SearchIndexStats } from "./stats.ts";
import { findDamage, statsOf } from "./storage/inspect.ts";
import { storageError, type Store, writeError } from "./storage/store.ts";
import type { WriteRun } from "./storage/write_run.ts";
import { complete, type CompleteOptions, type Completion } from "./text/complete.ts";
import { moreLikeThis, type MoreLikeThisOptions } from "./text/more_like_this.ts";
import {
  didYouMean,
  type PhraseSuggestion,
  type PhraseSuggestOptions,
  suggestTerms,
  type TermSuggestion,
  type TermSuggestOptions,
} from "./text/suggest.ts";
import type { WriteConditions, WriteOperation, WriteResult } from "./write.ts";

const TUNING_RULES = { refreshIntervalMs: "nonNegative", limits: "object" } as const;
const RULES: OptionRules<SearchIndexOptions> = {
  ...SCHEMA_RULES,
  ...TUNING_RULES,
  sync: "boolean",
  dynamicField: "function",
  repair: "boolean",
  log: "log",
  clock: "clock",
  fileSystem: "object",
};
const POLICY = {
  ...INVALID_ARGUMENT,
  aliases: { mappings: "fields", properties: "fields", schema: "fields" },
};
const PATH_RULE = {
  expected: "the name of a folder, or undefined",
  test: (value: unknown): boolean => typeof value === "string" && value !== "",
};
const ITERABLE_RULE = {
  expected: "an array or another iterable",
  test: (value: unknown): boolean =>
    typeof value === "object" && value !== null &&
    (Symbol.iterator in value || Symbol.asyncIterator in value),
};
const SYNC_ITERABLE_RULE = {
  expected: "an array or another synchronous iterable",
  test: (value: unknown): boolean => ITERABLE_RULE.test(value) && Symbol.iterator in Object(value),
};
/** The work of one write, in the units of `turnIfDue()`. */
const WRITE_UNITS = 8;

/**
 * JSON documents by id, and an index to search them. A write is durable once its promise resolves.
 *
 * Methods throw {@linkcode SearchError}, with the code `closed` after `close()`.
 *
 * @example
 * ```ts
 * import { SearchIndex } from "@groundwork/std/servers/elasticsearch";
 * import { assertEquals } from "@std/assert";
 *
 * await using index = await SearchIndex.open();
 * await index.put("1", { title: "The quick brown fox" });
 * assertEquals((await index.search("fox")).hits[0]?.id, "1");
 * ```
 */
export class SearchIndex<Document = SearchDocument> implements AsyncDisposable {
  /** The folder, or undefined in memory. */
  readonly path: string | undefined;
  readonly #store: Store;
  readonly #writer: Writer;
  readonly #clock: Clock;
  readonly #snapshots = new Set<Disposable>();
  #refreshIntervalMs: number;
  /** The view that searches use, and the store's count of changes that it reflects. */
  #view: View;
  #shownChanges = -1;
  #shownUndos = 0;
  /** The time of the oldest write that no search sees yet. */
  #unseenSinceMs: number | undefined;
  #closing: Promise<void> | undefined;

  private constructor(store: Store, writer: Writer, options: SearchIndexOptions) {
    this.path = store.options.folder?.path;
    this.#store = store;
    this.#writer = writer;
    this.#clock = options.clock ?? systemClock;
    this.#refreshIntervalMs = options.refreshIntervalMs ?? 0;
    this.#view = {
      segments: [],
      mapping: writer.mapping,
      limits: store.options.limits,
      clock: this.#clock,
    };
    registerMapping(this, () => writer.mapping);
    this.refresh();
  }

  /**
   * Opens the index in a folder, which is created if necessary, or one in memory. It reads only the
   * footers of the segments, and after a crash the log.
   *
   * @throws {SearchError} `invalid_argument` for a schema that is malformed or conflicts with the
   * folder's, `locked` if the folder is in use, `corrupt` for a damaged file.
   */
  static async open<Document = SearchDocument>(
    path?: string,
    options: SearchIndexOptions = {},
  ): Promise<SearchIndex<Document>> {
    const owner = "SearchIndex.open()";
    if (path !== undefined) checkValue(owner, "path", path, PATH_RULE, INVALID_ARGUMENT);
    const checked = checkOptions(owner, options, RULES, POLICY);
    const limits = checkLimits(owner, DEFAULT_SEARCH_LIMITS, checked.limits, INVALID_ARGUMENT);
    const { store, writer } = await openStore(path, checked, limits);
    return new SearchIndex(store, writer, checked);
  }

  #open(): Store {
    if (this.#closing) throw new SearchError("closed", "Cannot use the index: it is closed");
    this.#store.requireWhole();
    return this.#store;
  }

  /**
   * Stores a document, or its JSON text, in place of any with the same id.
   *
   * @throws {SearchError} `invalid_document` or `unknown_field` if it does not fit the schema,
   * `conflict` if a condition does not hold, `full` if the disk or the memory has no room,
   * `unavailable` if the folder is gone. A write that throws has no effect.
   */
  async put(
    id: string,
    document: Document | string,
    conditions: WriteConditions = {},
  ): Promise<WriteResult> {
    checkValue("put()", "id", id, "string", INVALID_ARGUMENT);
    const checked = checkOptions("put()", conditions, CONDITION_RULES, CONDITION_POLICY);
    return await this.#writeOne({ ...checked, type: "put", id, document });
  }

  /** Deletes a document. The result says whether there was one. */
  async delete(id: string, conditions: WriteConditions = {}): Promise<WriteResult> {
    const checked = checkOptions("delete()", conditions, CONDITION_RULES, CONDITION_POLICY);
    return await this.#writeOne({ ...checked, type: "delete", id });
  }

  /**
   * Stores many documents, and returns their number. Each one's id is its property `idField`
   * (default `id`), or is generated if it has none.
   *
   * @throws {SearchError} At the first document that is refused. Those before it are stored.
   */
  async putAll(
    documents: Iterable<Document | string> | AsyncIterable<Document | string>,
    options: { idField?: string } = {},
  ): Promise<number> {
    const { idField = "id" } = checkOptions(
      "putAll()",
      options,
      { idField: "string" },
      INVALID_ARGUMENT,
    );
    checkValue("putAll()", "documents", documents, ITERABLE_RULE, INVALID_ARGUMENT);
    const store = this.#open();
    using run = store.begin();
    let stored = 0;
    let refusal: SearchError | undefined;
    /** The sequences of the last documents, which may yet be taken back. */
    const unsettled: number[] = [];
    try {
      for await (const document of documents) {
        const id = idIn(document, idField) as string;
        const result = this.#apply(run, { type: "put", id, document });
        if (result instanceof SearchError) {
          refusal = result;
          break;
        }
        stored++;
        if (unsettled.at(-1)! < store.settledSequence) unsettled.length = 0;
        unsettled.push(result.sequence);
        const pause = this.#pause();
        if (pause) await pause;
      }
    } finally {
      await this.#commit();
    }
    const undone = unsettled.filter((sequence) => sequence >= run.undoneFrom).length;
    const cause = undone > 0 ? run.failure : refusal;
    if (cause === undefined) return stored;
    const message = `${cause.message} (document ${stored - undone + 1})`;
    throw new SearchError(cause.code, message, { cause });
  }

  /**
   * Applies writes in order, with one fsync for all. One that is refused has no effect, has its error in
   * its place in the result, and does not stop the others. Only a failure of the disk stops the rest too.
   *
   * @throws {SearchError} `full`, `unavailable` or `corrupt`, if the disk has failed and no write took effect.
   */
  async bulk(
    operations: Iterable<WriteOperation<Document>>,
  ): Promise<(WriteResult | SearchError)[]> {
    checkValue("bulk()", "operations", operations, SYNC_ITERABLE_RULE, INVALID_ARGUMENT);
    using run = this.#open().begin();
    const results: (WriteResult | SearchError)[] = [];
    try {
      for (const operation of operations) {
        results.push(this.#apply(run, operation));
        const pause = this.#pause();
        if (pause) await pause;
      }
    } finally {
      // Searches see the writes before a `change` that threw, so they must not be lost in a crash.
      await this.#commit();
    }
    const { failure, undoneFrom } = run;
    if (failure === undefined) return results;
    const outcomes = results.map((result) =>
      result instanceof SearchError || result.sequence < undoneFrom ? result : failure
    );
    const areAllRefused = outcomes.every((outcome) => outcome instanceof SearchError);
    if (areAllRefused && outcomes.includes(failure)) throw failure;
    return outcomes;
  }

  async #writeOne(operation: WriteOperation<Document>): Promise<WriteResult> {
    const [result] = await this.bulk([operation]);
    if (result instanceof SearchError) throw result;
    return result!;
  }

  #apply(run: WriteRun, operation: WriteOperation<Document>): WriteResult | SearchError {
    if (run.failure) return run.failure;
    try {
      this.#open().prepare();
    } catch (error) {
      return run.failure ??= writeError(error);
    }
    this.#unseenSinceMs ??= this.#clock.monotonic();
    try {
      return this.#writer.apply(operation as WriteOperation<unknown>);
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      if (error.code === "corrupt") run.failure = error;
      return error;
    }
  }

  #pause(): Promise<unknown> | undefined {
    return this.#store.merger.backlog() ?? turnIfDue(WRITE_UNITS);
  }

  #commit(): Promise<void> {
    // Closing settles the writes too, and reports its own failure to its own caller.
    return this.#closing?.catch(() => {}) ?? this.#store.commit();
  }

  /** Returns the document with an id. It sees every write, whatever `refreshIntervalMs` says. */
  // deno-lint-ignore require-await
  async get(
    id: string,
    options: Pick<SearchRequest, "documents"> = {},
  ): Promise<StoredDocument<Document> | undefined> {
    checkValue("get()", "id", id, "string", INVALID_ARGUMENT);
    const { documents = "object" } = checkOptions(
      "get()",
      options,
      { documents: FORM_RULE },
      INVALID_ARGUMENT,
    );
    const record = this.#open().get(id, documents !== "none");
    return record && storedDocument(record, documents);
  }

  /**
   * Finds the best documents for some words, or for a request.
   *
   * @throws {SearchError} `invalid_query` or `invalid_argument` for a malformed request,
   * `too_many_clauses`, `too_many_buckets` or `timeout` beyond a limit, `corrupt` for a damaged
   * segment.
   */
  async search(request: SearchRequest | string = {}): Promise<SearchResult<Document>> {
    return await search(this.#current(), request);
  }

  /** Counts the documents that match a query, or all. */
  async count(query?: Query | string): Promise<number> {
    return await count(this.#current(), query);
  }

  /**
   * Finds corrections for each word of a text, among the terms of a field.
   *
   * @throws {SearchError} `invalid_argument` for a field without terms, or more than 100 words.
   */
  async suggestTerms(options: TermSuggestOptions): Promise<TermSuggestion[]> {
    using snapshot = this.snapshot();
    return await suggestTerms(snapshot, options);
  }

  /**
   * Finds phrases that are likelier than a text, best first. A correction counts more if it stands
   * beside its neighbours in some document.
   *
   * @throws {SearchError} `invalid_argument` for a field without terms, or more than 100 words.
   */
  async didYouMean(options: PhraseSuggestOptions): Promise<PhraseSuggestion[]> {
    using snapshot = this.snapshot();
    return await didYouMean(snapshot, options);
  }

  /**
   * Finds the likeliest completions of what is being typed. It reads all terms with the prefix.
   *
   * @throws {SearchError} `invalid_argument` for a field without terms.
   */
  async complete(options: CompleteOptions): Promise<Completion[]> {
    using snapshot = this.snapshot();
    return await complete(snapshot, options);
  }

  /**
   * Makes the query for documents that resemble some texts or documents.
   *
   * @throws {SearchError} `invalid_argument` for a malformed example, or a field without terms.
   */
  async moreLikeThis(options: MoreLikeThisOptions): Promise<Query> {
    using snapshot = this.snapshot();
    return await moreLikeThis(snapshot, options);
  }

  /** Returns a view that later writes do not change, for paging or for several searches that must agree. */
  snapshot(): SearchSnapshot<Document> {
    const snapshot = new SearchSnapshot<Document>(
      this.#current(),
      () => this.#snapshots.delete(snapshot),
    );
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  #current(): View {
    // Searches may have seen writes that were taken back since.
    const since = this.#open().undos === this.#shownUndos ? this.#unseenSinceMs : undefined;
    // Without unseen writes, a refresh only takes up the results of merges.
    if (since === undefined || this.#clock.monotonic() - since >= this.#refreshIntervalMs) {
      this.refresh();
    }
    const { mapping } = this.#writer;
    return mapping === this.#view.mapping ? this.#view : this.#view = { ...this.#view, mapping };
  }

  /** Lets searches see all writes so far. It writes nothing to disk. */
  refresh(): void {
    const store = this.#open();
    this.#unseenSinceMs = undefined;
    if (store.changes === this.#shownChanges) return;
    store.seal();
    store.merger.start();
    this.#shownChanges = store.changes;
    this.#shownUndos = store.undos;
    const previous = this.#view;
    this.#view = retain({ ...previous, segments: [...store.segments] });
    release(previous);
  }

  /** Writes all segments and empties the log. This also happens as the log grows, and at `close()`. */
  // deno-lint-ignore require-await
  async flush(): Promise<void> {
    this.#open().checkpoint();
  }

  /** Merges the segments into at most `maxSegments` (default 1), and frees the room of deleted documents. */
  async merge(options: { maxSegments?: number } = {}): Promise<void> {
    const { maxSegments = 1 } = checkOptions(
      "merge()",
      options,
      { maxSegments: integer(1) },
      INVALID_ARGUMENT,
    );
    this.#open().seal();
    try {
      await this.#store.merger.force(maxSegments);
    } catch (error) {
      throw storageError(error);
    }
    this.#open().checkpoint();
    this.#current();
  }

  /** Returns the schema, with the fields that documents have added. */
  schema(): Schema {
    return this.#writer.mapping.schema();
  }

  /**
   * Adds fields and analyzers, and replaces `dynamic` and `meta` if they are given. Documents that are
   * already stored are not indexed anew.
   *
   * @throws {SearchError} `invalid_argument` for a change that they would not fit, such as another type.
   */
  async extend(schema: Schema): Promise<void> {
    const checked = checkOptions("extend()", schema ?? null, SCHEMA_RULES, POLICY);
    await extendSchema(this.#writer, checked, () => this.#open());
  }

  /** Changes options of the open index. They are not stored. */
  configure(options: Pick<SearchIndexOptions, "refreshIntervalMs" | "limits">): void {
    const checked = checkOptions("configure()", options ?? null, TUNING_RULES, INVALID_ARGUMENT);
    const { options: { limits }, cache } = this.#open();
    Object.assign(limits, checkLimits("configure()", limits, checked.limits, INVALID_ARGUMENT));
    cache.capacityBytes = limits.cacheBytes;
    this.#refreshIntervalMs = checked.refreshIntervalMs ?? this.#refreshIntervalMs;
  }

  /** Returns figures about the documents and the segments. */
  stats(): SearchIndexStats {
    return statsOf(this.#open());
  }

  /** Reads all segments, and returns a message for each that is damaged, or for a folder that is gone. */
  async check(): Promise<string[]> {
    const problem = this.#open().options.folder?.problem();
    if (problem !== undefined) return [problem];
    const view = retain({ ...this.#view, segments: [...this.#open().segments] });
    try {
      return await findDamage(view.segments);
    } finally {
      release(view);
    }
  }

  /** Writes what is only in the log, closes the snapshots, and releases the folder. */
  close(): Promise<void> {
    return this.#closing ??= this.#close();
  }

  async #close(): Promise<void> {
    const store = this.#store;
    await store.merger.stop();
    try {
      await store.finish();
    } finally {
      for (const snapshot of this.#snapshots) snapshot[Symbol.dispose]();
      release(this.#view);
      store.release();
    }
  }

  /** Closes the index. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
