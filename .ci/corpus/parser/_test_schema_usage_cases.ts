/** The rest of Ajv's manual: errors, strict mode, changing data, and extensions. */
import { Buffer } from "node:buffer";
import { Ajv2019 } from "npm:ajv@8.21.0/dist/2019.js";
import { Ajv as AjvJtd } from "npm:ajv@8.21.0/dist/jtd.js";
import type { Options } from "npm:ajv@8.21.0";
import { JsonSchema } from "../../../parser/json/mod.ts";
import type { Case } from "../case.ts";
import { createAjv, createAjv2020, createAjvWithFormats, DRAFT_07 } from "./_test_schema_rig.ts";

const peer = "Ajv";
const STRING = { type: "string" } as const;
const SERVER = {
  type: "object",
  properties: { host: STRING, port: { type: "integer", default: 80 } },
  required: ["host"],
} as const;
const VERSIONS = {
  type: "object",
  properties: { "@scope": STRING },
  patternProperties: { "^[a-z-]+$": STRING },
};
const IDS = { type: "array", items: { $ref: "#/$defs/id" }, $defs: { id: { type: "integer" } } };
const TREE = {
  $dynamicAnchor: "node",
  type: "object",
  properties: { next: { $dynamicRef: "#node" } },
};
const HEX = { ...STRING, contentEncoding: "hex" };
/** "pay 100", with the letter O in place of a zero. */
const DAMAGED_HEX = "70617920313O30";

function decodeHex(text: string): string {
  return Buffer.from(text, "hex").toString();
}

/** Returns a value as Ajv leaves it, since its options change data in place. */
function changeWithAjv(options: Options, schema: object, value: unknown): unknown {
  return createAjv(options).validate(schema, value) ? value : "invalid";
}

/** Tells whether loading a schema fails with a message that names the mistake. */
function reports(mistake: string, load: () => unknown): boolean {
  try {
    load();
    return false;
  } catch (error) {
    return String(error).includes(mistake);
  }
}

export const cases: readonly Case[] = [
  {
    task: "List all errors with their paths",
    peer,
    theirs: () => {
      const validate = createAjv({ allErrors: true }).compile(SERVER);
      validate({ port: "80" });
      return validate.errors!.map(({ instancePath, keyword }) => [instancePath, keyword]);
    },
    ours: () =>
      new JsonSchema(SERVER).validate({ port: "80" }).map(({ path, keyword }) => [path, keyword]),
    result: [["", "required"], ["/port", "type"]],
  },
  {
    task: "Find the property that `additionalProperties` forbids",
    peer,
    theirs: () => {
      const validate = createAjv().compile({ ...SERVER, additionalProperties: false });
      validate({ host: "a", debug: true });
      return validate.errors![0]!.keyword;
    },
    ours: () =>
      new JsonSchema({ ...SERVER, additionalProperties: false })
        .validate({ host: "a", debug: true })[0]!.keyword,
    result: "additionalProperties",
    difference: {
      kind: "harmless",
      reason: 'The issue has the keyword `"false"`, and the path of the property.',
      result: "false",
    },
  },
  {
    task: "Notice a misspelt keyword",
    peer,
    theirs: () => reports("requird", () => createAjv().compile({ requird: ["name"] })),
    ours: () => reports("requird", () => new JsonSchema({ requird: ["name"] })),
    result: true,
  },
  {
    task: "Notice an unknown format",
    peer,
    theirs: () =>
      reports("semver", () => createAjvWithFormats().compile({ ...STRING, format: "semver" })),
    ours: () =>
      reports(
        "semver",
        () => new JsonSchema({ ...STRING, format: "semver" }, { checkFormats: true }),
      ),
    result: true,
  },
  {
    task: "Validate a schema against its metaschema",
    peer,
    theirs: () => [SERVER, { type: "text" }].map((schema) => createAjv().validateSchema(schema)),
    ours: () =>
      [SERVER, { type: "text" }].map((schema) =>
        new JsonSchema({ $ref: DRAFT_07 }).isValid(schema)
      ),
    result: [true, false],
  },
  {
    task: "Fill in defaults",
    peer,
    theirs: () => changeWithAjv({ useDefaults: true }, SERVER, { host: "a", debug: true }),
    ours: () => JsonSchema.typed(SERVER).parse({ host: "a", debug: true }),
    result: { host: "a", debug: true, port: 80 },
  },
  {
    task: "Fill in the default of a required property",
    peer,
    theirs: () => changeWithAjv({ useDefaults: true }, { ...SERVER, required: ["port"] }, {}),
    ours: () => JsonSchema.typed({ ...SERVER, required: ["port"] }).parse({}),
    result: { port: 80 },
  },
  {
    task: "Remove undeclared properties",
    peer,
    theirs: () =>
      changeWithAjv({ removeAdditional: "all" }, SERVER, { host: "a", port: 1, debug: true }),
    ours: () => JsonSchema.strict(SERVER).parse({ host: "a", port: 1, debug: true }),
    result: { host: "a", port: 1 },
  },
  {
    task: "Parse a map with a key that matches no pattern",
    peer,
    theirs: () => changeWithAjv({}, VERSIONS, { "left-pad": "1", "base64-js": "2" }),
    ours: () => JsonSchema.typed(VERSIONS).parse({ "left-pad": "1", "base64-js": "2" }),
    result: { "left-pad": "1", "base64-js": "2" },
  },
  {
    task: "Remove the keys of a map that match no pattern",
    peer,
    theirs: () =>
      changeWithAjv({ removeAdditional: "all" }, VERSIONS, { "left-pad": "1", "base64-js": "2" }),
    ours: () => JsonSchema.strict(VERSIONS).parse({ "left-pad": "1", "base64-js": "2" }),
    result: { "left-pad": "1" },
    difference: {
      kind: "protective",
      reason: "`strict()` refuses the value, since an entry of the map would be lost in silence. " +
        "To keep such keys, give `additionalProperties` a schema.",
      error: /base64-js must have a name that matches/,
    },
  },
  {
    task: "Remove undeclared properties below a `$dynamicRef`",
    peer,
    theirs: () => {
      const tree = { next: { debug: true } };
      return createAjv2020({ removeAdditional: "all" }).validate(TREE, tree) && tree;
    },
    ours: () => JsonSchema.strict(TREE).parse({ next: { debug: true } }),
    result: { next: {} },
  },
  {
    task: "Decode a text whose `contentEncoding` has an unknown name",
    peer,
    theirs: () => createAjvWithFormats().validate(HEX, DAMAGED_HEX) && decodeHex(DAMAGED_HEX),
    ours: () => decodeHex(new JsonSchema<string>(HEX, { checkFormats: true }).parse(DAMAGED_HEX)),
    result: "pay 1",
    difference: {
      kind: "protective",
      reason: "`checkFormats` refuses a schema with an encoding that it cannot check, such as " +
        "`hex`. Ajv checks no encoding, so it accepts a damaged text, of which `Buffer.from()` " +
        'loses the rest in silence. Write `base16`, or add `"contentEncoding"` to `allowKeywords`.',
      error: /cannot be checked/,
    },
  },
  {
    task: "Use a schema with definitions as a part of another",
    peer,
    theirs: () =>
      createAjv().addSchema(IDS, "ids")
        .validate({ type: "object", properties: { ids: { $ref: "ids" } } }, { ids: [1] }),
    ours: () =>
      JsonSchema.strict({ type: "object", properties: { ids: JsonSchema.strict(IDS) } })
        .isValid({ ids: [1] }),
    result: true,
  },
  {
    task: "Coerce strings to the types of a schema",
    peer,
    theirs: () => changeWithAjv({ coerceTypes: true }, SERVER, { host: "a", port: "80" }),
    result: { host: "a", port: 80 },
    difference: {
      kind: "missing",
      reason: "`JsonSchema` never coerces. `validate()` of `web` converts the text of a request.",
    },
  },
  {
    task: "Define a format or a keyword that checks a value",
    peer,
    theirs: () =>
      createAjv().addFormat("sku", /^[A-Z]{3}$/).validate({ ...STRING, format: "sku" }, "a"),
    result: false,
    difference: { kind: "missing", reason: "Use `pattern`, or check the value after `parse()`." },
  },
  {
    task: "Compare two properties with `$data`",
    peer,
    theirs: () =>
      createAjv({ $data: true })
        .validate({ properties: { to: { minimum: { $data: "1/from" } } } }, { from: 2, to: 1 }),
    result: false,
    difference: { kind: "missing", reason: "Compare them after `parse()`." },
  },
  {
    task: "Load referenced schemas on demand",
    peer,
    theirs: async () => {
      const ajv = createAjv({ loadSchema: () => Promise.resolve(STRING) });
      return (await ajv.compileAsync({ $ref: "https://shop.example/name" }))("a");
    },
    result: true,
    difference: { kind: "missing", reason: "Load them first, and pass them in `documents`." },
  },
  {
    task: "Validate with draft 2019-09",
    peer,
    theirs: () =>
      new Ajv2019()
        .validate({ $schema: "https://json-schema.org/draft/2019-09/schema", ...STRING }, "a"),
    result: true,
    difference: {
      kind: "missing",
      reason:
        "Only drafts 2020-12 and 07 are implemented. Most schemas need only another `$schema`.",
    },
  },
  {
    task: "Validate with JSON Type Definition",
    peer,
    theirs: () => new AjvJtd().validate({ elements: { type: "uint8" } }, [1]),
    result: true,
    difference: { kind: "missing", reason: "Write a JSON Schema." },
  },
];
