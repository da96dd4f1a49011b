/** The files behind the names of programs. */
import { existsSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { startsNode } from "../parallel/preload/program_kinds.ts";
import { textOf } from "./_project_files.ts";

/** Lists the folders that a package manager puts before `PATH`, nearest first. */
export function listPackageFolders(start: string): string[] {
  const folders: string[] = [];
  for (let folder = resolve(start);; folder = dirname(folder)) {
    folders.push(join(folder, "node_modules", ".bin"));
    if (folder === dirname(folder)) return folders;
  }
}

/** Returns the path of a program in the first of some folders that has it. */
export function findProgram(name: string, folders: readonly string[]): string | undefined {
  return folders.flatMap((folder) => [join(folder, name), join(folder, `${name}.exe`)])
    .find((path) => existsSync(path));
}

/** Tells whether a name stands for a script of Node.js, among the project's packages or in `PATH`. */
export function isNodeScript(name: string, folder: string, path = ""): boolean {
  const found = findProgram(name, [...listPackageFolders(folder), ...path.split(delimiter)]);
  return found !== undefined && startsNode(found, textOf(found));
}
