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

/** A place in a container, which may be vacant. */
interface Hole {
  member: Jsonb | undefined;
  /** Returns a copy of the container with these members in the place. */
  fill(members: Jsonb[]): Jsonb;
}

/** The members that each action leaves at the end of the path, given the one or none that is there. */
const OUTCOMES: Record<Edit["action"], (old: Jsonb[], value: Jsonb) => Jsonb[]> = {
  after: (old, value) => [...old, value],
  assign: (_, value) => [value],
  before: (old, value) => [value, ...old],
  delete: () => [],
  replace: (old, value) => old.map(() => value),
  set: (_, value) => [value],
};

function objectHole(object: Map<string, Jsonb>, key: string): Hole {
  return {
    member: object.get(key),
    fill([member, rival]) {
      if (rival !== undefined) {
        throw invalidParameter("cannot replace existing key", {
          hint: "jsonb_set() changes the value of a key that exists.",
        });
      }
      if (member === undefined) return new Map([...object].filter(([other]) => other !== key));
      return object.has(key)
        ? new Map(object).set(key, member)
        : jsonbObject([...object, [key, member]]);
    },
  };
}

/** A place outside the array is at its nearer end, unless `isPadded` lets nulls lead up to it. */
function arrayHole(array: Jsonb[], index: number, isPadded: boolean): Hole {
  const at = index < 0 ? array.length + index : index;
  const gap = isPadded && at > array.length ? checkShape([at]) - array.length : 0;
  return {
    member: array[at],
    fill: (members) =>
      array.slice(0, Math.max(at, 0)).concat(
        new Array<Jsonb>(gap).fill(JSON_NULL),
        members,
        array.slice(Math.max(at + 1, 0)),
      ),
  };
}

/** The holes along a path, as far as it leads. An assignment makes the containers that are missing. */
function holesAlong(target: Jsonb, { path, action }: Edit): Hole[] {
  const isAssignment = action === "assign";
  const holes: Hole[] = [];
  const fault = (code: string, problem: string) =>
    new SqlError(code, `path element at position ${holes.length + 1} is ${problem}`);

  for (const step of path) {
    const found = holes.length === 0 ? target : holes.at(-1)!.member;
    if (found === undefined && !isAssignment) break;
    if (step === null) throw fault("22004", "null");

    const index = indexOfStep(step);
    const container = found ?? (index === undefined ? new Map<string, Jsonb>() : []);
    if (container instanceof Map) holes.push(objectHole(container, step));
    else if (!Array.isArray(container)) break;
    else if (index === undefined) throw fault("22P02", `not an integer: "${step}"`);
    else if (isAssignment && found && index < -container.length) {
      throw fault("22023", `out of range: ${index}`);
    } else holes.push(arrayHole(container, index, isAssignment));
    if (holes.length > MAX_JSON_DEPTH + 1) throw tooDeep();
  }
  return holes;
}

/** Opens the value along the path like a zipper, and closes it around the outcome. */
function edited(target: Jsonb, edit: Edit): Jsonb {
  const holes = holesAlong(target, edit);
  const last = holes[edit.path.length - 1];
  if (last) {
    const outcome = OUTCOMES[edit.action](
      last.member === undefined ? [] : [last.member],
      edit.value,
    );
    return holes.reduceRight((members, hole) => [hole.fill(members)], outcome)[0]!;
  }

  if (edit.action !== "assign") return target;
  throw invalidParameter("cannot replace existing key", {
    detail: "The path leads through a scalar, which has no keys.",
  });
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
  const edit = { path: flatTexts(steps), action, value };
  if (isContainer(target)) {
    // With nothing to find and nothing to add, any path will do.
    const hasWork = !target.keys().next().done || OUTCOMES[action]([], value).length > 0;
    return hasWork ? edited(target, edit) : target;
  }
  throw invalidParameter(`cannot ${action === "delete" ? action : "set"} path in scalar`);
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
  });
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
