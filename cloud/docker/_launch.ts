/** How a program of this folder is run, on the runtime that runs this one. */
import { fileURLToPath } from "node:url";
import { isDeno, runtimePath } from "../../_internal/runtime.ts";
import { denoArguments } from "../stack/program.ts";

/** Returns the executable and the arguments that run a module. */
export function commandOf(module: URL): [program: string, ...args: string[]] {
  const path = module.protocol === "file:" ? fileURLToPath(module) : module.href;
  // Node.js would warn of its experimental modules among the tests' output.
  if (!isDeno()) return [runtimePath(), "--no-warnings", path];

  // The project in the working directory has no say in how the package's own files load.
  const flags = /\.c?js$/.test(path) ? ["--no-config", "--unstable-lazy-dynamic-imports"] : [];
  const run = denoArguments("cloud").slice(0, -1);
  return [Deno.execPath(), ...run, "--quiet", "--no-check", "--no-lock", ...flags, path];
}
