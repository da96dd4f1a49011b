// @ts-nocheck: tests need no type annotations
/**
 * The manual's rules for what a strict schema keeps, written out by brute force. Ajv decides which
 * subschemas a value satisfies. Schemas and the parts of values are named by their JSON Pointers.
 */
import { schemaAt } from "./_test_schemas.ts";

const OBJECT_KEYWORDS = [
  "properties",
  "patternProperties",
  "additionalProperties",
  "unevaluatedProperties",
];

const isContainer = (value) => typeof value === "object" && value !== null;
const product = (lists) =>
  lists.reduce((all, list) => all.flatMap((left) => list.map((right) => [...left, ...right])), [
    [],
  ]);

/** Lists the pointers of all members and items in a value. */
export function pathsOf(value, path = "") {
  if (!isContainer(value)) return [];
  return Object.entries(value)
    .flatMap(([step, part]) => [`${path}/${step}`, ...pathsOf(part, `${path}/${step}`)]);
}

/**
 * Spells out that `contains` needs an item. Without that, Ajv gives an empty array the verdict of the
 * array before it: it accepts `[["x"], []]` for `{ items: { contains: … } }`, but not `[[], ["x"]]`.
 */
function withMinItems(schema) {
  if (!isContainer(schema)) return schema;
  if (Array.isArray(schema)) return schema.map(withMinItems);

  const copy = Object.fromEntries(
    Object.entries(schema).map(([keyword, inner]) => [keyword, withMinItems(inner)]),
  );
  if ("contains" in copy && copy.minContains !== 0) copy.minItems = Math.max(copy.minItems ?? 0, 1);
  return copy;
}

export class Applicable {
  #ajv;
  #root;
  #isResponse;
  #isLibrary;

  /** Makes `root` the only schema of an instance of Ajv. */
  constructor(ajv, root, { isResponse = false, isLibrary = false } = {}) {
    // Ajv's record of evaluated properties can throw, so it is kept only where a schema needs it.
    ajv.opts.unevaluated = JSON.stringify(root).includes('"unevaluated');
    this.#ajv = ajv.removeSchema().addSchema(withMinItems(root), "root");
    this.#root = root;
    this.#isResponse = isResponse;
    this.#isLibrary = isLibrary;
  }

  isValid(value, pointer = "#") {
    const schema = this.#at(pointer);
    if (typeof schema === "boolean") return schema;
    return this.#ajv.getSchema(pointer === "#" ? "root" : `root${pointer}`)(value);
  }

  /** Finds the parts that some choice of alternatives keeps, and those that any marks `writeOnly`. */
  survey(value) {
    const found = {
      kept: new Set(),
      marked: new Set(),
      tuples: new Set(),
      seen: new Set(),
      keys: new Set(),
    };
    this.#visit(["#"], value, "", found);
    return found;
  }

  /** Tells whether `reduce()` removes a key from an object with `patternProperties`. */
  losesKey(value) {
    const { kept, keys } = this.survey(value);
    return [...keys].some((path) => !kept.has(path));
  }

  /** Returns the value without what is undeclared or, in a response, marked. */
  reduce(value) {
    const { kept, marked, tuples } = this.survey(value);
    const copy = (part, path) => {
      if (!isContainer(part)) return part;
      const entries = Object.entries(part).flatMap(([step, inner]) => {
        const at = `${path}/${step}`;
        if (this.#isResponse && marked.has(at)) return tuples.has(at) ? [[step, null]] : [];
        return kept.has(at) ? [[step, copy(inner, at)]] : [];
      });
      return Array.isArray(part) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
    };
    return copy(value, "");
  }

  #at(pointer) {
    return typeof pointer === "string" ? schemaAt(this.#root, pointer) : pointer;
  }

  /** Lists each way to apply a schema to a value: the schemas that then hold together. */
  #ways(pointer, value) {
    const schema = this.#at(pointer);
    if (typeof schema !== "object") return [[]];

    const below = (...steps) => this.#ways([pointer, ...steps].join("/"), value);
    const lists = [[[pointer]], ...(schema.allOf ?? []).map((_, at) => below("allOf", at))];
    if (schema.$ref) lists.push(this.#ways(schema.$ref, value));
    for (const union of ["anyOf", "oneOf"].filter((keyword) => keyword in schema)) {
      const matching = [...schema[union].keys()]
        .filter((at) => this.isValid(value, `${pointer}/${union}/${at}`));
      const [first = [], ...later] = matching.map((at) => below(union, at));
      lists.push([first, ...later.filter((ways) => !this.#isPassedOver(ways, value))].flat());
    }
    for (const name of Object.keys(schema.dependentSchemas ?? {})) {
      if (isContainer(value) && name in value) lists.push(below("dependentSchemas", name));
    }

    if ("if" in schema && this.isValid(value, `${pointer}/if`)) {
      const counts = !this.#isResponse || this.#hasMark(`${pointer}/if`);
      lists.push(counts ? [[], ...below("if")] : [[]], below("then"));
    } else if ("if" in schema) {
      const tested = { required: Object.keys(schema.if.properties ?? {}) };
      lists.push(this.#isResponse ? [[]] : [[tested]], below("else"));
    }
    return product(lists);
  }

  #hasMark(start) {
    const pointers = new Set([start]);
    for (const pointer of pointers) {
      const text = JSON.stringify(this.#at(pointer));
      if (text.includes('"writeOnly":true')) return true;
      for (const [, target] of text.matchAll(/"\$ref":"(.*?)"/g)) pointers.add(target);
    }
    return false;
  }

  /** A library takes the first alternative that matches, so a later one cannot open an object. */
  #isPassedOver(ways, value) {
    if (!this.#isLibrary || !isContainer(value) || Array.isArray(value)) return false;

    return ways.some((way) => {
      const describing = way.map((pointer) => this.#at(pointer))
        .filter((schema) => OBJECT_KEYWORDS.some((key) => key in schema));
      return describing.length === 0 || describing.some((schema) => schema.additionalProperties);
    });
  }

  #visit(pointers, value, path, found) {
    for (const way of product(pointers.map((pointer) => this.#ways(pointer, value)))) {
      const schemas = way.map((pointer) => this.#at(pointer));
      const uses = (keywords) => schemas.some((schema) => keywords.some((key) => key in schema));
      if (uses(["writeOnly"])) found.marked.add(path);
      if (!isContainer(value)) continue;
      // That holds at any depth, for each object that an earlier alternative has reached.
      if (found.seen.has(path) && this.#isPassedOver([way], value)) continue;
      found.seen.add(path);

      const isList = Array.isArray(value);
      if (uses(["const", "enum"]) || !isList && !uses(OBJECT_KEYWORDS)) {
        for (const inner of pathsOf(value, path)) {
          found.kept.add(inner);
          found.seen.add(inner);
        }
      }
      for (const [step, part] of Object.entries(value)) {
        const at = `${path}/${step}`;
        if (!isList && uses(["patternProperties"])) found.keys.add(at);
        const declared = [
          ...new Set(way.flatMap((pointer) => this.#declarations(pointer, value, step))),
        ];
        const isRequired = ({ required = [], dependentRequired = {} }) =>
          required.includes(step) ||
          Object.keys(value).some((name) => dependentRequired[name]?.includes(step));
        if (!isList && declared.length === 0 && !schemas.some(isRequired)) continue;

        found.kept.add(at);
        if (schemas.some((schema) => step in (schema.prefixItems ?? []))) {
          found.tuples.add(at);
        }
        this.#visit(declared, part, at, found);
        const contained = isList ? way.flatMap((pointer) => this.#contained(pointer, part)) : [];
        if (contained.length > 0) this.#visit([...declared, ...contained], part, at, found);
      }
    }
  }

  #contained(pointer, item) {
    const applies = "contains" in this.#at(pointer) && this.isValid(item, `${pointer}/contains`);
    return applies ? [`${pointer}/contains`] : [];
  }

  #declarations(pointer, value, step) {
    const named = this.#named(pointer, value, step);
    const rest = Array.isArray(value) ? "unevaluatedItems" : "unevaluatedProperties";
    if (!(rest in this.#at(pointer))) return named;

    const evaluates = (inner) =>
      this.#named(inner, value, step).length > 0 || inner !== pointer && rest in this.#at(inner);
    return this.#ways(pointer, value).flat().some(evaluates) ? named : [`${pointer}/${rest}`];
  }

  #named(pointer, value, step) {
    const schema = this.#at(pointer);
    const fallback = (keyword) => keyword in schema ? [`${pointer}/${keyword}`] : [];
    if (Array.isArray(value)) {
      return step in (schema.prefixItems ?? [])
        ? [`${pointer}/prefixItems/${step}`]
        : fallback("items");
    }

    const named = Object.keys(schema.patternProperties ?? {})
      .filter((pattern) => new RegExp(pattern).test(step))
      .map((pattern) => `${pointer}/patternProperties/${encodeURIComponent(pattern)}`);
    if (step in (schema.properties ?? {})) named.push(`${pointer}/properties/${step}`);
    return named.length > 0 ? named : fallback("additionalProperties");
  }
}
