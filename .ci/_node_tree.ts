/** Puts the tests and the manual's examples, compiled for Node.js, into an unpacked tarball. */
import { dirname, join } from "@std/path/posix";
import { cpSync, existsSync, symlinkSync } from "node:fs";
import { CACHE, compileScript, vendorStd, writeFile } from "./_compile.ts";
import { NPM, run } from "./_installed.ts";
import type { Linked } from "./_link.ts";
import { finalText } from "./pack.ts";
import { listFiles, listPublished, ROOT } from "./_project.ts";

const STD_FOLDER = "_test_std";
const NPM_SPECIFIER = /"npm:((?:@[\w-]+\/)?[\w.-]+)@([\w.^~]+)([^"]*)"/g;
const RELATIVE_SCRIPT = /"(\.{1,2}\/[^"]+)\.[jt]s"/g;

/** Installs packages under aliases, since tests use several versions of some. */
async function installPackages(tree: string, packages: Map<string, string>): Promise<void> {
  const folder = join(CACHE, "packages");
  const missing = [...packages].filter(([alias]) =>
    !existsSync(join(folder, "node_modules", alias))
  );
  if (missing.length > 0) {
    if (!existsSync(join(folder, "package.json"))) writeFile(join(folder, "package.json"), "{}");
    const flags = ["--prefer-offline", "--no-audit", "--ignore-scripts", "--legacy-peer-deps"];
    await run(folder, [NPM, "install", ...flags, ...missing.map((pair) => pair.join("@npm:"))]);
  }
  if (packages.size > 0) {
    symlinkSync(join(folder, "node_modules"), join(tree, "node_modules"), "junction");
  }
}

/** Makes each module of the package importable, by adding exports to the chunks that hold them. */
export function exposeModules(tree: string, linked: Linked): void {
  for (const [path, code] of linked.files) {
    const file = join(tree, path);
    if (!existsSync(file) || Deno.readTextFileSync(file) !== finalText(code)) {
      throw new Error(`The tarball's ${path} is from other sources: run \`deno task pack\` again`);
    }
  }
  for (const [path, code] of linked.forTests()) writeFile(join(tree, path), finalText(code));
}

/**
 * Compiles `sources`, and the helpers that they import, as the package was compiled. The package's
 * own code stays as the tarball has it.
 */
export async function addTests(
  tree: string,
  sources: Map<string, string>,
  std: string[],
): Promise<void> {
  const published = new Set(listPublished());
  for (const path of listFiles()) {
    if (!published.has(path) && !existsSync(join(tree, path)) && !path.endsWith(".ts")) {
      cpSync(join(ROOT, path), join(tree, path));
    }
  }
  const pending = new Map(sources);
  const scripts: string[] = [];
  const packages = new Map<string, string>();
  for (const [path, source] of pending) {
    const code = compileScript(path, source, STD_FOLDER).replaceAll(/(?<=\w)\.ts\?(?=\w)/g, ".js?")
      .replaceAll(
        NPM_SPECIFIER,
        (_, name: string, version: string, rest: string) => {
          const alias = `${name}-${version}`.replaceAll(/[^\w.-]/g, "");
          packages.set(alias, `${name}@${version}`);
          return `"${alias}${rest}"`;
        },
      );
    for (const [, target] of code.matchAll(RELATIVE_SCRIPT)) {
      const helper = join(dirname(path), `${target}.ts`);
      if (published.has(helper) || pending.has(helper) || !existsSync(join(ROOT, helper))) continue;
      pending.set(helper, Deno.readTextFileSync(join(ROOT, helper)));
    }
    scripts.push(code);
    writeFile(join(tree, path.replace(/ts$/, "js")), code);
  }
  const [vendored] = await Promise.all([
    vendorStd(STD_FOLDER, [...scripts, `/${STD_FOLDER}/assert.js"`], std),
    installPackages(tree, packages),
  ]);
  for (const [path, code] of vendored) writeFile(join(tree, path), code);
}
