/** Joins the changes that concurrent requests have made to one session. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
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
  /** Whether a write that failed may have stored some of these changes already. */
  readonly isRepeated?: boolean;
}

/** The items that a request has added to a list, or removed from it. */
interface ListEdit {
  /** The new items, by the index of the old item that follows them. */
  readonly added: Map<number, unknown[]>;
  /** The indexes of the old items that are gone. */
  readonly removed: Set<number>;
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

      const isDerived = part === "values" && after.derived?.has(name);
      merged[part][name] = isDerived
        ? mergeValue(old.get(name), value, merged[part][name], after.isRepeated === true)
        : value;
    }
  }
  return merged;
}

/** Returns what to keep of a value that this request has read as `old`, and changed to `ours`. */
function mergeValue(old: unknown, ours: unknown, theirs: unknown, isRepeated: boolean): unknown {
  if (isSame(theirs, old)) return ours;
  // To bring back a deleted value could undo a logout.
  if (theirs === undefined) return undefined;

  const joined = join(old === undefined ? {} : old, ours, theirs, isRepeated, 0);
  return joined === CONFLICT ? ours : joined;
}

/**
 * Returns a value with both changes of `old` if they only add or remove members and items, or else
 * `CONFLICT`. Members may belong together: one request's `id` with another's `role` is a privilege
 * that nobody gave.
 */
function join(
  old: unknown,
  ours: unknown,
  theirs: unknown,
  isRepeated: boolean,
  depth: number,
): unknown {
  if (old === undefined) {
    if (ours === undefined) return theirs;
    return theirs === undefined || isSame(ours, theirs) ? ours : CONFLICT;
  }
  if (ours === undefined || theirs === undefined) {
    const other = ours === undefined ? theirs : ours;
    const isChanged = other !== undefined && join(old, other, old, isRepeated, depth) === CONFLICT;
    return isChanged ? CONFLICT : undefined;
  }
  if (isSame(ours, old) && isSame(theirs, old)) return old;
  if (Array.isArray(old)) return joinLists(old, ours, theirs, isRepeated);

  if (depth >= MAX_DEPTH || !isPlainObject(old)) return CONFLICT;
  if (!isPlainObject(ours) || !isPlainObject(theirs)) return CONFLICT;

  const joined: Record<string, unknown> = {};
  for (const name of new Set([...Object.keys(theirs), ...Object.keys(ours)])) {
    const [was, left, right] = [old, ours, theirs].map((object) => memberOf(object, name));
    const member = join(was, left, right, isRepeated, depth + 1);
    if (member === CONFLICT) return CONFLICT;
    setMember(joined, name, member);
  }
  return joined;
}

function joinLists(old: unknown[], ours: unknown, theirs: unknown, isRepeated: boolean): unknown {
  const ourEdit = editOf(old, ours);
  const theirEdit = editOf(old, theirs);
  if (ourEdit === undefined || theirEdit === undefined) return CONFLICT;

  // An item that is new in the store may be this request's own, from the write that failed.
  const stored = isRepeated ? [...theirEdit.added.values()].flat() : [];
  const joined: unknown[] = [];
  for (let index = 0; index <= old.length; index++) {
    for (const item of theirEdit.added.get(index) ?? []) joined.push(item);
    for (const item of ourEdit.added.get(index) ?? []) {
      const match = stored.findIndex((other) => isSame(other, item));
      if (match < 0) joined.push(item);
      else stored.splice(match, 1);
    }
    const isRemoved = ourEdit.removed.has(index) || theirEdit.removed.has(index);
    if (index < old.length && !isRemoved) joined.push(old[index]);
  }
  return joined;
}

/**
 * Returns `undefined` unless a list has only gained items or only lost some. Items have no names,
 * so a changed item looks like one that is removed and one that is added.
 */
function editOf(old: unknown[], list: unknown): ListEdit | undefined {
  if (!Array.isArray(list)) return undefined;

  const hasGrown = list.length > old.length;
  const [shorter, longer] = hasGrown ? [old, list] : [list, old];
  const wanted = shorter.map((item) => JSON.stringify(item));
  const edit: ListEdit = { added: new Map(), removed: new Set() };
  let matched = 0;
  for (const [index, item] of longer.entries()) {
    if (JSON.stringify(item) === wanted[matched]) matched++;
    else if (hasGrown) getOrInsert(edit.added, matched, () => []).push(item);
    else edit.removed.add(index);
  }
  return matched === shorter.length ? edit : undefined;
}
