/** Loads the module of `--models`, with the imports of the project that it belongs to. */
import { dirname, resolve, toFileUrl } from "@std/path";
import { programName, setProgramName } from "../../_internal/cli/command_name.ts";
import { listDenoConfigs } from "../../_internal/cli/deno_project.ts";
import { isPermitted, optionalVariable } from "../../_internal/permissions.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { isDeno } from "../../_internal/runtime.ts";
import { checkModelFiles } from "../migrations/check/check_model_files.ts";

/** Set for the project's copy of the command. It holds the words that the user has typed. */
const TYPED_COMMAND = "GROUNDWORK_ORM_COMMAND";
const PERMISSIONS = ["read", "write", "net", "env", "run", "sys", "ffi"] as const;
/** The command line in each package that a project may have. */
const ENTRIES = ["@groundwork/std/orm/cli", "@groundwork/orm/cli"];

/** Returns the exports of a module of models. */
export async function importModels(path: string): Promise<Record<string, unknown>> {
  await checkModelFiles(path);
  return await import(toFileUrl(resolve(path)).href);
}

function findModelsOption(args: readonly string[]): string | undefined {
  const at = args.findLastIndex((arg) => /^--models(?:=|$)/.test(arg));
  if (at < 0) return undefined;
  return args[at] === "--models" ? args[at + 1] : args[at]!.slice("--models=".length);
}

/** Whether a module exists, and imports something that this process cannot find. */
async function lacksImport(path: string): Promise<boolean> {
  // The process would remember the failed import, even once the file is there.
  if (!await Deno.stat(path).then(() => true, () => false)) return false;

  try {
    await importModels(path);
    return false;
  } catch (error) {
    // The command meets any other error again, and reports it.
    return (error as { code?: string } | undefined)?.code === "ERR_MODULE_NOT_FOUND";
  }
}

/** Returns the address of the command line that the modules of a folder would import. */
async function findOwnCopy(folder: string): Promise<string | undefined> {
  for (const entry of ENTRIES) {
    const args = ["eval", `console.log(import.meta.resolve("${entry}"))`];
    const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, cwd: folder })
      .output();
    if (success) return new TextDecoder().decode(stdout).trim();
  }
  return undefined;
}

/**
 * An installed command has its own import map, and Deno cannot add a project's to a running process.
 * If the models need that, this runs the project's copy of the command, and returns its exit code.
 * Otherwise it returns `undefined`, and the caller goes on.
 */
export async function runInProject(args: readonly string[]): Promise<number | undefined> {
  const path = findModelsOption(args);
  // The child gets all permissions, so this process must have them.
  if (!path || !isDeno() || !PERMISSIONS.every((name) => isPermitted({ name }))) return undefined;

  const typed = optionalVariable(TYPED_COMMAND);
  if (typed !== undefined) {
    setProgramName(typed);
    return undefined;
  }
  if (!await lacksImport(path)) return undefined;

  const folder = dirname(resolve(path));
  const [config] = listDenoConfigs(folder);
  if (config === undefined) return undefined;

  const entry = await findOwnCopy(folder);
  if (entry === undefined) {
    console.error(
      `Cannot use the imports of ${config.path}, since groundwork is not among them. ` +
        'Add the package there, or name its clone in "links".',
    );
    return undefined;
  }

  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", `--config=${config.path}`, entry, ...args],
    env: { [TYPED_COMMAND]: programName() },
  }).spawn();
  using _signals = onStopSignal(() => child.kill());
  return (await child.status).code;
}
