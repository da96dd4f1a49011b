// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { inspect, Monkey, parseMonkey } from "./mod.ts";

Deno.test("Monkey assigns to an outer name that the function declares later", () => {
  const programs = [
    "fn(x) { fn() { x = 2; let x = 0; }(); x }(1)",
    "fn(x) { fn() { let x = fn() { x = 2 }(); }(); x }(1)",
  ];
  const actual = programs.flatMap((text) =>
    ["eval", "vm", "jit", "wasm"].map((engine) => inspect(new Monkey({ engine }).run(text)))
  );
  assertEquals(actual, Array(8).fill("2"));
});

Deno.test("Monkey reports the errors after a bracket that never closes", () => {
  assertEquals(parseMonkey("let = (1;\nlet b = ;").diagnostics.length, 2);
});
