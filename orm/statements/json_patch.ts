/** Changes some keys of a stored JSON object, in the statement that updates its row. */
import { isPlainObject } from "../../_internal/records.ts";
import type { Column } from "../column.ts";
import { jsonGet, jsonMerge, jsonText } from "../expressions/json.ts";
import { join, type Sql, sql, value } from "../sql.ts";
import { spelled, typed } from "../values/kinds.ts";
import { TO_ASSIGNMENT } from "./assignments.ts";

/** The new values by their keys. An object changes keys in turn, and `undefined` removes its key. */
export type JsonPatch = Record<string, unknown>;

function isPatch(part: unknown): part is JsonPatch {
  return isPlainObject(part);
}

/** Whether the stored part shows in a form as `part` does. A missing one shows as empty. */
function isUnchanged(column: Column, path: string[], part: unknown): Sql {
  if (isPatch(part)) {
    const terms = Object.keys(part).map((key) => isUnchanged(column, [...path, key], part[key]));
    return sql`(${join([sql`1 = 1`, ...terms], " AND ")})`;
  }
  if (Array.isArray(part) && part.length > 0) return sql`1 = 0`;

  const text = typeof part === "object" && part !== null
    ? JSON.stringify(part)
    : String(part ?? "");
  const missing = part === false || Array.isArray(part) ? text : "";
  return sql`coalesce(${jsonText(column, ...path)}, ${typed(value(missing))}) = ${
    typed(value(text))
  }`;
}

function choose(condition: Sql, ifTrue: Sql, ifFalse: Sql): Sql {
  const spellings = {
    sqlite: ["CASE WHEN ", " THEN ", " ELSE ", " END"],
    postgres: ["CASE WHEN ", " THEN CAST(", " AS jsonb) ELSE CAST(", " AS jsonb) END"],
  };
  return spelled(spellings, [condition, typed(ifTrue), typed(ifFalse)], "json");
}

/** Merges in pairs, since a chain would nest deeper than SQLite parses. */
function mergeAll(parts: readonly Sql[]): Sql {
  if (parts.length === 1) return parts[0]!;
  const half = parts.length >> 1;
  return jsonMerge(mergeAll(parts.slice(0, half)), mergeAll(parts.slice(half)));
}

/** The stored object at a path without some keys. JSON's `null` counts as `{}`. */
function storedWithout(column: Column, path: string[], keys: string[]): Sql {
  const stored = typed(path.length === 0 ? column : jsonGet(column, ...path));
  const spellings = {
    sqlite: ["json_patch(coalesce(nullif(", ", 'null'), '{}'), ", ")"],
    postgres: [
      "(coalesce(nullif(CAST(",
      " AS jsonb), 'null'), '{}') - ARRAY(SELECT jsonb_object_keys(CAST(",
      " AS jsonb))))",
    ],
  };
  const removed = value(Object.fromEntries(keys.map((key) => [key, null])), "json");
  return spelled(spellings, [stored, typed(removed)], "json");
}

function applyPatch(column: Column, path: string[], patch: JsonPatch): Sql {
  const object = {
    sqlite: ["json_object(", ", json(", "))"],
    postgres: ["jsonb_build_object(CAST(", " AS text), ", ")"],
  };
  const removed = Object.keys(patch).filter((key) => patch[key] === undefined);
  const changes = Object.entries(patch).filter(([, part]) => part !== undefined).map(
    ([key, part]) => {
      const place = [...path, key];
      const change = isPatch(part)
        ? spelled(object, [typed(value(key)), applyPatch(column, place, part)], "json")
        : value({ [key]: part }, "json");
      // A form sends only text, which must not replace the number or boolean that it has shown.
      return choose(isUnchanged(column, place, part), value({}, "json"), change);
    },
  );
  return mergeAll([storedWithout(column, path, removed), ...changes]);
}

/** Marks an object so that an update changes only its keys. Anywhere else it is a plain value. */
export function markPatch(patch: JsonPatch): JsonPatch {
  const toAssignment = (column: Column) =>
    choose(isUnchanged(column, [], patch), column, applyPatch(column, [], patch));
  return Object.defineProperty(patch, TO_ASSIGNMENT, { value: toAssignment });
}
