import { assertEquals } from "@std/assert";
import { LazySignal } from "./lazy_signal.ts";

Deno.test("`LazySignal` calls each remaining listener once", () => {
  const signal = new LazySignal();
  const calls: unknown[] = [];
  const removed = () => calls.push("removed");
  signal.addEventListener("abort", () => signal.removeEventListener("abort", removed));
  signal.addEventListener("abort", removed);
  signal.addEventListener("abort", () => calls.push(signal.reason));

  signal.abort("first");
  signal.abort("second");
  assertEquals(calls, ["first"]);
});

Deno.test("`LazySignal.native` aborts whether it is made before or after the abort", () => {
  const early = new LazySignal();
  const late = new LazySignal();
  const { native } = early;

  early.abort("gone");
  late.abort("gone");
  assertEquals([native.reason, late.native.reason], ["gone", "gone"]);
});
