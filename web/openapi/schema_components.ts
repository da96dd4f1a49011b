/** The named schemas of an OpenAPI document. */
import { isWriteOnly } from "../../_internal/declared_properties.ts";
import { jsonSchemaOf } from "../validation/json_schema_of.ts";
import { findFeatures } from "../validation/library_features.ts";
import type { Validator } from "../validation/types.ts";
import { anyOf, componentName, type Json } from "./json.ts";

const PREFIX = "#/components/schemas/";

/** The keywords whose value is a schema or a list of schemas. */
const APPLICATORS = new Set([
  ...["allOf", "anyOf", "oneOf", "not", "if", "then", "else", "contentSchema"],
  ...["items", "prefixItems", "additionalItems", "contains", "unevaluatedItems"],
  ...["additionalProperties", "propertyNames", "unevaluatedProperties"],
]);
/** The keywords whose value has a schema for each name. */
const MAPS = new Set(["properties", "patternProperties", "dependentSchemas", "dependencies"]);
const DEFINITIONS = ["$defs", "definitions"];
/** The keywords that mean nothing once each reference leads to a component. */
const DROPPED = new Set(["$schema", "$id", "$anchor", ...DEFINITIONS]);

function isObject(value: unknown): value is Json {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Copies a schema with each of its direct parts changed, and without its definitions. */
function mapParts(schema: Json, change: (part: Json) => unknown): Json {
  const changed = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(changed) : isObject(value) ? change(value) : value;
  const changedByName = (parts: Json): Json =>
    Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, changed(part)]));

  const kept = Object.entries(schema).filter(([keyword]) => !DROPPED.has(keyword));
  return Object.fromEntries(kept.map(([keyword, value]) => {
    if (APPLICATORS.has(keyword)) return [keyword, changed(value)];
    return [keyword, MAPS.has(keyword) ? changedByName(value) : value];
  }));
}

/** One validator's schema, with the parts of it that become components. */
class Source {
  readonly #root: Json;
  /** All its parts, each after those that it contains. */
  readonly #parts: Json[] = [];
  readonly #definedAs = new Map<Json, string>();

  constructor(root: Json) {
    this.#root = root;
    this.#collect(root);
  }

  /** Whether each reference can be followed here. Others need the identifiers that the schema has. */
  get isSelfContained(): boolean {
    return this.#parts.every((part) =>
      (part === this.#root || part.$id === undefined) && part.$dynamicRef === undefined &&
      (part.$ref === undefined || this.target(part.$ref) !== undefined)
    );
  }

  /** The parts that have a title or a definition, or that are referred to, with their names. */
  namedParts(): Map<Json, string> {
    const targets = new Set(this.#parts.map(({ $ref }) => $ref && this.target($ref)));
    const names = new Map<Json, string>();
    for (const part of this.#parts) {
      const name = this.#definedAs.get(part) ?? part.title;
      if (name || targets.has(part)) names.set(part, componentName(name ?? "", "Schema"));
    }
    return names;
  }

  /** The names that a part requires, without those that a response leaves out. */
  requiredInResponse({ required, properties = {} }: Json): string[] {
    return required.filter((name: string) =>
      !isWriteOnly(properties[name], ({ $ref }) => this.target($ref as string))
    );
  }

  /** The schema that a reference leads to. */
  target(reference: string): Json | boolean | undefined {
    const [base, fragment = ""] = reference.split("#");
    if (base !== "" && base !== this.#root.$id) return undefined;

    const [anchor, ...steps] = decodeURIComponent(fragment).split("/");
    if (anchor !== "") return this.#parts.find(({ $anchor }) => $anchor === anchor);
    const found = steps.reduce(
      (outer, step) => outer?.[step.replaceAll("~1", "/").replaceAll("~0", "~")],
      this.#root,
    );
    return typeof found === "boolean" || this.#parts.includes(found) ? found : undefined;
  }

  #collect(schema: Json): void {
    for (const keyword of DEFINITIONS) {
      for (const [name, part] of Object.entries(schema[keyword] ?? {})) {
        if (!isObject(part)) continue;
        this.#definedAs.set(part, name);
        this.#collect(part);
      }
    }
    mapParts(schema, (part) => this.#collect(part));
    this.#parts.push(schema);
  }
}

export class SchemaComponents {
  /** The schemas by name. */
  readonly schemas: Record<string, Json> = {};
  /** The side that each name was first given to. */
  readonly #sides = new Map<string, string>();

  /** Returns the schema of a validator as the document has it, and adds its named parts. */
  describe(validator: Validator | undefined, side: "input" | "output"): Json {
    if (validator === undefined || !("~standard" in validator)) return {};
    // A response with a codec is encoded, and so has the form of the input.
    const described = side === "output" && findFeatures(validator).hasCodec ? "input" : side;
    // In the copy, a part that stands in two places is two objects.
    const root: Json = JSON.parse(JSON.stringify(jsonSchemaOf(validator, described) ?? {}));
    const source = new Source(root);
    if (!source.isSelfContained) return root;

    const stems = source.namedParts();
    const numbers = new Map<Json, number>();
    const nameOf = (part: Json): string => stems.get(part)! + (numbers.get(part) ?? "");
    const use = (part: Json): Json =>
      stems.has(part) ? { $ref: PREFIX + nameOf(part) } : write(part);
    const write = (part: Json): Json => {
      const written = mapParts(part, use);
      if (side === "output" && part.required) written.required = source.requiredInResponse(part);
      if (part.$ref === undefined) return written;

      const target = source.target(part.$ref)!;
      if (typeof target !== "boolean") return { ...written, ...use(target) };
      delete written.$ref;
      return target ? written : { not: {} };
    };

    // A new name changes the schemas that refer to it, so the inner parts are settled first.
    while (true) {
      const parts = [...stems.keys()];
      const clash = this.#findClash(parts.map((part) => [nameOf(part), write(part)]));
      if (clash < 0) break;

      const part = parts[clash]!;
      const isOfOtherSide = (this.#sides.get(nameOf(part)) ?? side) !== side;
      if (isOfOtherSide && !numbers.has(part)) {
        stems.set(part, nameOf(part) + (side === "input" ? "Input" : "Output"));
      } else numbers.set(part, (numbers.get(part) ?? 1) + 1);
    }

    for (const part of stems.keys()) {
      this.schemas[nameOf(part)] = write(part);
      if (!this.#sides.has(nameOf(part))) this.#sides.set(nameOf(part), side);
    }
    return use(root);
  }

  /** Whether a schema takes an object or a list of objects, through its references and combinations. */
  hasMembers(schema: Json): boolean {
    const found = new Set([schema]);
    for (const part of found) {
      if ([part.type].flat().includes("object") || part.properties !== undefined) return true;

      const target = this.schemas[part.$ref?.slice(PREFIX.length)];
      const inner = [target, part.items, part.allOf, part.anyOf, part.oneOf].flat();
      inner.filter(isObject).forEach((each) => found.add(each));
    }
    return false;
  }

  /** The properties of an object's schema, through its references and combinations. */
  propertiesOf(
    schema: Json,
    outer: readonly Json[] = [],
  ): { properties: Json; required: string[] } {
    const found = { properties: { ...schema.properties }, required: [...schema.required ?? []] };
    if (outer.includes(schema)) return found;

    const inner = (part: Json) => this.propertiesOf(part, [...outer, schema]);
    const target = this.schemas[schema.$ref?.slice(PREFIX.length)];
    for (const part of [...target ? [target] : [], ...schema.allOf ?? []].map(inner)) {
      found.properties = { ...part.properties, ...found.properties };
      found.required.push(...part.required);
    }

    const alternatives = [...schema.anyOf ?? [], ...schema.oneOf ?? []].map(inner);
    for (const name of new Set(alternatives.flatMap(({ properties }) => Object.keys(properties)))) {
      found.properties[name] ??= anyOf(alternatives.flatMap((part) => part.properties[name] ?? []));
      if (alternatives.every(({ required }) => required.includes(name))) found.required.push(name);
    }
    return found;
  }

  /** The index of the first schema whose name another schema has, or -1. */
  #findClash(named: readonly (readonly [string, Json])[]): number {
    const texts = new Map<string, string>();
    return named.findIndex(([name, schema]) => {
      const text = JSON.stringify(schema);
      const taken = Object.hasOwn(this.schemas, name)
        ? JSON.stringify(this.schemas[name])
        : texts.get(name);
      texts.set(name, text);
      return taken !== undefined && taken !== text;
    });
  }
}
