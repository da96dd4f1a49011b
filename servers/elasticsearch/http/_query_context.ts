/** The index for which a request is translated, and all that the translation finds on its way. */
import type { NestedQuery, Query } from "../query.ts";
import type { FieldLookup } from "../query_string/leaves.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import type { Dialect } from "./_dialect.ts";
import type { Json } from "./_reader.ts";

/** A nested query that asks for `inner_hits`, with the ones inside it that do. */
export interface InnerHits {
  query: NestedQuery;
  options: Json;
  inside: InnerHits[];
}

/** A join that asks for `inner_hits`. */
export interface JoinedHits {
  name: string;
  options: Json;
  /** Returns the query for the children or the parent of a document. */
  relativesOf(id: string, document: unknown): Query;
}

export interface QueryContext {
  readonly index: string;
  readonly aliases: readonly string[];
  readonly mapping: FieldLookup;
  /** The setting `index.query.default_field`. */
  readonly defaultFields: string[] | undefined;
  readonly nowMs: number;
  /** Whether other servers hold a part of the index. */
  readonly isSpread?: boolean;
  readonly dialect?: Dialect;
  /** The filter of the alias that is searched. */
  readonly scope?: Query;
  /** The number of hits that the search asks for. */
  readonly size?: number;
  /** Whether the query will run on the nested objects of hits that are already chosen. */
  readonly isForInnerHits?: boolean;
  /** Receives the queries that have a `_name`. */
  readonly named: Map<string, Query>;
  /** Receives the nested queries and joins that ask for `inner_hits`. */
  readonly innerHits: (InnerHits | JoinedHits)[];
  /** Returns a query that is filled in before the search, by work that has to wait for something. */
  defer(make: (snapshot: SearchSnapshot) => Promise<Query>): Query;
}
