/** Programs from npm that the checks use, each at a fixed version. */
import { join } from "@std/path";
import { existsSync, renameSync, rmSync } from "node:fs";
import { CACHE, writeFile } from "./build/compile.ts";
import { NPM, run } from "./_programs.ts";

const TOOLS = {
  bun: "bun@1.5.0",
  esbuild: "esbuild@0.28.2",
  pnpm: "pnpm@12.31.0",
  workerd: "workerd@1.20261217.1",
  yarn: "@yarnpkg/cli-dist@4.19.0",
};

/** Returns the path of a tool, which npm installs into the build's cache. */
export async function findTool(name: keyof typeof TOOLS): Promise<string> {
  const folder = join(CACHE, "tools", TOOLS[name].replace("/", "_"));
  const path = join(folder, "node_modules", ".bin", name);
  if (existsSync(path)) return path;
  rmSync(folder, { recursive: true, force: true });

  // Several tests may install it at once, and none may see half of it.
  const draft = `${folder}.${crypto.randomUUID()}`;
  try {
    writeFile(join(draft, "package.json"), "{}");
    await run(draft, [NPM, "install", "--prefer-offline", "--no-audit", TOOLS[name]]);
    renameSync(draft, folder);
  } catch (error) {
    if (!existsSync(path)) throw error;
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return path;
}
