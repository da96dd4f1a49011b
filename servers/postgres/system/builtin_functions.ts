// The storage of types, and the functions that read and write them.
import { systemTypes } from "../catalog/builtin_types.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { oidOfName } from "../catalog/derived_oids.ts";
import { recordedTypes } from "../catalog/recorded.ts";
import type { Signature } from "../functions/mod.ts";
import { baseOf } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import type { SystemRow } from "./system_table.ts";

const DEFAULT_COLLATION = 100;
const ENUM_FUNCTIONS = { input: 3506, output: 3507, receive: 3532, send: 3533 };
const DOMAIN_FUNCTIONS = { input: 2597, receive: 2598 };
/** Built-in types whose functions all types of their kind share. */
const MODELS = { array: 1007, composite: 71, range: 3904, multirange: 4451 };

/** The types of extensions whose functions are not named like `hstore_in`. */
const STEMS: Record<string, string> = { citext: "citext", earth: "cube_" };

function ownStem({ name }: t.Type): string {
  return STEMS[name] ?? `${name}_`;
}

/** The functions that read and write the types of extensions. Each has the OID of its name alone. */
export function ioFunctions(): (Signature & { oid: number })[] {
  const own = [...systemTypes().byName.values()].filter((type) => type.extension);
  const stems = new Map(own.map((type) => [ownStem(type), type] as const).reverse());
  return [...stems].flatMap(([stem, type]) => {
    const forms: [string, t.Type[], t.Type][] = [
      ["in", [t.cstring], type],
      ["out", [type], t.cstring],
      ["recv", [t.bytea], type],
      ["send", [type], t.bytea],
    ];
    return forms.slice(0, type.send ? undefined : 2).map(([suffix, args, result]) => {
      const name = stem + suffix;
      return { oid: oidOfName(name), name, args, result, extension: type.extension! };
    });
  });
}

function functionsOf(backend: CatalogContext, type: t.Type): SystemRow {
  const types = recordedTypes(backend.version);
  if (type.base) return { ...functionsOf(backend, type.base), ...DOMAIN_FUNCTIONS, subscript: 0 };
  if (type.labels) return ENUM_FUNCTIONS;
  const range = type.category === "R" && type.rangeTypes?.().range;
  const kind = range ? range.oid === type.oid ? "range" : "multirange" : type.fields && "composite";
  const model = types.get(type.oid) ??
    types.get(type.element ? MODELS.array : kind ? MODELS[kind] : 0);
  if (model) {
    const { input, output, receive, send, subscript, analyze } = model;
    return { input, output, receive, send, subscript, analyze };
  }
  const [input, output, receive, send] = ["in", "out", "recv", "send"].map((suffix) =>
    oidOfName(ownStem(type) + suffix)
  );
  return { input, output, receive, send };
}

/** The columns of `pg_type` by which drivers choose their codecs. A binary form that the engine lacks has no function. */
export function ioColumns(backend: CatalogContext, type: t.Type): SystemRow {
  return {
    ...functionsOf(backend, type),
    ...!type.receive && { receive: 0 },
    ...!type.send && { send: 0 },
  };
}

/** The columns that `pg_type` and `pg_attribute` share. */
export function physical(backend: CatalogContext, written: t.Type): SystemRow {
  const type = baseOf(written);
  const known = recordedTypes(backend.version).get(type.oid);
  if (known) {
    const { len, byval, align, storage, collation } = known;
    return { len, byval, align, storage, collation };
  }
  const part = type.element ?? type.subtype;
  const ofPart = part && physical(backend, part);
  return {
    len: type.length,
    byval: type.length > 0 && type.length <= 8,
    align: type.length === 8 || type.fields || ofPart?.align === "d" ? "d" : "i",
    storage: type.length < 0 ? "x" : "p",
    collation: type.element ? ofPart!.collation : type.category === "S" ? DEFAULT_COLLATION : 0,
  };
}
