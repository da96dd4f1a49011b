/** Imports its arguments, and prints a line for each large table and each probe that this has made. */
import { Session } from "node:inspector/promises";
import process from "node:process";

/** A table with an entry for each byte is small. */
const MAX_REPEATS = 1_000;
const PROBED = ["Request", "Response", "Headers", "ReadableStream", "Function"];

function watch(owner, name) {
  owner[name] = new Proxy(owner[name], {
    construct(...parts) {
      const caller = new Error().stack.split("\n")[2];
      if (caller.includes("file:")) console.log(`new ${name} ${caller.trim()}`);
      return Reflect.construct(...parts);
    },
  });
}

for (const name of PROBED) watch(globalThis, name);
for (const name of ["Collator", "DateTimeFormat", "NumberFormat", "Segmenter"]) watch(Intl, name);
watch(WebAssembly, "Module");

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
for (const specifier of process.argv.slice(2)) await import(specifier);

const { result } = await session.post("Profiler.takePreciseCoverage");
for (const { url, functions } of result) {
  if (!url.startsWith("file:") || url === import.meta.url) continue;
  for (const { count, startOffset } of functions.flatMap(({ ranges }) => ranges)) {
    if (count > MAX_REPEATS) console.log(`${count} repeats at offset ${startOffset} of ${url}`);
  }
}
