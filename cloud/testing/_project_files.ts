/** The files of the project around the current folder, including its other workspaces. */
import { type Dirent, existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";

const FOREIGN_FOLDER =
  /^(?:\.(?!devcontainer$|docker$).*|node_modules|venv|examples?|fixtures|testdata|templates?)$/;
const ROOT_FILES = [".git", "package.json", "deno.json", "deno.jsonc", "pyproject.toml", "go.mod"];
const MAX_DEPTH = 4;
const MAX_FOLDERS = 2_000;
const MAX_FILE_BYTES = 1_000_000;

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    // The tests cannot read it either.
    return [];
  }
}

/** Returns a file's text, which is empty if the file is missing, unreadable or huge. */
export function textOf(path: string): string {
  try {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= MAX_FILE_BYTES ? readFileSync(path, "utf8") : "";
  } catch {
    return "";
  }
}

/** Returns the paths of the project's own folders in a folder. */
export function subfoldersOf(folder: string): string[] {
  return entriesOf(folder)
    .filter((entry) => entry.isDirectory() && !FOREIGN_FOLDER.test(entry.name))
    .map(({ name }) => join(folder, name));
}

/** Returns the folders above the current one in its repository. */
export function foldersAbove(): string[] {
  const folders: string[] = [];
  for (let folder = resolve("."); !existsSync(join(folder, ".git")); folder = dirname(folder)) {
    if (folder === dirname(folder)) return [];
    folders.push(relative(".", dirname(folder)));
  }
  return folders;
}

/** Returns the paths of the files, nearest first. Outside a project, no subfolder is searched. */
export function listProjectFiles(): string[] {
  const depths = new Map([".", ...foldersAbove()].map((folder) => [folder, 0]));
  const isProject = depths.size > 1 || ROOT_FILES.some((name) => existsSync(name));

  for (const [folder, depth] of isProject ? depths : []) {
    if (depth === MAX_DEPTH || depths.size >= MAX_FOLDERS) break;
    for (const path of subfoldersOf(folder).map((path) => relative(".", path) || ".")) {
      if (!depths.has(path)) depths.set(path, depth + 1);
    }
  }

  return [...depths.keys()].slice(0, MAX_FOLDERS).flatMap((folder) =>
    entriesOf(folder).filter((entry) => !entry.isDirectory()).map(({ name }) => join(folder, name))
  );
}
