/**
 * Merges a form's fields into a stored JSON value. In a patch, an object changes its keys in turn,
 * `undefined` removes its key, and a list of rows changes the stored rows that they have shown.
 */
import { isPlainObject, setMember } from "../../_internal/records.ts";

/** The member in which the reader of forms lists the rows that a list was sent as. */
export const SENT_ROWS = "~rows";

/** The member in which it lists the keys whose select had no value, and is still at its first option. */
export const PRESETS = "~presets";

export interface SentRow {
  /** The number in the names of its fields. */
  readonly index: number;
  /** The fields of a blank row, which is not an item of the list. */
  readonly blank?: unknown;
}

type IndexedRow = SentRow & { readonly patch: unknown };

const INSTANT = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)$/;

export function findSentRows(patch: unknown): readonly SentRow[] | undefined {
  return (patch as { [SENT_ROWS]?: SentRow[] } | null)?.[SENT_ROWS];
}

/** Returns a member of an object or a list, and never an inherited one. */
export function readPart(value: unknown, key: string | number): unknown {
  const hasKey = typeof value === "object" && value !== null && Object.hasOwn(value, key);
  return hasKey ? (value as Record<string, unknown>)[key] : undefined;
}

function toText(value: unknown): string {
  const text = value instanceof Date ? value.toJSON() : String(value ?? "");
  return INSTANT.test(text) ? new Date(text).toJSON() : text;
}

/** Whether a form shows a stored value as what it has sent. */
function showsAs(stored: unknown, sent: unknown): boolean {
  const isUnchecked = sent === false || (Array.isArray(sent) && sent.length === 0);
  if (isUnchecked) return !stored || stored === "false" || readPart(stored, "length") === 0;
  if (sent === true && stored === 1) return true;

  if (Array.isArray(sent) || Array.isArray(stored)) {
    const [storedItems, sentItems] = [[stored].flat(), [sent].flat()];
    return storedItems.length === sentItems.length &&
      sentItems.every((item, at) => !Array.isArray(item) && showsAs(storedItems[at], item));
  }
  return !isPlainObject(stored) && !isPlainObject(sent) && toText(stored) === toText(sent);
}

/** Gives a text the type of the value that it replaces, where the text spells one. */
function convertLike(example: unknown, sent: unknown): unknown {
  if (Array.isArray(example)) {
    const items = sent === false || sent === "" ? [] : [sent].flat();
    return items.map((item) => convertLike(example[0], item));
  }
  if (typeof sent !== "string" || !["number", "boolean"].includes(typeof example)) return sent;
  if (sent === "") return null;
  if (typeof example === "boolean") return sent === "true" || (sent === "false" ? false : sent);

  // Longer digits, and those of a code such as "007", would not come back.
  return sent.length <= 15 && /^-?(?:0|[1-9]\d*)(?:\.\d+)?$/.test(sent) ? Number(sent) : sent;
}

function mergeKeys(stored: unknown, patch: object, example: unknown): unknown {
  const merged: Record<string, unknown> = isPlainObject(stored) ? { ...stored } : {};
  let isChanged = false;
  const presets = readPart(patch, PRESETS) as readonly string[] | undefined;
  for (const [key, part] of Object.entries(patch)) {
    if (presets?.includes(key)) continue;

    const old = readPart(merged, key);
    const value = mergePatch(old, part, example && (old ?? readPart(example, key)));
    if (value === old) continue;

    isChanged = true;
    if (value === undefined) delete merged[key];
    else setMember(merged, key, value);
  }
  return isChanged ? merged : stored;
}

/** A row's number is its position in the stored list. */
function mergeRows(stored: unknown, rows: readonly IndexedRow[], example: unknown): unknown {
  const old = Array.isArray(stored) ? stored : [];
  const merged = rows.flatMap(({ index, blank, patch }) => {
    const base = old[index];
    if (base !== undefined && mergePatch(base, patch) === base) return [base];
    if (blank !== undefined) return [];

    const model = example && (base ?? readPart(example, 0));
    return [base === undefined ? createPart(patch, model) : mergePatch(base, patch, model)];
  });
  const isSame = merged.length === old.length && merged.every((row, at) => row === old[at]);
  return isSame ? stored : merged;
}

/** Returns a part that was not stored before. It has all of its fields, also the empty ones. */
function createPart(patch: unknown, example: unknown): unknown {
  if (findSentRows(patch)) {
    return (patch as unknown[]).map((row) => createPart(row, readPart(example, 0)));
  }
  if (!isPlainObject(patch)) return convertLike(example, patch);

  const members = Object.entries(patch).filter(([, part]) => part !== undefined);
  return Object.fromEntries(
    members.map(([key, part]) => [key, createPart(part, readPart(example, key))]),
  );
}

function listRows(stored: unknown, patch: unknown): IndexedRow[] | undefined {
  const sent = findSentRows(patch);
  if (sent !== undefined) {
    const items = [...patch as unknown[]];
    const rows = sent.map((row) => ({ ...row, patch: row.blank ?? items.shift() }));
    // The handler may have added rows, or taken some away.
    const added = items.map((patch) => ({ index: -1, patch }));
    return [...rows, ...added].filter(({ patch }) => patch !== undefined);
  }

  // Without a schema and a row 0, only the stored value says that numbers are those of rows.
  const entries = isPlainObject(patch) && Array.isArray(stored) ? Object.entries(patch) : [];
  if (entries.length === 0 || !entries.every(([key]) => /^\d+$/.test(key))) return undefined;
  return entries.map(([key, patch]) => ({ index: Number(key), patch }));
}

/**
 * Returns the value to store. Each part that the user left alone is the stored one itself. A new text
 * gets the type of its part of `example`, which is for a column without a schema.
 */
export function mergePatch(stored: unknown, patch: unknown, example?: unknown): unknown {
  const rows = listRows(stored, patch);
  if (rows !== undefined) {
    if (!isPlainObject(stored)) return mergeRows(stored, rows, example);
    return mergeKeys(
      stored,
      Object.fromEntries(rows.map((row) => [row.index, row.patch])),
      example,
    );
  }
  if (!isPlainObject(patch)) return showsAs(stored, patch) ? stored : convertLike(example, patch);

  const merged = mergeKeys(stored, patch, example);
  return merged === stored || isPlainObject(stored) ? merged : createPart(patch, example);
}
