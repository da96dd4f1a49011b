/** Changing a `jsonb` value at a path: subscripts, `jsonb_set`, `jsonb_insert` and `#-`. */
import { SqlError } from "../sql_error.ts";
import { checkShape } from "../types/array_literal.ts";
import { invalidParameter, tooDeep } from "../types/errors.ts";
import { isContainer, JSON_NULL, type Jsonb, jsonbObject } from "../types/json.ts";
import { MAX_JSON_DEPTH } from "../types/json_parser.ts";
import type { SqlArray, Value } from "../types/type.ts";
import { subscriptError } from "./array_subscripts.ts";
import { BINARY, followPath, indexOfStep } from "./json_flavor.ts";
import { type Library, NULLABLE } from "./library.ts";

interface Edit {
  readonly path: readonly (string | null)[];
  /** `set` adds a missing last step, `assign` all missing steps, and `replace` none. */
  readonly action: "delete" | "replace" | "set" | "assign" | "before" | "after";
  readonly value: Jsonb;
}

function edited(target: Jsonb, edit: Edit, depth: number): Jsonb {
  const step = edit.path[depth];
  if (step === undefined) return edit.value;
  if (depth > MAX_JSON_DEPTH) throw tooDeep();
  if (step === null) throw new SqlError("22004", `path element at position ${depth + 1} is null`);
  if (target instanceof Map) return editedObject(target, step, edit, depth);
  if (Array.isArray(target)) return editedArray(target, step, edit, depth);
  if (edit.action !== "assign") return target;
  throw invalidParameter("cannot replace existing key", {
    detail: "The path leads through a scalar, which has no keys.",
  });
}

/** The member to add where the step at `depth` finds none, if any. */
function created(edit: Edit, depth: number): Jsonb | undefined {
  const next = edit.path[depth + 1];
  if (next === undefined) {
    return edit.action === "delete" || edit.action === "replace" ? undefined : edit.value;
  }
  if (edit.action !== "assign") return undefined;
  const index = indexOfStep(next!);
  if (index !== undefined && index < 0) return [created(edit, depth + 1)!];
  return edited(index === undefined ? new Map() : [], edit, depth + 1);
}

function editedObject(target: Map<string, Jsonb>, key: string, edit: Edit, depth: number): Jsonb {
  const old = target.get(key);
  if (old === undefined) {
    const added = created(edit, depth);
    return added === undefined ? target : jsonbObject([...target, [key, added]]);
  }
  const action = depth === edit.path.length - 1 ? edit.action : undefined;
  if (action === "delete") return new Map([...target].filter(([other]) => other !== key));
  if (action !== "before" && action !== "after") {
    return new Map(target).set(key, edited(old, edit, depth + 1));
  }
  throw invalidParameter("cannot replace existing key", {
    hint: "Replace that scalar with jsonb_set() first.",
  });
}

function editedArray(target: Jsonb[], step: string, edit: Edit, depth: number): Jsonb {
  const index = indexOfStep(step);
  const place = `path element at position ${depth + 1}`;
  if (index === undefined) throw new SqlError("22P02", `${place} is not an integer: "${step}"`);
  const at = index < 0 ? target.length + index : index;
  if (at < 0 && edit.action === "assign") {
    throw invalidParameter(`${place} is out of range: ${index}`);
  }
  if (at < 0 || at >= target.length) {
    const added = created(edit, depth);
    if (added === undefined) return target;
    const gap = new Array<Jsonb>(edit.action === "assign" ? checkShape([at]) - target.length : 0)
      .fill(JSON_NULL);
    return at < 0 ? [added, ...target] : [...target, ...gap, added];
  }
  const action = depth === edit.path.length - 1 ? edit.action : undefined;
  if (action === "delete") return target.toSpliced(at, 1);
  if (action === "before" || action === "after") {
    return target.toSpliced(action === "after" ? at + 1 : at, 0, edit.value);
  }
  return target.with(at, edited(target[at]!, edit, depth + 1));
}

/** The strings of an array that must not have several dimensions. */
export function flatTexts({ values, lengths }: SqlArray): (string | null)[] {
  if (lengths.length > 1) throw subscriptError("wrong number of array subscripts");
  return values as (string | null)[];
}

function apply(
  target: Jsonb,
  steps: SqlArray,
  action: Edit["action"],
  value: Jsonb = JSON_NULL,
): Jsonb {
  const path = flatTexts(steps);
  if (!isContainer(target)) {
    throw invalidParameter(`cannot ${action === "delete" ? action : "set"} path in scalar`);
  }
  const futile = (action === "delete" || action === "replace") && target.keys().next().done;
  return path.length === 0 || futile ? target : edited(target, { path, action, value }, 0);
}

function set(target: Jsonb, path: SqlArray, value: Jsonb, create: boolean): Jsonb {
  return apply(target, path, create ? "set" : "replace", value);
}

function setLax(
  target: Jsonb | null,
  path: SqlArray | null,
  value: Jsonb | null,
  create: boolean | null,
  treatment: string | null,
): Value {
  if (target === null || path === null || create === null) return null;
  if (treatment !== null && value !== null || treatment === "use_json_null") {
    return set(target, path, value ?? JSON_NULL, create);
  }
  if (treatment === "delete_key") return apply(target, path, "delete");
  if (treatment === "return_target") return target;
  if (treatment !== "raise_exception") {
    throw invalidParameter(
      'null_value_treatment must be "delete_key", "return_target", "use_json_null", or "raise_exception"',
    );
  }
  throw new SqlError("22004", "JSON value must not be null", {
    detail: 'The new value is NULL, and null_value_treatment says "raise_exception".',
    hint: "Pass a value, or choose another null_value_treatment.",
  });
}

/** `target[a][b]`. */
export function jsonbSubscript(target: Value, keys: readonly (string | number)[]): Value {
  return followPath(BINARY, target, keys);
}

/** The value after `target[a][b] := value`. */
export function jsonbAssign(
  target: Value,
  keys: readonly (string | number)[],
  value: Value,
): Value {
  const start = target as Jsonb | null ?? (typeof keys[0] === "number" ? [] : new Map());
  return edited(start, {
    path: keys.map(String),
    action: "assign",
    value: value as Jsonb | null ?? JSON_NULL,
  }, 0);
}

export function defineJsonbEdits(library: Library): void {
  const shared = "jsonb_in jsonb, path text[], replacement jsonb";
  library.scalar(
    "jsonb #- text[] as jsonb_delete_path -> jsonb",
    (target, path) => apply(target, path, "delete"),
  );
  library.scalar(`jsonb_set(${shared}, create_if_missing bool = true) -> jsonb`, set);
  library.scalar(
    `jsonb_set_lax(${shared}, create_if_missing bool = true, null_value_treatment text = use_json_null) -> jsonb`,
    setLax,
    NULLABLE,
  );
  library.scalar(
    `jsonb_insert(${shared}, insert_after bool = false) -> jsonb`,
    (target, path, value, after) => apply(target, path, after ? "after" : "before", value),
  );
}
