/**
 * Monkey's bytecode VM beside its evaluator on `fib(35)`, in the book's spelling and the usual one. The engines take turns,
 * and the fastest of three runs counts.
 */
import { Monkey } from "../../parser/monkey/mod.ts";

const PROGRAMS = {
  "the book's": `let fib = fn(x) {
    if (x == 0) { 0 } else { if (x == 1) { return 1; } else { fib(x - 1) + fib(x - 2); } }
  };`,
  "the usual": "let fib = fn(n) { if (n < 2) { n } else { fib(n - 1) + fib(n - 2) } };",
};

function timeMs(engine: "eval" | "vm", program: string): number {
  const start = performance.now();
  const result = new Monkey({ engine }).run(`${program} fib(35)`);
  if (result !== 9227465) throw new Error(`Cannot trust the run: fib(35) gave ${result}`);
  return performance.now() - start;
}

for (const [name, program] of Object.entries(PROGRAMS)) {
  let [evalMs, vmMs] = [Infinity, Infinity];
  for (let round = 0; round < 3; round++) {
    evalMs = Math.min(evalMs, timeMs("eval", program));
    vmMs = Math.min(vmMs, timeMs("vm", program));
  }
  console.log(
    `${name} fib(35): evaluator ${evalMs.toFixed(0)} ms, VM ${vmMs.toFixed(0)} ms, ` +
      `${(evalMs / vmMs).toFixed(2)} times as fast`,
  );
}
