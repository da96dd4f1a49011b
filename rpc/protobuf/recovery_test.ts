// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { parseProto } from "./mod.ts";

Deno.test("A `.proto` file has the errors after a bracket that never closes", async () => {
  const text = "message A { optional int32 = [1; }\nmessage B { optional int32 b = ; }";
  const { diagnostics } = await parseProto(text).catch((error) => error);
  assertEquals(diagnostics.map(({ span }) => text.slice(span.start, span.end)), ["=", ";"]);
});
