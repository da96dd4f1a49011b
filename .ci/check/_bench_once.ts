/** Replaces `Deno.bench()` for a program that imports this first, so that it can run each benchmark once. */
import { definitionOf } from "../test/definition.ts";

const benchmarks: Deno.BenchDefinition[] = [];
Object.assign(Deno, {
  bench: (...args: unknown[]) =>
    benchmarks.push(definitionOf(args) as unknown as Deno.BenchDefinition),
});

/** Runs the benchmarks, and prints the name of each. */
export async function runOnce(): Promise<void> {
  for (const { name, fn } of benchmarks) {
    const result = fn({ name, origin: "", start() {}, end() {} });
    if (result instanceof Promise && fn.constructor.name !== "AsyncFunction") {
      throw new Error(`\`deno bench\` waits only for an async function: ${name}`);
    }
    await result;
    console.log(name);
  }
}
