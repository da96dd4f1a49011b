import { assertEquals } from "@std/assert";
import { anySignal } from "./any_signal.ts";

Deno.test("anySignal() takes the reason of a source, and lets go of its sources when disposed of", () => {
  const first = new AbortController(), second = new AbortController();
  const sources = [first.signal, second.signal], ended = anySignal(sources);
  using running = anySignal(sources);
  ended[Symbol.dispose]();
  second.abort("stop");
  using late = anySignal(sources);
  assertEquals([ended, running, late].map(({ signal }) => signal.reason), [
    undefined,
    "stop",
    "stop",
  ]);
});
