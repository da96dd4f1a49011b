/**
 * Runs a bundle of the npm package with V8's code cache, which Node.js 20 offers only for scripts.
 * Compiling is about a third of the time that a service for tests takes to start.
 */
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

// An `import` would read every export of these modules, and so load much that is never used.
const require = createRequire(import.meta.url);
const fs: typeof import("node:fs") = require("node:fs");
const { Script }: typeof import("node:vm") = require("node:vm");
const { arch, pid, versions }: typeof import("node:process") = require("node:process");
const { threadId }: typeof import("node:worker_threads") = require("node:worker_threads");

/** Inside the package, so that only those who can change its code can change the cache. */
const CACHE = new URL("../../node_modules/.cache/", import.meta.url);

/** Calls a function that may fail because the cache is missing or cannot be written. */
function attempt<Result>(use: () => Result): Result | undefined {
  try {
    return use();
  } catch {
    return undefined;
  }
}

/**
 * Runs the script beside the module `meta`, whose value is an async function of `require` and
 * `import.meta`. `hash` identifies its text, which V8 does not check.
 */
export async function runCachedScript(meta: ImportMeta, hash: string): Promise<void> {
  const filename = fileURLToPath(meta.url.replace(/\.js(?:\?.*)?$/, ".script.js"));
  // Deno would ask for the permission to write.
  const file = "deno" in versions ? undefined : new URL(`${hash}-${versions.v8}-${arch}`, CACHE);
  const cachedData = file && attempt(() => fs.readFileSync(file));
  const script = new Script(fs.readFileSync(filename, "utf8"), { filename, cachedData });
  await script.runInThisContext()(require, meta);
  if (file === undefined || cachedData !== undefined && !script.cachedDataRejected) return;
  // Made now, it includes the functions that the start has called.
  attempt(() => {
    const partial = new URL(`${file}.${pid}.${threadId}`);
    fs.mkdirSync(CACHE, { recursive: true });
    fs.writeFileSync(partial, script.createCachedData(), { flush: true });
    fs.renameSync(partial, file);
  });
}
