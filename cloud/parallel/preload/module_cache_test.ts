import { assertEquals } from "@std/assert";
import { createRequire } from "node:module";
import process from "node:process";
import { ModuleCache } from "./module_cache.ts";

Deno.test("`ModuleCache` sees replaced exports, but not those that a getter makes anew", () => {
  const { cache } = createRequire(process.execPath);
  const path = "/app/node_modules/logger/index.js";
  const module = Object.defineProperty({}, "exports", { get: () => ({}), configurable: true });
  cache[path] = module as NodeJS.Module;
  try {
    const known = new ModuleCache();
    assertEquals(known.hasChanged(), false);
    Object.defineProperty(module, "exports", { value: {} });
    assertEquals(known.hasChanged(), true);
  } finally {
    delete cache[path];
  }
});
