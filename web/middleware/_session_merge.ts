/** Joins the changes that concurrent requests have made to one session. */
import { isPlainObject, setMember } from "../../_internal/records.ts";

/** A session's values and its unread flash messages. */
export interface Content {
  values: Record<string, unknown>;
  flashes: Record<string, unknown>;
}

/** The content that a request saves. */
export interface Draft extends Content {
  /** The values that it has made from their old ones. It has replaced any other as a whole. */
  readonly derived?: ReadonlySet<string>;
}

/** The result for two changes that cannot both hold. */
const CONFLICT = Symbol("conflict");

/** Deeper changes count as a conflict. */
const MAX_DEPTH = 100;

function isSame(left: unknown, right: unknown): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}

function memberOf(object: object, name: string): unknown {
  return Object.hasOwn(object, name) ? Reflect.get(object, name) : undefined;
}

/** Applies the differences between `before` and `after` to `current`. In a conflict, `after` wins. */
export function merge(before: Content, after: Draft, current: Content): Content {
  const merged: Content = { values: Object.create(null), flashes: Object.create(null) };
  for (const part of ["values", "flashes"] as const) {
    const old = new Map(Object.entries(before[part] ?? {}));
    Object.assign(merged[part], current[part]);

    for (const name of new Set([...old.keys(), ...Object.keys(after[part])])) {
      const value = memberOf(after[part], name);
      if (isSame(value, old.get(name))) continue;

      // Half of each change could be a state that neither request meant, such as a wrong total.
      const isDerived = part === "values" && after.derived?.has(name);
      const joined = isDerived ? join(old.get(name), value, merged[part][name], 0) : CONFLICT;
      merged[part][name] = joined === CONFLICT ? value : joined;
    }
  }
  return merged;
}

/** Returns a value with both changes of `old`, or `CONFLICT`. */
function join(old: unknown, ours: unknown, theirs: unknown, depth: number): unknown {
  if (isSame(theirs, old) || isSame(theirs, ours)) return ours;
  if (isSame(ours, old)) return theirs;
  if (Array.isArray(old)) return joinLists(old, ours, theirs);

  const base = old ?? {};
  if (depth >= MAX_DEPTH || !isPlainObject(base)) return CONFLICT;
  if (!isPlainObject(ours) || !isPlainObject(theirs)) return CONFLICT;

  const joined: Record<string, unknown> = {};
  for (const name of new Set([...Object.keys(theirs), ...Object.keys(ours)])) {
    const [was, left, right] = [base, ours, theirs].map((object) => memberOf(object, name));
    const member = join(was, left, right, depth + 1);
    if (member === CONFLICT) return CONFLICT;
    setMember(joined, name, member);
  }
  return joined;
}

/** Items have no names, so only those that were added at the end can be told apart. */
function joinLists(old: unknown[], ours: unknown, theirs: unknown): unknown {
  const extendsOld = (list: unknown): list is unknown[] =>
    Array.isArray(list) && isSame(list.slice(0, old.length), old);
  return extendsOld(ours) && extendsOld(theirs) ? [...theirs, ...ours.slice(old.length)] : CONFLICT;
}
