// @ts-nocheck: tests need no type annotations
/** Draws schemas, and values that tend to satisfy them, from a few names and scalars. */

const NAMES = ["a", "b", "c"];
const SCALARS = [null, true, 0, 1, 2.5, "", "x", "xy", "2024-02-29"];
const TYPES = ["string", "number", "integer", "boolean", "null"];
const DEFINITIONS = ["p", "q"];

/**
 * How each keyword is drawn, by the type that it applies to. `part()` draws the schema of a member
 * or an item, and `same()` another schema for the same value.
 */
const DRAWERS = {
  object: {
    properties: ({ names, part }) => Object.fromEntries(names().map((name) => [name, part()])),
    patternProperties: ({ random, part }) => ({ [random.pick(["^a", "[bc]", "z"])]: part() }),
    additionalProperties: ({ part }) => part(),
    unevaluatedProperties: ({ part }) => part(),
    propertyNames: ({ random }) => random.pick([{ enum: NAMES }, { pattern: "^[abz]" }]),
    required: ({ names }) => names(),
    dependentRequired: ({ random, names }) => ({ [random.pick(NAMES)]: names() }),
    dependentSchemas: ({ random, same }) => ({ [random.pick(NAMES)]: same() }),
    dependencies: ({ random, names, same }) => ({ a: random.pick([names, same])() }),
    minProperties: ({ random }) => random.below(3),
    maxProperties: ({ random }) => 1 + random.below(3),
  },
  array: {
    items: ({ part }) => part(),
    prefixItems: ({ several, part }) => several(part),
    additionalItems: ({ part }) => part(),
    unevaluatedItems: ({ part }) => part(),
    contains: ({ part }) => part(),
    minContains: ({ random }) => random.below(3),
    maxContains: ({ random }) => 2 + random.below(2),
    minItems: ({ random }) => random.below(3),
    maxItems: ({ random }) => 1 + random.below(3),
    uniqueItems: () => true,
  },
  scalar: {
    type: ({ random }) => random.chance(0.7) ? random.pick(TYPES) : random.shuffled(TYPES).slice(3),
    minLength: ({ random }) => random.below(3),
    maxLength: ({ random }) => random.below(3),
    pattern: () => "^x",
    format: () => "date",
    minimum: ({ random }) => random.below(2),
    maximum: ({ random }) => random.below(3),
    exclusiveMinimum: ({ random }) => random.below(2),
    exclusiveMaximum: ({ random }) => random.below(3),
    multipleOf: ({ random }) => random.pick([0.5, 2]),
  },
  any: {
    $ref: ({ reference }) => reference(),
    allOf: ({ several, same }) => several(same),
    anyOf: ({ several, same }) => several(same),
    oneOf: ({ several, same }) => several(same),
    not: ({ same }) => same(),
    if: ({ same }) => same(),
    then: ({ same }) => same(),
    else: ({ same }) => same(),
    const: ({ literal }) => literal(),
    enum: ({ random, literal }) =>
      [...new Set([random.pick(SCALARS), literal(), literal()])]
        .filter((item, at, all) => all.findIndex((other) => isSame(item, other)) === at),
    default: ({ literal }) => literal(),
    writeOnly: () => true,
  },
};

/** The keywords that decide most of what a strict schema keeps are drawn more often. */
const CHANCES = {
  properties: 0.75,
  items: 0.6,
  type: 0.7,
  anyOf: 0.3,
  default: 0.3,
  required: 0.2,
};
const USUAL_CHANCE = 0.08;

/** The keywords that can be drawn. */
export const DRAWN_KEYWORDS = Object.values(DRAWERS).flatMap(Object.keys);

/** Those of draft 2020-12, for tests that do not load a meta-schema. */
export const KEYWORDS_2020_12 = [...DRAWN_KEYWORDS, "$defs"]
  .filter((keyword) => !["additionalItems", "dependencies"].includes(keyword));

const isSame = (left, right) => JSON.stringify(left) === JSON.stringify(right);

/**
 * Draws a schema from the given keywords. Each has an effect where it stands, as `strict()` demands.
 * `chances` overrides how often a keyword is drawn.
 */
export function drawSchema(random, keywords, chances = {}) {
  const section = keywords.includes("$defs") ? "$defs" : "definitions";
  const isDraft07 = section === "definitions";
  const names = () => random.shuffled(NAMES).slice(0, 1 + random.below(2));
  const several = (draw) => Array.from({ length: 2 + random.below(2) }, draw);

  // `targets` are the definitions that a schema may refer to without a circle on the same value.
  const draw = (kind, depth, targets) => {
    if (random.chance(0.05)) return random.chance(0.7);
    const part = () => {
      const kinds = depth > 0 ? ["object", "object", "scalar", "scalar", "array"] : ["scalar"];
      if (random.chance(chances.recursion ?? 0.1)) return { $ref: "#" };
      return draw(random.pick(kinds), depth - 1, DEFINITIONS);
    };
    const tools = {
      random,
      names,
      several,
      part,
      same: () => draw(kind, depth - 1, targets),
      reference: () => `#/${section}/${random.pick(targets)}`,
      literal: () => kind === "scalar" ? random.pick(SCALARS) : drawAnyValue(random, 1, kind),
    };

    const schema = kind !== "scalar" && random.chance(0.6) ? { type: kind } : {};
    for (const [keyword, drawer] of Object.entries({ ...DRAWERS[kind], ...DRAWERS.any })) {
      const nests = [
        "allOf",
        "anyOf",
        "oneOf",
        "not",
        "if",
        "then",
        "else",
        "dependentSchemas",
        "dependencies",
      ];
      if (!keywords.includes(keyword) || depth <= 0 && nests.includes(keyword)) continue;
      if (keyword === "$ref" && targets.length === 0) continue;

      const isRare = kind !== "scalar" && ["const", "enum"].includes(keyword);
      const usual = "if" in schema && ["then", "else"].includes(keyword) ? 0.7 : USUAL_CHANCE;
      const chance = chances[keyword] ?? CHANCES[keyword] ?? (isRare ? 0.02 : usual);
      if (random.chance(chance)) schema[keyword] = drawer(tools);
    }
    if (isDraft07 && "additionalItems" in schema) schema.items = several(part);
    // Ajv skips `contains` for an array that is shorter than the tuple beside it.
    if ("prefixItems" in schema || Array.isArray(schema.items)) delete schema.contains;
    return withoutIdleKeywords(schema);
  };

  const definitions = {
    p: draw("object", 1, ["q"]),
    q: draw(random.pick(["object", "scalar"]), 1, []),
  };
  const root = draw(random.chance(0.85) ? "object" : "array", 2, DEFINITIONS);
  return { ...typeof root === "object" ? root : {}, [section]: definitions };
}

function withoutIdleKeywords(schema) {
  const remove = (...keywords) => keywords.forEach((keyword) => delete schema[keyword]);
  if (!("if" in schema) || !("then" in schema || "else" in schema)) remove("if", "then", "else");
  if (!("contains" in schema)) remove("minContains", "maxContains");

  const types = [schema.type ?? TYPES].flat();
  if (!types.includes("string")) remove("minLength", "maxLength", "pattern", "format");
  if (!types.includes("number") && !types.includes("integer")) {
    remove("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf");
  }
  return schema;
}

function drawAnyValue(random, depth, kind = random.pick(["object", "array", "scalar", "scalar"])) {
  if (kind === "scalar" || depth <= 0) return random.pick(SCALARS);
  const part = () => drawAnyValue(random, depth - 1);
  if (kind === "array") return Array.from({ length: random.below(3) }, part);
  return Object.fromEntries(
    [...NAMES, "z"].filter(() => random.chance(0.4)).map((name) => [name, part()]),
  );
}

/** Returns the schema that a JSON Pointer such as `#/$defs/p` leads to. */
export function schemaAt(root, pointer) {
  return pointer.split("/").slice(1).reduce(
    (schema, step) => schema[decodeURIComponent(step)],
    root,
  );
}

/** Draws a value along some of a schema's branches, with properties that it does not declare. */
export function drawValue(random, root, given = [root], depth = 4) {
  const schemas = new Set(given);
  for (const schema of schemas) {
    if (typeof schema !== "object") continue;
    if (schema.$ref) schemas.add(schemaAt(root, schema.$ref));
    for (const inner of schema.allOf ?? []) schemas.add(inner);
    for (const union of [schema.anyOf, schema.oneOf]) if (union) schemas.add(random.pick(union));
    if ("if" in schema) {
      random.pick([[schema.if, schema.then], [schema.else]]).forEach(schemas.add, schemas);
    }
  }
  const all = (keyword) =>
    [...schemas].map((schema) => schema?.[keyword]).filter((v) => v !== undefined);
  const part = (inner) => drawValue(random, root, inner, depth - 1);

  const literals = [...all("const"), ...all("enum").flat()];
  if (literals.length > 0) return structuredClone(random.pick(literals));
  const type = random.pick([all("type")[0]].flat());
  if (depth <= 0) return { object: {}, array: [] }[type] ?? random.pick(SCALARS);

  if (type === "array" || type === undefined && all("items").length > 0) {
    const prefix = all("prefixItems")[0] ?? all("items").find(Array.isArray) ?? [];
    const length = random.chance(0.5) ? prefix.length || 2 : random.below(4);
    return Array.from(
      { length },
      (_, at) => part(at < prefix.length ? [prefix[at]] : all("items")),
    );
  }
  if (type === "object" || type === undefined && all("properties").length > 0) {
    const isRequired = (name) => all("required").flat().includes(name);
    const names = [...NAMES, "z"].filter((name) => isRequired(name) || random.chance(0.55));
    return Object.fromEntries(names.map((name) => {
      const named = all("properties").flatMap((properties) => properties[name] ?? []);
      return [name, part(named.length > 0 ? named : all("additionalProperties"))];
    }));
  }
  if (type === undefined) return drawAnyValue(random, 1);
  const isOfType = (value) =>
    type === "integer"
      ? Number.isInteger(value)
      : type === (value === null ? "null" : typeof value);
  return random.pick(SCALARS.filter(isOfType));
}

/** Options under which Ajv follows the specification, and knows the one format that is drawn. */
export const AJV_OPTIONS = {
  strict: false,
  meta: false,
  validateSchema: false,
  inlineRefs: false,
  messages: false,
  code: { optimize: false },
  formats: { date: /^\d{4}-\d\d-\d\d$/ },
};

/** Draws a set of the keywords that Ajv judges rightly together. */
export function judgedKeywords(random, keywords) {
  // Ajv counts the parts that a failed or skipped subschema names as evaluated, and all items
  // beside `contains`. The published suite has these cases.
  const left = random.chance(0.8)
    ? ["unevaluatedProperties", "unevaluatedItems"]
    : ["contains", "anyOf", "oneOf", "if", "dependentSchemas"];
  return keywords.filter((keyword) => !left.includes(keyword));
}

const operation = (op) => ({
  type: "object",
  properties: { op: { const: op }, of: { type: "array", items: { $ref: "#" } } },
  required: ["op", "of"],
});

/** A recursive union, in which three alternatives lead to the same children. */
export const FILTER = {
  anyOf: [
    ...["and", "or", "not"].map(operation),
    { type: "object", properties: { field: { type: "string" } }, required: ["field"] },
  ],
};

/** Returns a value of `FILTER` with a leaf inside some levels of `not`. */
export function nestedFilter(levels, leaf = { field: "a" }) {
  let filter = leaf;
  for (let level = 0; level < levels; level++) filter = { op: "not", of: [filter] };
  return filter;
}

/** Returns a copy of a value that throws when any one member or item is read too often. */
export function withReadLimit(value, limit, name = "The value") {
  if (typeof value !== "object" || value === null) return value;

  const copy = Array.isArray(value) ? [] : {};
  for (const [key, part] of Object.entries(value)) {
    const limited = withReadLimit(part, limit, name);
    let reads = 0;
    const get = () => {
      if (++reads > limit) throw new Error(`${name}: "${key}" was read more than ${limit} times`);
      return limited;
    };
    Object.defineProperty(copy, key, { get, enumerable: true });
  }
  return copy;
}
