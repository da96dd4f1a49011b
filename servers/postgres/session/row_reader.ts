// Reads the rows of a table from their form in the formats 1 to 6, a JSON array of strings and nulls.
import { detach } from "../../../_internal/detach.ts";
import type { Table } from "../catalog/objects.ts";
import type { StateContext } from "../state/context.ts";
import { inCategory } from "../types/categories.ts";
import type { CallContext, Type, Value } from "../types/mod.ts";

const MAX_SHARED_VALUES = 1000;
const MAX_SHARED_LENGTH = 64;
const QUOTE = 0x22, CLOSING_BRACKET = 0x5d;

/** `JSON.parse()` enters each short string in V8's table of names, which takes longer than all else. */
function splitRow(json: string): (string | null)[] {
  if (json.includes("\\")) return JSON.parse(json);
  const texts = [];
  for (let at = 1; at < json.length && json.charCodeAt(at) !== CLOSING_BRACKET;) {
    const end = json.charCodeAt(at) === QUOTE ? json.indexOf('"', at + 1) : -1;
    texts.push(end < 0 ? null : json.slice(at + 1, end));
    at = end < 0 ? at + "null,".length : end + 2;
  }
  return texts;
}

/** While a column has few different values, each is parsed once, and the rows share it. */
function columnReader(type: Type, context: CallContext): (text: string) => Value {
  const known = new Map<string, Value>();
  // Numbers, times and booleans keep none of their text.
  const keepsText = !inCategory(type, "numeric", "datetime", "timespan", "boolean");
  const parse = (text: string) => type.parse(keepsText ? detach(text) : text, context);
  return (text) => {
    if (known.size === MAX_SHARED_VALUES || text.length > MAX_SHARED_LENGTH) return parse(text);
    let value = known.get(text);
    if (value === undefined) known.set(detach(text), value = parse(text));
    return value;
  };
}

export function columnTypes({ catalog }: StateContext, table: Table): Type[] {
  return table.columns.map(({ type }) => catalog.type(type));
}

export function rowReader(types: Type[], context: CallContext): (json: string) => Value[] {
  const readers = types.map((type) => columnReader(type, context));
  return (json) => splitRow(json).map((text, i) => text === null ? null : readers[i]!(text));
}
