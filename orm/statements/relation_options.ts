/** The options of `Schema.find()`, as they are at run time. */
import { DatabaseError } from "../errors.ts";
import type { RelatedRows } from "./relation_link.ts";

/** How deep relations may nest in one call. */
const MAX_DEPTH = 16;

/** The select checks `where`, `limit` and `offset`, for which `null` must not count as absent. */
export const FIND_RULES = {
  where: "any",
  orderBy: "array",
  limit: "any",
  offset: "any",
  with: "object",
  columns: "strings",
  omit: "strings",
  count: "object",
  computed: "object",
  withDeleted: "boolean",
} as const;

/** The options of one level, whatever its table. */
export interface AnyOptions extends RelatedRows {
  with?: Readonly<Record<string, unknown>>;
  columns?: readonly string[];
  omit?: readonly string[];
  count?: Readonly<Record<string, unknown>>;
  computed?: Readonly<Record<string, unknown>>;
}

/** A relation that a call asks for. */
export interface RelationRead {
  /** The name of the parents' table. */
  readonly name: string;
  readonly relation: string;
  readonly parent: Pick<AnyOptions, "withDeleted">;
  readonly given: AnyOptions;
  /** The level of the parents, counted from 1. */
  readonly depth: number;
}

/** The relations that an option asks for. */
export function asked(option: Readonly<Record<string, unknown>> = {}): [string, unknown][] {
  return Object.entries(option).filter(([, wanted]) => wanted !== undefined && wanted !== false);
}

/** Refuses a relation whose parents are at too deep a level. */
export function checkDepth(depth: number): void {
  if (depth <= MAX_DEPTH) return;
  throw new DatabaseError("bad_query", `Relations may nest ${MAX_DEPTH} levels`);
}
