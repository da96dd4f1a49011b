/** Writes and their results. */
import type { SearchDocument } from "./schema.ts";

/** Conditions of a write. One that does not hold is a `conflict`. */
export interface WriteConditions {
  /** Write only if the id is not in use. */
  ifAbsent?: boolean;
  /** Write only if the document still has this `sequence`. */
  ifSequence?: number;
  /** The version to give the document, which must be above its current one. */
  version?: number;
}

/** One write of {@linkcode SearchIndex.bulk}. */
export type WriteOperation<Document = SearchDocument> =
  & WriteConditions
  & (
    /** Stores an object, or JSON text exactly as it is. Without an id, one is generated. */
    | { type: "put"; id?: string; document: Document | string }
    | { type: "delete"; id: string }
    /**
     * Stores what `change` returns for the current document, which it also gets as JSON text. Null
     * deletes it, and undefined leaves it. Numbers that do not change stay as they were written.
     */
    | {
      type: "update";
      id: string;
      change(current: Document | undefined, text?: string): Document | string | null | undefined;
    }
  );

/** The outcome of a write. */
export interface WriteResult {
  /** The document's id. */
  id: string;
  /** The effect. */
  result: "created" | "updated" | "deleted" | "not_found" | "unchanged";
  /** The number of writes to this id. */
  version: number;
  /** The number of this write among all writes to the index. */
  sequence: number;
}
