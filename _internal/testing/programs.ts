/** Other programs that tests need. */
import { statSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import { setting } from "./settings.ts";

/** Where Debian puts servers, which an ordinary user's `PATH` leaves out. */
const SERVER_FOLDERS = ["/usr/sbin", "/usr/lib/postgresql/15/bin"];

/** Returns the path of an installed program. */
export function findProgram(name: string): string | undefined {
  const folders = [...(setting("PATH") ?? "").split(delimiter), ...SERVER_FOLDERS];
  return folders.map((folder) => resolve(folder, name)).find((path) => {
    try {
      return statSync(path).isFile();
    } catch {
      return false;
    }
  });
}

/** Tells whether a program can be started by its name alone. */
export function isInstalled(name: string): boolean {
  const path = findProgram(name);
  const folders = (setting("PATH") ?? "").split(delimiter);
  return folders.some((folder) => resolve(folder, name) === path);
}

/** Tells whether a program is installed and succeeds with these arguments. */
export function succeeds(program: string, ...args: string[]): boolean {
  try {
    return new Deno.Command(program, { args }).outputSync().success;
  } catch {
    return false;
  }
}
