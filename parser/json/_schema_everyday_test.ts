import { assert, assertEquals } from "@std/assert";
import { isEverydaySchema } from "./_schema_everyday.ts";
import { KEYWORDS, SCHEMA_07, SCHEMA_2020_12 } from "./_schema_meta.ts";
import { JsonSchema } from "./schema.ts";

const VALUES: readonly unknown[] = [
  ...[undefined, null, true, 0, -1, 1.5, NaN, Infinity, 1n, "", "string", "text", new Date(0)],
  ...[[], new Array(1), [1], ["a"], ["a", "a"], ["null", "string"], ["null", "null"], [null]],
  ...[[{}], [true, { type: 1 }], {}, { type: "null" }, { type: 1 }, { a: {} }, { a: 1 }],
  { a: { minLength: -1 } },
];

Deno.test("`isEverydaySchema()` accepts nothing that a metaschema refuses", () => {
  const metaschemas = [SCHEMA_2020_12, SCHEMA_07].map(($ref) => new JsonSchema({ $ref }));
  const parts = KEYWORDS.flatMap((keyword) => VALUES.map((value) => ({ [keyword]: value })));
  const accepted = parts
    .flatMap((part) => [part, { items: part }, { properties: { a: part } }, { anyOf: [{}, part] }])
    .filter(isEverydaySchema);

  assert(accepted.length > 400, `Only ${accepted.length} schemas were accepted`);
  for (const metaschema of metaschemas) {
    assertEquals(accepted.filter((schema) => !metaschema.isValid(schema)), []);
  }
});

Deno.test("`isEverydaySchema()` gives up on a schema that contains itself", () => {
  const schema: Record<string, unknown> = { type: "array" };
  schema["items"] = schema;
  assertEquals(isEverydaySchema(schema), false);
});
