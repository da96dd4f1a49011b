/** The packages of a checkout of denoland/std, as JSR would serve them. */
import { join, relative } from "@std/path";
import { readdirSync } from "node:fs";
import type { Package } from "./jsr_workspace.ts";

/** Names the checkout whose packages the stand-in for JSR serves in place of the facades. */
export const REAL_STD_VARIABLE = "GROUNDWORK_REAL_STD";

const BARE_IMPORT = /(?<=(?:from|import) ")@std\/[\w-]+/g;

function readJson(path: string): Record<string, unknown> {
  return JSON.parse(Deno.readTextFileSync(path));
}

function listModules(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /(?<!_test)\.(?:m?js|ts|json)$/.test(entry.name))
    .map(({ parentPath, name }) => relative(folder, join(parentPath, name)).replaceAll("\\", "/"));
}

export function realStdPackages(checkout: string): Package[] {
  const folders = readJson(join(checkout, "deno.json"))["workspace"] as string[];
  const members = folders.map((folder) => ({
    ...readJson(join(checkout, folder, "deno.json")) as Omit<Package, "files">,
    folder: join(checkout, folder),
  }));
  const versions = new Map(members.map(({ name, version }) => [name, version]));

  return members.map(({ name, version, exports, folder }) => {
    // As at publication, an import of another package gets that package's version.
    const read = (path: string) =>
      Deno.readTextFileSync(join(folder, path))
        .replaceAll(BARE_IMPORT, (other) => `jsr:${other}@^${versions.get(other)}`);
    const files = new Map(listModules(folder).map((path) => [path, read(path)]));
    return { name, version, exports, files };
  });
}
