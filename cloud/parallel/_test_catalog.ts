// @ts-nocheck: tests need no type annotations
/** Asks an installed Vitest and its Node.js for all that a test file can use or change. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { folderWith } from "../testing/_test_folder.ts";

/** It shares no code with the preload, and so none of its omissions. */
const PROBE = `
import { writeFileSync } from "node:fs";
import { builtinModules, createRequire } from "node:module";
import * as api from "vitest";

function listApi() {
  const members = ["vi", "expect", "test", "describe"].flatMap((part) =>
    Object.getOwnPropertyNames(api[part]).filter((name) => typeof api[part][name] === "function")
      .map((name) => part + "." + name));
  const links = /^(test|describe)\\.(fn|\\w+Context)$/;
  return [...Object.keys(api), ...members.filter((name) => !links.test(name))];
}

function listBuiltIns() {
  const require = createRequire(import.meta.url);
  const names = builtinModules.filter((name) => !/^_|^node:|^(domain|repl|sys)$/.test(name));
  const queue = new Map([[globalThis, ["globalThis"]], ...names.map((name) => [require(name), [name]])]);
  const places = [];

  for (const [object, path] of queue) {
    if (Object.isExtensible(object)) places.push([...path, "leaked"]);
    const isPrototype = path.at(-1) === "prototype";
    // An instance such as \`performance\` inherits its members.
    const parent = typeof object === "object" && !isPrototype && Object.getPrototypeOf(object);
    const inherited = parent && ![Object.prototype, Array.prototype].includes(parent) ? parent : {};
    const members = { ...Object.getOwnPropertyDescriptors(inherited), ...Object.getOwnPropertyDescriptors(object) };

    for (const [key, { get, writable }] of Object.entries(members)) {
      if (/^_|^(constructor|env|channel|mainModule)$/.test(key) || (get && isPrototype)) continue;
      let value;
      try { value = object[key]; } catch {}
      if (Object(value) !== value) continue;

      const isFunction = typeof value === "function";
      if (isFunction && writable && key !== "prototype") places.push([...path, key]);
      const isEntered = !isFunction || /^[A-Z]/.test(key) || Object.keys(value).length > 0;
      if (isEntered && !queue.has(value)) queue.set(value, [...path, key]);
    }
  }
  return places;
}

api.test("lists", () => {
  writeFileSync("catalog.json", JSON.stringify({ api: listApi(), builtIns: listBuiltIns() }));
}, 200_000);`;

const catalogs = new Map();

/**
 * Returns the names of Vitest's `api`, such as `vi.fn`, and the paths of the `builtIns` that a file can assign,
 * such as `["dns", "promises", "lookup"]`. A path that ends in `leaked` is that of a new property.
 */
export async function catalogOf(modules) {
  if (catalogs.has(modules)) return catalogs.get(modules);

  using folder = folderWith({ "package.json": "{}", "probe.test.mjs": PROBE });
  Deno.symlinkSync(modules, join(folder.path, "node_modules"));
  const { success, stderr } = await new Deno.Command("sh", {
    args: ["-c", "vitest run"],
    cwd: folder.path,
    env: { PATH: `${join(modules, ".bin")}:${Deno.env.get("PATH")}` },
  }).output();
  assertEquals(success, true, new TextDecoder().decode(stderr));

  catalogs.set(modules, JSON.parse(Deno.readTextFileSync(join(folder.path, "catalog.json"))));
  return catalogs.get(modules);
}
