import { assert, assertEquals, assertThrows } from "@std/assert";
import { JsonLinesParseStream, JsonParseStream, parse } from "./mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

Deno.test("A number kept as written stays so in `Response.json()`", async () => {
  const text = "[1.10,9007199254740993]";
  assertEquals(await Response.json(parse(text, { numbers: "source" })).text(), text);
});

Deno.test("`parse()` names the types that it takes when given an `ArrayBuffer`", () => {
  assertThrows(() => parse(bytes("1").buffer as never), TypeError, "Uint8Array");
});

Deno.test("`JsonLinesParseStream` with `onError` goes on after a broken line", async () => {
  const broken: number[] = [];
  const lines = new JsonLinesParseStream({ onError: (error) => void broken.push(error.line) });
  const values = await Array.fromAsync(ReadableStream.from([bytes("1\n{\n3")]).pipeThrough(lines));
  assertEquals([values, broken], [[1, 3], [2]]);
});

Deno.test("JSON streams over data in memory let timers run", async () => {
  const chunk = bytes(`"${"x".repeat(10_000)}"\n`);
  for (const stream of [new JsonParseStream({ multiple: true }), new JsonLinesParseStream()]) {
    let fired = false;
    setTimeout(() => fired = true, 1);
    const chunks = function* () {
      for (let i = 0; i < 100_000 && !fired; i++) yield chunk;
    };
    await ReadableStream.from(chunks()).pipeThrough(stream).pipeTo(new WritableStream());
    assert(fired);
  }
});

Deno.test("Strings with thousands of escapes are read whole, one after the other", () => {
  const value = { ["\t".repeat(1500)]: ["a\n".repeat(5000), "b"] };
  assertEquals(parse(JSON.stringify(value)), value);
  assertEquals(parse(JSON.stringify(value), { dialect: "jsonc" }), value);
});
