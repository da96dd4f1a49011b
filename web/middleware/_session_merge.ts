/** Merges the changes that concurrent requests have made to one session, by top-level name. */

/** A session's values and its unread flash messages. */
export interface Content {
  values: Record<string, unknown>;
  flashes: Record<string, unknown>;
}

/**
 * Applies the differences between `before` and `after` to `current`. Within one name `after` wins,
 * unless another request has deleted that value.
 */
export function merge(before: Content, after: Content, current: Content): Content {
  const merged: Content = { values: Object.create(null), flashes: Object.create(null) };
  for (const part of ["values", "flashes"] as const) {
    const old = new Map(Object.entries(before[part] ?? {}));
    const changed = new Map(Object.entries(after[part]));
    Object.assign(merged[part], current[part]);

    for (const name of new Set([...old.keys(), ...changed.keys()])) {
      const value = changed.get(name);
      if (JSON.stringify(value) === JSON.stringify(old.get(name))) continue;

      // To bring back a deleted value could undo a logout.
      const isDeleted = part === "values" && old.has(name) && !(name in merged.values);
      if (!isDeleted) merged[part][name] = value;
    }
  }
  return merged;
}

/** Returns the names of the values that a save stores. */
export function listNames({ values }: Content): string[] {
  return Object.keys(values).filter((name) => values[name] !== undefined);
}

/**
 * Returns the content for a rotation that another has overtaken, as in a double click on a login.
 * It gets no value of the other request, and none that is missing from that one's `keptNames`.
 */
export function mergeAfterRotation(before: Content, after: Content, keptNames: string[]): Content {
  const kept = Object.entries(before.values).filter(([name]) => keptNames.includes(name));
  return merge(before, after, { values: Object.fromEntries(kept), flashes: before.flashes });
}
