import { applyDelta, DeltaIndex } from "./delta.ts";

const lines = Array.from({ length: 2_000 }, (_, index) => `const value${index} = ${index};\n`);
const base = new TextEncoder().encode(lines.join(""));
const target = new TextEncoder().encode(lines.filter((_, index) => index % 50 !== 0).join(""));
const delta = new DeltaIndex(base).make(target)!;

Deno.bench("`DeltaIndex` makes the delta of two files of 2,000 lines", () => {
  new DeltaIndex(base).make(target);
});

Deno.bench("`applyDelta()` rebuilds a file of 2,000 lines", () => {
  applyDelta(base, delta);
});
