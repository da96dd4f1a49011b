/**
 * Checks of the settings before a verb runs. Those that would change a result and are not implemented
 * are refused; those that only tune speed or looks are ignored silently.
 *
 * @module
 */
import { decodeText, shellQuote } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { defaultAbbreviation } from "../revision.ts";
import { type Context, die, type GlobalOptions } from "./context.ts";

/** The commands with which the user gets rid of grafts. */
const WORK_WITH_GRAFTS = ["config", "replace"];

/** Fails for a setting that would change the result of a command, and that it cannot follow. */
export function refuseUnreadSettings(context: Context, command: string): void {
  const commonDir = context.repositoryIfAny()?.paths.commonDir;
  const grafts = commonDir && readTextIfAny(`${commonDir}/info/grafts`);
  if (grafts && /^[0-9a-f]/m.test(grafts) && !WORK_WITH_GRAFTS.includes(command)) {
    die("info/grafts is not supported by this Git; use 'git replace --graft', and delete the file");
  }

  // The submodules would lack the branch, so that later commits in them would be on none.
  const { config } = context;
  const propagates = command === "branch" && config.bool("submodule.propagatebranches") &&
    config.bool("submodule.recurse");
  if (propagates) die("submodule.propagateBranches is not supported by this Git; unset it");
}

const CORE_BOOLEANS = [
  "bare",
  "filemode",
  "ignorecase",
  "prefersymlinkrefs",
  "protecthfs",
  "protectntfs",
  "quotepath",
  "sparsecheckout",
  "symlinks",
  "trustctime",
  "warnambiguousrefs",
];

/** Settings that are a boolean or one other word. */
const CORE_BOOLEANS_OR_WORD = { autocrlf: "input", logallrefupdates: "always", safecrlf: "warn" };

/** Fails for bad values of `core.*`, and for the settings that a command cannot follow. */
export function checkSettings(context: Context, command: string): void {
  for (const name of CORE_BOOLEANS) context.config.bool(`core.${name}`);
  for (const [name, word] of Object.entries(CORE_BOOLEANS_OR_WORD)) {
    const key = `core.${name}`;
    if (context.config.entry(key)?.value?.toLowerCase() !== word) context.config.bool(key);
  }
  context.config.int("core.bigfilethreshold");
  const repository = context.repositoryIfAny();
  if (repository !== undefined && context.config.has("core.abbrev")) {
    defaultAbbreviation(repository);
  }
  refuseUnreadSettings(context, command);
}

/** Puts settings that win over all files into the environment, where hooks and aliases find them too. */
export function exportSettings(settings: GlobalOptions["overrides"]): void {
  if (settings.length === 0) return;
  const { env } = currentProcess();
  const quoted = settings.map(([key, value]) =>
    decodeText(`${shellQuote(key)}=${value === undefined ? "" : shellQuote(value)}`)
  );
  env.set(
    "GIT_CONFIG_PARAMETERS",
    [env.get("GIT_CONFIG_PARAMETERS") ?? [], quoted].flat().join(" "),
  );
}
