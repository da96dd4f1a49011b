/** Reduces a JSON value to the properties that its JSON Schema declares. */
import { getOrInsert } from "./get_or_insert.ts";
import { setMember } from "./records.ts";

/** The keywords of a schema. */
export type Keywords = Record<string, unknown>;

/** A schema: an object of keywords, or whether everything is valid. */
export type Subschema = Keywords | boolean;

/** A schema, with the means to find its parts. */
export interface SchemaReader {
  readonly root: Subschema;
  /** Whether any subschema is marked `writeOnly`. */
  readonly usesWriteOnly: boolean;
  /** Returns the keywords of a subschema, as draft 2020-12 spells them. */
  keywordsOf(schema: Keywords): Keywords;
  /** Returns the schema that the `$ref` among these keywords leads to, or `true` if there is none. */
  targetOf(keywords: Keywords): Subschema;
  /** Returns the regular expression of a `pattern`. */
  patternOf(source: string): RegExp;
  /** Tells an object of JSON from other objects, such as an exact number. */
  isObject(value: unknown): value is Keywords;
}

/** A schema that can also judge the parts of a response. It remembers its verdicts. */
export interface SchemaJudge {
  readonly reader: SchemaReader;
  /** Tells whether a value satisfies a subschema. */
  satisfies(schema: Subschema, value: unknown): boolean;
  /** As `satisfies()`, but undeclared properties do not count. */
  admits(schema: Subschema, value: unknown): boolean;
  /** Returns a value with the defaults that the schema fills in. */
  withDefaults(value: unknown): unknown;
}

/** Decides which of the subschemas that depend on a value apply to it. */
export interface Chooser {
  /**
   * Returns the subschemas of `anyOf`, `oneOf`, `if`, `then` and `else` that apply, in groups. All
   * groups hold, and the schemas of one group are alternatives. No group is empty.
   */
  branchesOf(keywords: Keywords, value: unknown): Subschema[][];
  /** Tells whether the schema of `contains` applies to an item. */
  matches(schema: Subschema, item: unknown): boolean;
  /** Tells whether the schema of `propertyNames` admits a name. */
  admitsName(schema: Subschema, name: string): boolean;
  /** Is told of each key that is removed from a map, which is an object with `patternProperties`. */
  onUnmatchedKey?(map: Keywords, name: string): void;
}

/**
 * The schemas that apply to a value together, when one matching alternative is taken from each
 * union. A part of the value stays if any reading keeps it. An empty reading keeps everything.
 */
type Reading = readonly Keywords[];

/** The readings of each schema that applies to one value. */
type Expansions = Map<Keywords, Reading[]>;

/** Stands for a value that is marked `writeOnly`. */
export const WITHHELD: unique symbol = Symbol("withheld");

/** Unions side by side multiply the readings of a value. More than these are merged. */
const MAX_READINGS = 64;

/** The keywords that declare properties. */
export const OBJECT_KEYWORDS: readonly string[] = [
  "properties",
  "patternProperties",
  "additionalProperties",
  "unevaluatedProperties",
];
const ARRAY_KEYWORDS = ["prefixItems", "items", "contains", "unevaluatedItems"];

/** Returns the schema for the item at one position of an array, if there is one. */
export function schemaOfItem(keywords: Keywords, index: number): Subschema | undefined {
  return prefixOf(keywords)[index] ?? keywords.items as Subschema | undefined;
}

/** Resolves a reference that is a JSON Pointer into the same schema; `undefined` for any other. */
export function resolveLocalReference(root: Subschema, reference: string): Subschema | undefined {
  if (reference !== "#" && !reference.startsWith("#/")) return undefined;

  let target: unknown = root;
  for (const token of decodeURIComponent(reference).split("/").slice(1)) {
    const name = token.replaceAll("~1", "/").replaceAll("~0", "~");
    if (typeof target !== "object" || target === null || !Object.hasOwn(target, name)) {
      return undefined;
    }
    target = (target as Keywords)[name];
  }
  return target as Subschema;
}

/** Returns the lists of alternatives among the keywords of a schema. */
export function unionsOf(keywords: Keywords): Subschema[][] {
  return [keywords.anyOf, keywords.oneOf].filter(Array.isArray);
}

/** Whether a schema, or one that it refers to or combines, is marked `writeOnly`. */
export function isWriteOnly(
  schema: Subschema | undefined,
  targetOf: (referring: Keywords) => Subschema | undefined,
): boolean {
  const found = new Set([schema]);
  for (const next of found) {
    if (typeof next !== "object") continue;
    if (next.writeOnly === true) return true;
    if (typeof next.$ref === "string") found.add(targetOf(next));
    for (const inner of [...unionsOf(next), next.allOf as Subschema[] ?? []].flat()) {
      found.add(inner);
    }
  }
  return false;
}

/** Whether a schema says which properties an object has, so that the others are undeclared. */
export function describesProperties(keywords: Keywords): boolean {
  return uses([keywords], OBJECT_KEYWORDS);
}

/** Whether an object has a member. As in `JSON.stringify()`, one that is `undefined` is absent. */
export function hasMember(object: Keywords, name: string): boolean {
  return Object.hasOwn(object, name) && object[name] !== undefined;
}

/**
 * Removes the properties that no applicable schema declares, at every depth. An object stays whole
 * if, with some matching alternative, its schemas say nothing about properties.
 *
 * Each part of the value is visited once. The walk descends only as far as the schema does, so the
 * caller limits the depth of values for a recursive schema.
 */
export class DeclaredProperties {
  readonly #reader: SchemaReader;
  readonly #chooser: Chooser;
  readonly #withholds: boolean;
  readonly #ids = new Map<Keywords, number>();
  /** The lists of names in the schema, which may be long. */
  readonly #nameSets = new Map<unknown, Set<string>>();

  /** @param withholds Whether the values to which a `writeOnly` schema applies are removed too. */
  constructor(reader: SchemaReader, chooser: Chooser, withholds = false) {
    this.#reader = reader;
    this.#chooser = chooser;
    this.#withholds = withholds;
  }

  /**
   * Returns the declared part of a value, or {@linkcode WITHHELD} if all of it is `writeOnly`. Only
   * the parts that lose something are copied.
   */
  pick(value: unknown, schema: Subschema = this.#reader.root): unknown {
    return this.#pick([readingOf([schema])], value);
  }

  #pick(given: Reading[], value: unknown): unknown {
    const isObject = this.#reader.isObject(value);
    if (!isObject && !Array.isArray(value) && !this.#withholds) return value;
    // A value that is marked directly need not have the shape of its schema.
    if (this.#isWithheld(given)) return WITHHELD;

    const expansions: Expansions = new Map();
    const readings = this.#distinct(
      given.flatMap((schemas) =>
        this.#combine(schemas.map((schema) => this.#expand(schema, value, expansions)))
      ),
    );
    if (this.#isWithheld(readings)) return WITHHELD;

    if (isObject) return this.#pickMembers(readings, value, expansions);
    return Array.isArray(value) ? this.#pickItems(readings, value, expansions) : value;
  }

  #isWithheld(readings: Reading[]): boolean {
    return this.#withholds &&
      readings.some((reading) => reading.some((schema) => schema.writeOnly === true));
  }

  /** The readings of a schema: itself, with all that it applies to the same value. */
  #expand(schema: Subschema, value: unknown, expansions: Expansions): Reading[] {
    if (typeof schema !== "object") return [[]];
    const keywords = this.#reader.keywordsOf(schema);
    const known = expansions.get(keywords);
    if (known !== undefined) return known;
    // A circle of references ends here.
    expansions.set(keywords, [[]]);

    const groups = this.#chooser.branchesOf(keywords, value);
    if (typeof keywords.$ref === "string") groups.push([this.#reader.targetOf(keywords)]);
    for (const inner of (keywords.allOf ?? []) as Subschema[]) groups.push([inner]);
    for (const [name, inner] of Object.entries(keywords.dependentSchemas ?? {})) {
      if (this.#reader.isObject(value) && hasMember(value, name)) groups.push([inner]);
    }

    const choices = groups.map((group) =>
      group.flatMap((inner) => this.#expand(inner, value, expansions))
    );
    const readings = this.#combine([[[keywords]], ...choices]);
    expansions.set(keywords, readings);
    return readings;
  }

  /** Every way to take one reading from each list. */
  #combine(choices: Reading[][]): Reading[] {
    let combined = choices[0] ?? [[]];
    for (const readings of choices.slice(1)) {
      combined = this.#distinct(
        combined.flatMap((left) => readings.map((right) => [...new Set([...left, ...right])])),
      );
    }
    return combined;
  }

  /** Removes repeated readings, so that their number depends on the schema and not on the depth. */
  #distinct(readings: Reading[]): Reading[] {
    if (readings.length < 2) return readings;

    const idOf = (schema: Keywords) => getOrInsert(this.#ids, schema, () => this.#ids.size);
    const byKey = new Map(readings.map((reading) => [reading.map(idOf).sort().join(), reading]));
    if (byKey.size <= MAX_READINGS) return [...byKey.values()];

    const merged = [...new Set(readings.flat())];
    const open = readings.find((reading) => !uses(reading, OBJECT_KEYWORDS));
    return open === undefined ? [merged] : [merged, open];
  }

  #pickItems(readings: Reading[], items: unknown[], expansions: Expansions): unknown[] {
    if (!readings.some((reading) => uses(reading, ARRAY_KEYWORDS))) return items;

    const picked: unknown[] = [];
    let isChanged = false;
    for (const [index, item] of items.entries()) {
      const inner: Reading[] = [];
      for (const reading of readings) {
        inner.push(...this.#readingsOfItem(reading, items, index, expansions));
      }
      const kept = this.#pick(inner, item);
      isChanged ||= !Object.is(kept, item);

      if (kept !== WITHHELD) picked.push(kept);
      // The other items of a tuple keep their positions.
      else if (readings.flat().some((schema) => index < prefixOf(schema).length)) picked.push(null);
    }
    return isChanged ? picked : items;
  }

  #readingsOfItem(
    reading: Reading,
    items: unknown[],
    index: number,
    expansions: Expansions,
  ): Reading[] {
    const positional = (schema: Keywords) => schemaOfItem(schema, index);
    const contains = (schema: Keywords) =>
      "contains" in schema && this.#chooser.matches(schema.contains as Subschema, items[index]);
    const evaluates = (schema: Keywords) => positional(schema) !== undefined || contains(schema);

    const declared = readingOf([
      ...reading.map(positional),
      ...unevaluatedOf(reading, "unevaluatedItems", evaluates, expansions),
    ]);
    // `contains` adds to what an item keeps, but does not close an item that is open without it.
    const contained = readingOf(reading.filter(contains).map((schema) => schema.contains));
    const readings = contained.length > 0 ? [declared, [...declared, ...contained]] : [declared];
    return isLiteral(reading) ? [...readings, []] : readings;
  }

  #pickMembers(readings: Reading[], members: Keywords, expansions: Expansions): Keywords {
    const described = readings.filter((reading) => uses(reading, OBJECT_KEYWORDS));
    if (described.length === 0) return members;
    const isOpen = described.length < readings.length || readings.some(isLiteral);
    const isMap = described.some((reading) => uses(reading, ["patternProperties"]));

    const picked: Keywords = {};
    let isChanged = false;
    for (const [name, member] of Object.entries(members)) {
      const inner: Reading[] = isOpen ? [[]] : [];
      for (const reading of described) {
        inner.push(...this.#readingsOfMember(reading, members, name, expansions));
      }

      if (isMap && inner.length === 0 && member !== undefined) {
        this.#chooser.onUnmatchedKey?.(members, name);
      }

      const kept = inner.length === 0 ? WITHHELD : this.#pick(inner, member);
      isChanged ||= !Object.is(kept, member);
      if (kept !== WITHHELD) setMember(picked, name, kept);
    }
    return isChanged ? picked : members;
  }

  /** The schemas of a property as one reading, or no reading if the property is not declared. */
  #readingsOfMember(
    given: Reading,
    members: Keywords,
    name: string,
    expansions: Expansions,
  ): Reading[] {
    const admits = ({ propertyNames: names }: Keywords) =>
      names === undefined || this.#chooser.admitsName(names as Subschema, name);
    // The keys of a record do not limit an object that is intersected with it.
    const isRecord = (schema: Keywords) => Boolean(schema.additionalProperties);
    if (!given.every((schema) => isRecord(schema) || admits(schema))) return [];
    const reading = given.filter(admits);

    const evaluates = (schema: Keywords) => this.#declarationsIn(schema, name).length > 0;
    const declared = unevaluatedOf(reading, "unevaluatedProperties", evaluates, expansions);
    for (const schema of reading) declared.push(...this.#declarationsIn(schema, name));
    const isDeclared = declared.length > 0
      ? declared.some((schema) => schema !== false)
      : reading.some((schema) => this.#requires(schema, members, name));
    return isDeclared ? [readingOf(declared)] : [];
  }

  #requires(schema: Keywords, members: Keywords, name: string): boolean {
    if (schema.required !== undefined && this.#lists(schema.required, name)) return true;
    return Object.entries(schema.dependentRequired ?? {})
      .some(([other, names]) => this.#lists(names, name) && hasMember(members, other));
  }

  #lists(names: unknown, name: string): boolean {
    const read = () => new Set((names as unknown[]).map(String));
    return getOrInsert(this.#nameSets, names, read).has(name);
  }

  #declarationsIn(schema: Keywords, name: string): Subschema[] {
    const properties = (schema.properties ?? {}) as Record<string, Subschema>;
    const declared = Object.hasOwn(properties, name) ? [properties[name]!] : [];

    for (const [source, inner] of Object.entries(schema.patternProperties ?? {})) {
      if (this.#reader.patternOf(source).test(name)) declared.push(inner);
    }
    if (declared.length > 0 || !schema.additionalProperties) return declared;
    return [schema.additionalProperties as Subschema];
  }
}

function readingOf(schemas: unknown[]): Reading {
  return schemas.filter((schema) => typeof schema === "object") as Keywords[];
}

function uses(reading: Reading, keywords: readonly string[]): boolean {
  return reading.some((schema) => keywords.some((keyword) => keyword in schema));
}

/** Whether a reading spells out the whole value. */
function isLiteral(reading: Reading): boolean {
  return uses(reading, ["const", "enum"]);
}

function prefixOf(schema: Keywords): Subschema[] {
  return (schema.prefixItems ?? []) as Subschema[];
}

/**
 * The schemas under `unevaluatedProperties` or `unevaluatedItems` that apply to a part: each one
 * whose schema does not evaluate the part, neither itself nor through a subschema that applies.
 */
function unevaluatedOf(
  reading: Reading,
  keyword: string,
  evaluates: (schema: Keywords) => boolean,
  expansions: Expansions,
): Subschema[] {
  const isLeftTo = (schema: Keywords) =>
    !expansions.get(schema)!.flat()
      .some((inner) => evaluates(inner) || inner !== schema && Boolean(inner[keyword]));
  return reading.filter((schema) => schema[keyword] && isLeftTo(schema))
    .map((schema) => schema[keyword] as Subschema);
}
