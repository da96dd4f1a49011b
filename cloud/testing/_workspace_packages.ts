/** Searches the workspace of Deno, npm, pnpm, Yarn or Bun that the current folder belongs to. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { listDenoImports, listMembers } from "../compose/deno_tasks.ts";
import { readManifest } from "../compose/package_scripts.ts";
import { subfoldersOf } from "./_project_files.ts";

const MAX_FOLDERS = 2_000;
/** A package of npm goes by its name, and others keep their registry, as in `jsr:@db/redis`. */
const SPECIFIER =
  /^(?:npm:\/?|(?<registry>jsr:|https:\/\/deno\.land\/x\/)\/?)(?<name>(?:@[^/]+\/)?[^@/]+)/;

function listDependenciesIn(folder: string): string[] {
  const imported = listDenoImports(folder).flatMap((specifier) => {
    const { registry = "", name } = SPECIFIER.exec(specifier)?.groups ?? {};
    return name === undefined ? [] : registry + name;
  });
  return [...readManifest(folder).dependencies, ...imported];
}

function isWorkspace(folder: string): boolean {
  if (existsSync(join(folder, "pnpm-workspace.yaml")) || listMembers(folder).length > 0) {
    return true;
  }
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

/** Returns each package's dependencies by its path in the workspace, or by `.` for the current one or the root. */
export function listDependencies(): [path: string, names: string[]][] {
  const root = findRoot();
  const queue = root === undefined ? [] : [root];
  for (const folder of queue) {
    queue.push(...subfoldersOf(folder).slice(0, MAX_FOLDERS - queue.length));
  }

  return [
    [".", listDependenciesIn(".")],
    ...queue.map((folder): [string, string[]] => [
      relative(root!, folder) || ".",
      listDependenciesIn(folder),
    ]),
  ];
}

/** Returns the path of a package with such a dependency. */
export function findDependent(dependency: RegExp): string | undefined {
  return listDependencies().find(([, names]) => names.some((name) => dependency.test(name)))?.[0];
}
