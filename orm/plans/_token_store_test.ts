// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { MAX_WEIGHT, TokenStore } from "./_token_store.ts";

Deno.test("`TokenStore` tells keys apart by each token's type and by their number", () => {
  const store = new TokenStore();
  const keys = [["a"], ["a", 1], ["a", "1"], ["a", undefined], ["a", null], ["a", {}]];
  keys.forEach((key, at) => store.set(key, at));

  assertEquals(keys.map((key) => store.get(key)), [0, 1, 2, 3, 4, 5]);
  assertEquals([store.get([]), store.get(["a", {}])], [undefined, undefined]);
});

Deno.test("`TokenStore` starts anew when it is full, and refuses a key that would fill it", () => {
  const store = new TokenStore();
  for (let key = 0; key <= MAX_WEIGHT; key++) store.set([key], key);
  assertEquals([store.get([0]), store.get([MAX_WEIGHT])], [undefined, MAX_WEIGHT]);

  const long = "x".repeat(MAX_WEIGHT * 100);
  store.set([long], "long");
  assertEquals([store.get([long]), store.get([MAX_WEIGHT])], [undefined, MAX_WEIGHT]);
});
