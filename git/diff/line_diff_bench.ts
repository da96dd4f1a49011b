import { diffLines } from "./line_diff.ts";

/** A file of 1,000 lines, of which each `period`th has another value. */
function sourceFile(period: number): Uint8Array {
  const lines = Array.from(
    { length: 1_000 },
    (_, index) => `const value${index} = ${(index + 1) % period === 0 ? "changed" : index};\n`,
  );
  return new TextEncoder().encode(lines.join(""));
}

const before = sourceFile(Infinity);

for (const changes of [10, 250]) {
  const after = sourceFile(1_000 / changes);
  Deno.bench(`\`diffLines()\` finds ${changes} changes in 1,000 lines`, () => {
    diffLines(before, after);
  });
}
