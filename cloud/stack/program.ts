/** How the package's command lines are run from any folder, by the way this copy was installed. */
import { fromFileUrl } from "@std/path";
import { isDeno, runtimePath } from "../../_internal/runtime.ts";

export { shellWord } from "./shell_word.ts";

/** Whether this copy is a clone or an npm package, and not loaded from JSR. */
export const IS_LOCAL = import.meta.url.startsWith("file:");

const pathOf = (relative: string): string => fromFileUrl(new URL(relative, import.meta.url));

/** Deno's arguments that run the command line of a module. */
export function denoArguments(module: string): string[] {
  if (!IS_LOCAL) {
    // This very copy, since a `jsr:` specifier may name a later version, or one that is not cached.
    return ["run", "-A", new URL(`${module.replace(/^cloud/, "..")}/cli.ts`, import.meta.url).href];
  }
  if (import.meta.url.endsWith(".js")) return ["run", "-A", pathOf(`../../${module}/cli.js`)];
  const isWithoutJsr = import.meta.resolve("@std/path").startsWith("file:");
  const map = isWithoutJsr ? [`--import-map=${pathOf("../../import_map.json")}`] : [];
  return ["run", "-A", ...map, pathOf(`../../${module}/cli.ts`)];
}

/** The executable and the arguments that run the stack's command line on this runtime. */
export function stackCommand(denoFlags: readonly string[] = []): [string, ...string[]] {
  if (!isDeno()) return [runtimePath(), fromFileUrl(new URL("../_bin.ts", import.meta.url))];
  return [Deno.execPath(), ...denoArguments("cloud").toSpliced(2, 0, ...denoFlags)];
}

/** Quotes a word of a systemd unit's setting, in which `%` begins a specifier. */
export function unitSetting(text: string): string {
  const escaped = text.replaceAll("%", "%%");
  return /^[\w./:=@%+-]+$/.test(text) ? escaped : JSON.stringify(escaped);
}

/** Quotes a word of a systemd unit's command, in which `$` also begins a variable. */
export function unitWord(text: string): string {
  return unitSetting(text.replaceAll("$", "$$$$"));
}
