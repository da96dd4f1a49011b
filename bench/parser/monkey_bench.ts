/**
 * Monkey by engine on a doubly recursive `fibonacci(35)`: 29,860,703 calls with 64-bit integers,
 * counted steps and a checked depth. The peer is the same function written in JavaScript, which has
 * none of these.
 */
import { Monkey, type MonkeyEngine } from "../../parser/monkey/mod.ts";

const PROGRAM = `let fibonacci = fn(n) {
  if (n < 2) { n } else { fibonacci(n - 2) + fibonacci(n - 1) }
};
`;

function fibonacci(n: number): number {
  return n < 2 ? n : fibonacci(n - 2) + fibonacci(n - 1);
}

function check(result: unknown): void {
  if (result !== 9227465) throw new Error(`Cannot trust the run: fibonacci(35) gave ${result}`);
}

for (const engine of ["auto", "wasm", "jit", "vm", "eval"] as MonkeyEngine[]) {
  const group = `monkey: fibonacci(35) with ${engine}`;
  const monkey = new Monkey({ engine });
  monkey.run(`${PROGRAM} fibonacci(15)`);
  Deno.bench({
    name: "groundwork",
    group,
    baseline: true,
    n: 3,
    warmup: 1,
    fn: () => check(monkey.run("fibonacci(35)")),
  });
  Deno.bench({
    name: "hand-written JavaScript",
    group,
    n: 3,
    warmup: 1,
    fn: () => check(fibonacci(35)),
  });
}
