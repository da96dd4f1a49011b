/** The interface that the kinds of facets use while they are compiled and run. */
import type { Bucket, Facet, FacetResult, Facets } from "../facet.ts";
import type { Query } from "../query.ts";
import type { QueryContext } from "../query/context.ts";
import type { FieldValue } from "../schema.ts";
import type { Documents } from "./values.ts";

export type Runner = (documents: Documents) => FacetResult;
export type Runners = (documents: Documents) => Record<string, FacetResult>;

export interface FacetScope {
  readonly context: QueryContext;
  /** Compiles the facets inside a bucket; undefined if there are none. */
  inner(facets: Facets | undefined): Runners | undefined;
  /** Refuses a field that belongs to another level of nesting. */
  requireInScope(field: string): void;
  /** Counts buckets against the limit, before they are made. */
  countBuckets(count: number): void;
  /** All documents, or all objects of the current nested field. */
  everything(): Documents;
  /** Compiles the function that keeps the documents that match a query. */
  filter(query: Query): (documents: Documents) => Documents;
  /** Asks the search to fill in the `scores` of its context. */
  keepScores(): void;
}

/** On a facet: the function that compiles it. As a symbol, it cannot come from a user's JSON. */
export const COMPILER: unique symbol = Symbol("compiler");

export type CustomFacet = Facet & { [COMPILER]?: (scope: FacetScope) => Runner };

/** Makes a facet of a kind that only the server has. */
export function customFacet(compiler: (scope: FacetScope) => Runner): CustomFacet {
  return { type: "global", [COMPILER]: compiler };
}

export function bucket(key: FieldValue, count: number, facets: Bucket["facets"]): Bucket {
  return facets === undefined ? { key, count } : { key, count, facets };
}
