/** The writer of declared responses beside fast-json-stringify. Both leave out undeclared properties. */
import { assertEquals } from "@std/assert";
import fastJsonStringify from "npm:fast-json-stringify@8.0.5";
import { CALLS_BEFORE_COMPILING } from "../../parser/json/compiled/when_hot.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { jsonText } from "../../web/response/json_text.ts";
import { flatten, printRatios } from "../_turns.ts";

const string = { type: "string" };
const integer = { type: "integer" };
const listOf = (items: object) => ({ type: "array", items });
const object = (properties: object) => ({
  type: "object",
  properties,
  required: Object.keys(properties),
});
const list = <T>(length: number, make: (id: number) => T) =>
  Array.from({ length }, (_, id) => make(id));

const User = object({
  id: integer,
  name: string,
  email: string,
  isActive: { type: "boolean" },
  score: { type: "number" },
});
const user = (id: number) => ({
  id,
  name: `User ${id}`,
  email: `user${id}@example.com`,
  isActive: id % 3 > 0,
  score: id * 1.25,
  passwordHash: "undeclared",
});

const Post = object({
  id: integer,
  title: string,
  by: User,
  tags: listOf(string),
  comments: listOf(object({ id: integer, body: string })),
});
const post = (id: number) => ({
  id,
  title: `How to brew tea, part ${id}`,
  by: user(id),
  tags: ["tea", "kitchen"],
  comments: list(3, (at) => ({ id: at, body: `Thanks, ${at ? "that" : '"that"'} worked for me.` })),
});

const Event = object({
  id: integer,
  at: { type: "string", format: "date-time" },
  note: { type: ["string", "null"] },
});
const event = (id: number) => ({ id, at: new Date(1.7e12 + id * 1e7), note: id % 2 ? "ok" : null });

const CASES: Record<string, [schema: object, value: unknown]> = {
  "one record": [User, user(1)],
  "20 records": [listOf(User), list(20, user)],
  "1,000 records": [listOf(User), list(1_000, user)],
  "20 nested records": [listOf(Post), list(20, post)],
  "100 records with dates": [listOf(Event), list(100, event)],
  "1,000 integers": [listOf(integer), list(1_000, (id) => id * 37)],
  "1,000 strings": [listOf(string), list(1_000, (id) => `tag-${id}`)],
};

await printRatios(
  "fast-json-stringify",
  Object.entries(CASES).map(([title, [schema, value]]) => {
    const write = JsonSchema.strict(schema)["~writer"](jsonText);
    const peer = fastJsonStringify(schema);
    for (let call = 0; call < CALLS_BEFORE_COMPILING; call++) write(value);
    assertEquals(write(value), peer(value));
    return { title, ours: () => flatten(write(value)!), theirs: () => flatten(peer(value)) };
  }),
);
