import { JsonSchema } from "./schema.ts";

const schema = JsonSchema.strict({
  type: "object",
  properties: {
    name: { type: "string", minLength: 1 },
    age: { type: "integer", minimum: 0 },
    tags: { type: "array", items: { type: "string" } },
  },
  required: ["name", "age"],
});

Deno.bench("`JsonSchema.parse()` accepts an object", () => {
  schema.parse({ name: "Ada", age: 36, tags: ["new", "paying"] });
});

Deno.bench("`JsonSchema.validate()` reports two issues", () => {
  schema.validate({ name: "", age: -1 });
});
