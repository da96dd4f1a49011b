/** Finds the name under which `deno install` has made this program a command. */
import { basename, fromFileUrl, join } from "@std/path";
import { delimiter } from "node:path";
import { optionalVariable } from "../_internal/permissions.ts";

/** A script that starts a program has a line or two. */
const MAX_LAUNCHER_BYTES = 4_096;
/** The word before the script's own arguments, in a shell or in `cmd.exe`. */
const PASSES_ARGUMENTS = /(?<module>[^\s"']+)["']? (?:"\$@"|%\*)/;

function launches(script: string, entry: string): boolean {
  if (Deno.permissions.querySync({ name: "read", path: script }).state !== "granted") return false;
  try {
    if (Deno.statSync(script).size > MAX_LAUNCHER_BYTES) return false;
    const started = PASSES_ARGUMENTS.exec(Deno.readTextFileSync(script))?.groups?.module;
    return started === entry || entry.startsWith("file:") && started === fromFileUrl(entry);
  } catch {
    // Whatever cannot be read has not started this program.
    return false;
  }
}

/**
 * Returns the word that runs the module `entry`, if a script starts it. A shell tells which script it
 * has run. Without that, it is the `groundwork` in `PATH`.
 */
export function installedName(entry: string): string | undefined {
  const folders = (optionalVariable("PATH") ?? "").split(delimiter).filter(Boolean);
  const isInPath = (name: string) => folders.some((folder) => launches(join(folder, name), entry));

  const typed = optionalVariable("_");
  if (typed && launches(typed, entry)) return isInPath(basename(typed)) ? basename(typed) : typed;

  // A task of the clone has its own name.
  const isTask = optionalVariable("npm_config_user_agent")?.startsWith("deno/");
  return !isTask && ["groundwork", "groundwork.cmd"].some(isInPath) ? "groundwork" : undefined;
}
