/**
 * Times the first calls of each row in a file for `deno bench`, which reports only warm ones. It uses
 * the same clock, and prints the same JSON.
 */
import { resolve, toFileUrl } from "@std/path";
import { COLD_MICROSECONDS } from "./_contests.ts";

const rows: Deno.BenchDefinition[] = [];
Object.assign(Deno, {
  bench(...parts: unknown[]): void {
    const fields = parts.map((part) => typeof part === "string" ? { name: part } : part);
    rows.push(Object.assign({ fn: parts.at(-1) }, ...fields));
  },
});
await import(toFileUrl(resolve(Deno.args[0]!)).href);

async function timeFirstCalls({ name, fn }: Deno.BenchDefinition): Promise<number> {
  let startMs = 0;
  let endMs: number | undefined;
  const context = {
    name,
    origin: Deno.args[0]!,
    start: () => void (startMs = performance.now()),
    end: () => void (endMs = performance.now()),
  };

  let totalMs = 0;
  let calls = 0;
  const limitMs = performance.now() + COLD_MICROSECONDS / 1_000;
  do {
    endMs = undefined;
    context.start();
    const result = fn(context);
    if (typeof result?.then === "function") await result;
    totalMs += (endMs ?? performance.now()) - startMs;
    calls++;
  } while (performance.now() < limitMs);
  return totalMs * 1e6 / calls;
}

const benches = [];
for (const row of rows.filter(({ ignore }) => !ignore)) {
  const results = [{ ok: { avg: await timeFirstCalls(row) } }];
  benches.push({ name: row.name, group: row.group ?? null, results });
}
console.log(JSON.stringify({ benches }, null, 1));
// The files leave their servers running.
Deno.exit(0);
