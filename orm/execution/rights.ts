/**
 * Keeps a select from running with other rights, or on another database, than those of its handle.
 * A select that becomes a part of a statement leaves a mark in its SQL, which no expression drops.
 */
import type { Actor } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { DialectText, SqlChunk } from "../sql.ts";

/** The database of a session, and the role and settings with which it runs. */
export interface Rights {
  /** An object that all sessions of one database share. */
  readonly database: object;
  readonly actor: Actor | undefined;
}

interface Mark extends DialectText {
  readonly rights?: Rights;
}

/** By executor. That of a view or a policy has none, and its selects fit into any statement. */
export const RIGHTS: WeakMap<object, Rights> = /* @__PURE__ */ new WeakMap();

/** Returns a keyword of a select as a chunk that remembers the select's handle. */
export function marked(keyword: string, executor: object): SqlChunk {
  const rights = RIGHTS.get(executor);
  if (rights === undefined) return keyword;

  const mark: Mark = { type: "dialect", render: () => keyword, rights };
  return mark;
}

function isSameActor(first: Actor | undefined, second: Actor | undefined): boolean {
  if (first === second) return true;
  if (first === undefined || second === undefined) return false;
  return first.role === second.role && first.settings.size === second.settings.size &&
    [...first.settings].every(([name, value]) => second.settings.get(name) === value);
}

/** Refuses SQL that contains a select of a handle with other rights, or of another database. */
export function refuseOtherHandles(executor: object, chunks: readonly SqlChunk[]): void {
  for (let at = 0; at < chunks.length; at++) {
    const chunk = chunks[at]!;
    if (typeof chunk === "string" || chunk.type !== "dialect") continue;
    const inner = (chunk as Mark).rights;
    const outer = inner && RIGHTS.get(executor);
    if (inner === undefined || outer === undefined) continue;

    const isSameDatabase = inner.database === outer.database;
    if (isSameDatabase && isSameActor(inner.actor, outer.actor)) continue;
    const origin = isSameDatabase ? "a handle with another role or settings" : "another database";
    throw new DatabaseError(
      "bad_query",
      `Cannot use a select of ${origin} inside this statement: ` +
        "build both on one handle, or call find() and pass the rows",
    );
  }
}
