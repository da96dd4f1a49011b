// @ts-nocheck: tests need no type annotations
/** The test runners that `--parallel` knows, and their installation. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import process from "node:process";
import { pinnedVersion } from "../../_internal/testing/pinned.ts";
import { folderWith } from "../testing/_test_folder.ts";

const NODE_PACKAGE = `node-linux-${process.arch}`;

/** Major versions of the runners, each with a version of Node.js that it runs on. */
export const GENERATIONS = [
  { node: 20, vitest: 1, jest: 27, mocha: 9, ava: 5 },
  { node: 20, vitest: 2, jest: 28, mocha: 10, ava: 6 },
  { node: 22, vitest: 3, jest: 29, mocha: 11, ava: 7 },
  { node: 22, vitest: 4, jest: 30, mocha: 12 },
  { node: 24, vitest: 5, ava: 8 },
];

/** Installs major versions of Node.js and of packages. Deno does that in a fraction of npm's time. */
export async function install({ node, ...packages }) {
  const dependencies = { ...packages, [NODE_PACKAGE]: node };
  const text = JSON.stringify(
    { dependencies },
    (name, value) => Number.isInteger(value) ? pinnedVersion(name, value) : value,
  );
  const folder = folderWith({ "package.json": text });

  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["install"],
    cwd: folder.path,
  }).output();
  assertEquals(success, true, new TextDecoder().decode(stderr));
  return { ...folder, modules: join(folder.path, "node_modules") };
}

/** Installations that several projects share. */
export class Installations {
  #folders = new Map();

  /** Returns a `node_modules` folder with these major versions. */
  async modulesFor(packages) {
    const key = JSON.stringify(packages);
    if (!this.#folders.has(key)) this.#folders.set(key, await install(packages));
    return this.#folders.get(key).modules;
  }

  [Symbol.dispose]() {
    for (const folder of this.#folders.values()) folder[Symbol.dispose]();
  }
}
