/** Filling rows from JSON objects: `json_populate_record`, `json_to_recordset` and their kin. */
import { SqlError } from "../sql_error.ts";
import { checkDimensions, shaped } from "../types/array_literal.ts";
import { invalidParameter } from "../types/errors.ts";
import { baseOf } from "../types/identity.ts";
import { parseField } from "../types/row.ts";
import {
  type CallContext,
  type Field,
  type SqlArray,
  SqlRow,
  type Type,
  type Value,
} from "../types/type.ts";
import { entriesFor } from "./json_access.ts";
import { BINARY, FLAVORS, type JsonFlavor } from "./json_flavor.ts";
import { type Library, STABLE, STABLE_NULLABLE } from "./library.ts";

export class Populator {
  constructor(readonly flavor: JsonFlavor, readonly context: CallContext) {}

  /** Fields that the object lacks keep their values in `base`. */
  row(fields: readonly Field[], base: SqlRow | null, json: Value): SqlRow {
    const members = new Map(entriesFor("populate_composite", this.flavor, json));
    return new SqlRow(
      fields,
      fields.map((field, at) => {
        const old = base?.values[at] ?? null;
        const value = members.has(field.name)
          ? this.#value(field, old, members.get(field.name)!)
          : old;
        return this.checked(field.type, value);
      }),
    );
  }

  checked(type: Type, value: Value): Value {
    if (type.base) this.context.checkDomain?.(type, value);
    return value;
  }

  /** An array or a row as JSON_QUERY makes it, for which a string does not count as the text form. */
  structure({ type, typmod }: Field, json: Value): Value {
    const { element, fields } = baseOf(type);
    return fields
      ? this.row(fields, null, json)
      : this.#array({ name: "", type: element!, typmod }, json);
  }

  #value(field: Field, old: Value, json: Value): Value {
    const { flavor, context } = this;
    const kind = flavor.kind(json);
    if (kind === "null") return null;
    const { oid, element, fields = old instanceof SqlRow ? old.fields : undefined } = baseOf(
      field.type,
    );
    if (FLAVORS.some(({ type }) => type.oid === oid)) {
      return parseField(field, flavor.toSource(json), context);
    }
    if (kind !== "string" && element) return this.#array({ ...field, type: element }, json);
    if (kind !== "string" && fields) return this.row(fields, old as SqlRow | null, json);
    return parseField(field, flavor.text(json)!, context);
  }

  /** The first element decides how many dimensions the array has. */
  #array(element: Field, json: Value): SqlArray {
    const { kind, items } = this.flavor;
    const lengths: number[] = [];
    for (
      let first: Value | undefined = json;
      first !== undefined && kind(first) === "array";
      first = items(first)[0]
    ) {
      checkDimensions(lengths.push(items(first).length));
    }
    const flatten = (value: Value, path: number[]): Value[] => {
      if (path.length > 0 && path.length === lengths.length) {
        return [this.checked(element.type, this.#value(element, null, value))];
      }
      if (kind(value) !== "array") {
        const place = path.length === 0 ? "value" : `array element [${path.join("][")}]`;
        throw new SqlError("22P02", "expected JSON array", {
          hint: element.name ? `It is the ${place} under "${element.name}".` : undefined,
        });
      }
      const members = items(value);
      if (members.length === lengths[path.length]) {
        return members.flatMap((item, at) => flatten(item, [...path, at]));
      }
      throw new SqlError("22P02", "malformed JSON array", {
        detail: "All inner arrays at one depth need the same length.",
      });
    };
    return shaped(flatten(json, []), lengths);
  }
}

function fieldsOf(name: string, result: Type, base: SqlRow | null): readonly Field[] {
  const fields = base?.fields ?? baseOf(result).fields;
  if (fields !== undefined) return fields;
  if (result.name !== "record") {
    throw new SqlError("42804", `first argument of ${name} must be a row type`);
  }
  throw new SqlError("0A000", `could not determine row type for result of ${name}`, {
    hint: "Pass a row of the type that you want, or list the columns after AS in FROM.",
  });
}

function objectsOf(name: string, flavor: JsonFlavor, json: Value): readonly Value[] {
  const kind = flavor.kind(json);
  if (kind !== "array") {
    throw invalidParameter(
      `cannot call ${name} on ${
        flavor === BINARY ? "a non-array" : kind === "object" ? "an object" : "a scalar"
      }`,
    );
  }
  const items = flavor.items(json);
  if (items.every((item) => flavor.kind(item) === "object")) return items;
  throw invalidParameter(`argument of ${name} must be an array of objects`);
}

function isValid(convert: () => unknown): boolean {
  try {
    convert();
    return true;
  } catch (error) {
    if (error instanceof SqlError && /^2[23]/.test(error.code)) return false;
    throw error;
  }
}

export function defineJsonRecords(library: Library): void {
  for (const flavor of FLAVORS) {
    const type = flavor.type.name;
    const rows = (
      name: string,
      result: Type,
      context: CallContext,
      base: SqlRow | null,
      json: Value,
    ) => {
      const fields = fieldsOf(name, result, base);
      const populator = new Populator(flavor, context);
      const objects = json === null
        ? []
        : name.endsWith("set")
        ? objectsOf(name, flavor, json)
        : [json];
      return objects.map((object) =>
        populator.checked(result, populator.row(fields, base, object))
      );
    };
    const [populate, convert] = [`${type}_populate_record`, `${type}_to_record`];
    // The functions of `json` have a third parameter, which has long been without effect.
    const parameters = `anyelement, ${type}${flavor === BINARY ? "" : " [, bool]"}`;
    if (flavor === BINARY) {
      library.since(17).generic(
        `${populate}_valid(anyelement, jsonb) -> bool`,
        ({ args, context }) => (base, json) =>
          isValid(() => rows(populate, args[0]!, context, base, json)),
        STABLE_NULLABLE,
      );
    }
    library.generic(
      `${populate}(${parameters}) -> anyelement`,
      ({ result, context }) => (base, json) =>
        rows(populate, result, context, base, json)[0] ?? base,
      STABLE_NULLABLE,
    );
    library.set(
      `${populate}set(${parameters}) -> anyelement`,
      ({ result, context }) => (base, json) => rows(`${populate}set`, result, context, base, json),
      STABLE_NULLABLE,
    );
    library.generic(
      `${convert}(${type}) -> record`,
      ({ result, context }) => (json) => rows(convert, result, context, null, json)[0]!,
      STABLE,
    );
    library.set(
      `${convert}set(${type}) -> record`,
      ({ result, context }) => (json) => rows(`${convert}set`, result, context, null, json),
      STABLE,
    );
  }
}
