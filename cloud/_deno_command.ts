/** Finds the `deno task` or `deno run` that has started this program. */
import { fromFileUrl } from "@std/path";
import { listDenoConfigs } from "../_internal/cli/deno_project.ts";
import { optionalVariable } from "../_internal/permissions.ts";
import { isDeno } from "../_internal/runtime.ts";
import { shellWord } from "./stack/shell_word.ts";

/** A task that runs this program and gives it no arguments, in a project or in the clone. */
const OWN_TASK =
  /"(?<name>[\w:-]+)"\s*:\s*"deno run [^"]*(?:@groundwork\/(?:std|cloud)[^"\s/]*\/cli|cloud\/groundwork\.ts)"/;

function findTask(): string | undefined {
  // Every task has this variable.
  if (optionalVariable("INIT_CWD") === undefined) return undefined;
  const [config] = listDenoConfigs();
  return OWN_TASK.exec(config?.text ?? "")?.groups?.name;
}

/** Returns the words of this process up to its module. Deno does not tell them, but Linux does. */
function readOwnWords(): string[] | undefined {
  try {
    const words = Deno.readTextFileSync("/proc/self/cmdline").split("\0").slice(0, -1);
    return words.slice(0, words.length - Deno.args.length);
  } catch {
    // The system has no such file, or the program runs without `-A`.
    return undefined;
  }
}

/** Returns words that run a clone's module in any folder. A package has a name for that. */
function wordsForClone(entry: string): string[] | undefined {
  if (!/^file:.*\.ts$/.test(entry)) return undefined;
  const map = fromFileUrl(new URL("../import_map.json", entry));
  return ["deno", "run", "-A", `--import-map=${map}`, fromFileUrl(entry)];
}

/** Returns the command that runs the module `entry` again, as it was typed if that can be known. */
export function denoCommand(entry: string): string | undefined {
  if (!isDeno()) return undefined;

  const task = findTask();
  if (task !== undefined) return `deno task ${task}`;
  return (readOwnWords() ?? wordsForClone(entry))?.map(shellWord).join(" ");
}
