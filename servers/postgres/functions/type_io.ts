// The functions that read and write the built-in types, as in `uuid_in(md5('a')::cstring)`.
import * as t from "../types/mod.ts";
import { Library, STABLE } from "./library.ts";
import { Registry } from "./registry.ts";

/** The oldest types, whose functions have no underscore in their names. */
const JOINED =
  /^(?:bool|bytea|(?:bp|var)?char|name|int\d|float\d|reg\w+|text|[otxc]id8?|\w+vector|tsquery)$/;
const STEMS: Record<string, string> = { polygon: "poly_", money: "cash_" };
/** The types whose text depends on settings or on the catalog. */
const SESSION_DEPENDENT = /^(?:reg\w+|time\w*|date|interval|money|xml)$/;

function defineFor(library: Library, type: t.Type): void {
  const { name, modifier } = type;
  const stem = STEMS[name] ?? (JOINED.test(name) ? name : `${name}_`);
  const traits = SESSION_DEPENDENT.test(name) ? STABLE : undefined;
  library.generic(
    `${stem}in(${modifier ? "cstring, oid, int4" : "cstring"}) -> ${name}`,
    ({ context }) => (text, _element, typmod = -1) => {
      const value = type.parse(text, context, typmod);
      return modifier && typmod >= 0 ? modifier.apply(value, typmod, false) : value;
    },
    traits,
  );
  library.generic(
    `${stem}out(${name}) -> cstring`,
    ({ context }) => (value) => type.format(value, context),
    traits,
  );
}

let registry: Registry | undefined;

/** They are rarely called, and so are defined only when a name is found nowhere else. */
export function typeIoFunctions(): Registry {
  if (registry !== undefined) return registry;
  const library = new Library(new Registry());
  for (const type of t.BUILTIN_TYPES) {
    if (
      type.extension || t.inCategory(type, "pseudo", "unknown", "range") ||
      type.name === "refcursor"
    ) continue;
    defineFor(library, type);
  }
  for (const kind of ["array", "enum", "range", "multirange", "record"]) {
    library.generic(
      `${kind}_out(${kind === "record" ? kind : `any${kind}`}) -> cstring`,
      ({ args, context }) => (value) => args[0]!.format(value, context),
      STABLE,
    );
  }
  return registry = library.registry;
}
