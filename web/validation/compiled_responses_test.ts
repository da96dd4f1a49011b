// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import {
  CALLS_BEFORE_COMPILING,
  CASES,
  drawCases,
} from "../../parser/json/compiled/_test_cases.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App } from "../app.ts";
import { validate } from "./validate.ts";

function routeOf(schema) {
  let body;
  let logged;
  let handler;
  try {
    handler = validate({ responses: { 200: schema } }, (c) => c.json(body));
  } catch (error) {
    // A drawn schema may name a property only in a condition, which no response's schema may do.
    if (/only in an "if"/.test(error.message)) return undefined;
    throw error;
  }
  const app = new App({ logError: (error) => logged = error.message }).get("/", handler);
  return async (value) => {
    body = value;
    const response = await app.request("/");
    return response.ok ? [await response.text(), ...response.headers] : logged;
  };
}

Deno.test("A strict route sends the same before and after its schema is compiled (seeded)", async () => {
  const schemas = new RefusalCounter("response schemas to compile");
  const responses = new RefusalCounter("responses, valid or not");
  let reads = 0;
  let quick = 0;
  for (const { source, values, name } of drawCases()) {
    const schema = JsonSchema.strict(source);
    const judge = schema["~judge"].bind(schema);
    schema["~judge"] = () => (reads++, judge());
    const send = routeOf(schema);
    schemas.count({ isRefused: send === undefined });
    if (send === undefined) continue;

    const expected = [];
    for (const value of values) expected.push(await send(value));
    for (let call = values.length; call < CALLS_BEFORE_COMPILING; call++) await send(null);

    for (const [at, value] of values.entries()) {
      reads = 0;
      const sent = await send(value);
      assertEquals(sent, expected[at], `value ${at} of ${name}`);
      responses.count({ isRefused: !Array.isArray(sent) });
      if (reads === 0 && Array.isArray(sent)) quick++;
    }
  }

  schemas.check(0);
  responses.check(25.6);
  if (IS_SHORT_FORM) assert(quick > CASES, `${quick} responses were written by generated code`);
});
