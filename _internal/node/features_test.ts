// On Deno this pins the standard's results. On Node.js the build redirects each call to `features.ts`.
import { assertEquals, assertThrows } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";

Deno.test("bytes become Base64 and hexadecimal digits, and come back", () => {
  const bytes = Uint8Array.of(0, 251, 255, 254, 1).subarray(1);
  assertEquals([bytes.toHex(), bytes.toBase64()], ["fbfffe01", "+//+AQ=="]);
  assertEquals(bytes.toBase64({ alphabet: "base64url" }), "-__-AQ==");
  assertEquals(bytes.toBase64({ omitPadding: true }), "+//+AQ");
  assertEquals(Uint8Array.fromBase64("+//+\nAQ"), bytes);
  assertEquals(Uint8Array.fromHex("FBfffe01"), bytes);
  for (const text of ["A", "AQ=", "-__-"]) {
    assertThrows(() => Uint8Array.fromBase64(text), SyntaxError);
  }
  assertThrows(() => Uint8Array.fromHex("abc"), SyntaxError);
});

Deno.test("the methods of sets keep the standard's order", () => {
  const [own, other] = [new Set([1, 2, 3]), new Set([3, 2])];
  assertEquals([...own.intersection(other)], [3, 2]);
  assertEquals([...own.symmetricDifference(new Set([4, 1]))], [2, 3, 4]);
});

Deno.test("the methods of iterators are lazy, and close their source", () => {
  const events: unknown[] = [];
  function* count() {
    try {
      for (let next = 0;; next++) yield (events.push(next), next);
    } finally {
      events.push("closed");
    }
  }
  assertEquals(count().drop(1).map((n, index) => n * 10 + index).take(2).toArray(), [10, 21]);
  assertEquals(events, [0, 1, 2, "closed"]);
});

Deno.test("`Array.fromAsync()` keeps its caller's async context", async () => {
  const users = new AsyncLocalStorage();
  async function* readTwice() {
    yield users.getStore();
    yield users.getStore();
  }
  const collect = () => Array.fromAsync(readTwice(), (user) => [user, users.getStore()]);
  assertEquals(await users.run("ada", collect), [["ada", "ada"], ["ada", "ada"]]);
});

Deno.test("`RegExp.escape()` makes any text match only itself, also in a class", () => {
  const ascii = String.fromCharCode(...Array(128).keys());
  for (const flags of ["", "u", "v"]) {
    const whole = new RegExp(`^(a)\\1${RegExp.escape(`1${ascii}é😀`)}$`, flags);
    assertEquals(whole.test(`aa1${ascii}é😀`), true);
    assertEquals(new RegExp(`[${RegExp.escape("a-c")}]`, flags).test("b"), false);
  }
  assertEquals(new RegExp(RegExp.escape("a.c")).test("abc"), false);
});

Deno.test("`getFloat16()` reads each class of half-precision floats", () => {
  const bits = Uint8Array.fromHex("3c00c00000017bff7c007e008000");
  const view = new DataView(bits.buffer);
  assertEquals(
    Array.from({ length: 7 }, (_, index) => view.getFloat16(2 * index)),
    [1, -2, 2 ** -24, 65_504, Infinity, NaN, -0],
  );
  assertEquals(view.getFloat16(0, true), 60 * 2 ** -24);
});
