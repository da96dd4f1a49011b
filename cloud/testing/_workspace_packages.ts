/** Searches the workspace of npm, pnpm, Yarn or Bun that the current folder belongs to. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { readManifest } from "../compose/package_scripts.ts";
import { subfoldersOf } from "./_project_files.ts";

const MAX_FOLDERS = 2_000;

function isWorkspace(folder: string): boolean {
  if (existsSync(join(folder, "pnpm-workspace.yaml"))) return true;
  try {
    return /"workspaces"\s*:/.test(readFileSync(join(folder, "package.json"), "utf8"));
  } catch {
    return false;
  }
}

function findRoot(): string | undefined {
  for (let folder = resolve(".");; folder = dirname(folder)) {
    if (isWorkspace(folder)) return folder;
    if (folder === dirname(folder) || existsSync(join(folder, ".git"))) return undefined;
  }
}

/** Returns a package with such a dependency: its path in the workspace, or `.` for the current one or the root. */
export function findDependent(dependency: RegExp): string | undefined {
  const hasIt = (folder: string) =>
    readManifest(folder).dependencies.some((name) => dependency.test(name));
  if (hasIt(".")) return ".";
  const root = findRoot();
  if (root === undefined) return undefined;

  const queue = [root];
  for (const folder of queue) {
    if (hasIt(folder)) return relative(root, folder) || ".";
    queue.push(...subfoldersOf(folder).slice(0, MAX_FOLDERS - queue.length));
  }
  return undefined;
}
