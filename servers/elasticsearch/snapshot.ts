/** A fixed view of an index. */
import { checkOptions, checkValue } from "../../_internal/options.ts";
import { registerMapping, registerView } from "./_internals.ts";
import { INVALID_ARGUMENT } from "./_mapping.ts";
import { count, FORM_RULE, search } from "./_search.ts";
import { release, retain } from "./_view.ts";
import { SearchError } from "./errors.ts";
import type { FuzzyOptions, Query } from "./query.ts";
import { FUZZY_RULES } from "./query/check.ts";
import { compile } from "./query/compile.ts";
import { QueryContext, type View } from "./query/context.ts";
import { explainAll, storedDocument } from "./query/hits.ts";
import type {
  Explanation,
  ScoringStatistics,
  SearchRequest,
  SearchResult,
  StoredDocument,
} from "./request.ts";
import type { SearchDocument } from "./schema.ts";

/**
 * The documents of an index at one moment, whatever is written or merged later. It keeps their files
 * until it, or the index, is closed. Get one from {@linkcode SearchIndex.snapshot}.
 */
export class SearchSnapshot<Document = SearchDocument> implements Disposable {
  /** The number of documents. */
  readonly documents: number;
  #view: View | undefined;
  readonly #onClose: () => void;

  /** @internal */
  constructor(state: unknown, onClose: () => void) {
    const view = this.#view = retain(state as View);
    this.#onClose = onClose;
    this.documents = view.segments.reduce((sum, live) => sum + live.documents, 0);
    registerMapping(this, () => view.mapping);
    registerView(this, view);
  }

  #open(): View {
    if (this.#view === undefined) {
      throw new SearchError("closed", "Cannot use the snapshot: it is closed");
    }
    return this.#view;
  }

  #context(): QueryContext {
    return new QueryContext(this.#open(), Infinity);
  }

  #locate(id: string): { index: number; doc: number } | undefined {
    checkValue("a snapshot", "id", id, "string", INVALID_ARGUMENT);
    return this.#open().segments.map((live, index) => ({ index, doc: live.find(id) })).find((
      { doc },
    ) => doc >= 0);
  }

  /** Searches, as {@linkcode SearchIndex.search} does. */
  async search(request: SearchRequest | string = {}): Promise<SearchResult<Document>> {
    return await search(this.#open(), request);
  }

  /** Counts the documents that match a query, or all. */
  async count(query?: Query | string): Promise<number> {
    return await count(this.#open(), query);
  }

  /** Returns the document with an id, as {@linkcode SearchIndex.get} does. */
  // deno-lint-ignore require-await
  async get(
    id: string,
    options: Pick<SearchRequest, "documents"> = {},
  ): Promise<StoredDocument<Document> | undefined> {
    const { documents = "object" } = checkOptions(
      "get()",
      options,
      { documents: FORM_RULE },
      INVALID_ARGUMENT,
    );
    const found = this.#locate(id);
    const record = found &&
      this.#open().segments[found.index]!.segment.stored.get(found.doc, documents !== "none");
    return record && storedDocument(record, documents);
  }

  /** Gives the reason for a document's score; undefined if it does not exist or does not match. */
  explain(id: string, query: Query | string): Explanation | undefined {
    const context = this.#context();
    const plan = compile(context, query);
    const found = this.#locate(id);
    return found && explainAll(context, plan, [found])[0];
  }

  /** Returns the counts that a query's scores depend on, to add up over several indexes. */
  statistics(query: Query | string): ScoringStatistics {
    const context = this.#context();
    const recorded = context.recorded = new Map<string, Map<string, number>>();
    compile(context, query);
    return Object.fromEntries(
      Array.from(
        recorded,
        ([field, terms]) => [field, { ...context.statistics(field), terms: [...terms] }],
      ),
    );
  }

  /** Lists a field's terms in the order of their code points, each with the number of its documents. */
  *terms(
    field: string,
    options: { prefix?: string } = {},
  ): Iterable<{ term: string; documents: number }> {
    const { prefix = "" } = checkOptions(
      "terms()",
      options,
      { prefix: "string" },
      INVALID_ARGUMENT,
    );
    for (const found of this.#context().terms(field, prefix)) {
      yield found;
      this.#open();
    }
  }

  /** Lists the terms of a field that are spelt like a given one, the most alike first. */
  similarTerms(
    field: string,
    term: string,
    options: FuzzyOptions = {},
  ): { term: string; edits: number; documents: number }[] {
    const checked = checkOptions("similarTerms()", options, FUZZY_RULES, INVALID_ARGUMENT);
    return this.#context().similar(field, term, checked).map(({ text, edits, documents }) => ({
      term: text,
      edits,
      documents,
    }));
  }

  /** Counts the documents that have a term. */
  documentFrequency(field: string, term: string): number {
    return this.#context().term(field, term).documents;
  }

  /** Counts the documents that have a term in a field, and all terms in them. */
  fieldStatistics(field: string): { documents: number; length: number } {
    return this.#context().statistics(field);
  }

  /** Lets go of the files. Searches that have started go on. */
  close(): void {
    if (this.#view === undefined) return;
    release(this.#view);
    this.#view = undefined;
    this.#onClose();
  }

  /** Closes the snapshot. */
  [Symbol.dispose](): void {
    this.close();
  }
}
