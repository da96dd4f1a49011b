/** The Deno project in which a command runs. */
import { dirname, join, resolve } from "@std/path";
import { isPermitted } from "../permissions.ts";

/** A `deno.json` or `deno.jsonc`. */
export interface DenoConfig {
  readonly path: string;
  readonly text: string;
}

function readConfigIn(folder: string): DenoConfig | undefined {
  for (const path of [join(folder, "deno.json"), join(folder, "deno.jsonc")]) {
    if (!isPermitted({ name: "read", path })) continue;
    try {
      return { path, text: Deno.readTextFileSync(path) };
    } catch (error) {
      // The files of a folder above, which may be another user's, must not stop a command.
      const { NotFound, PermissionDenied } = Deno.errors;
      if (!(error instanceof NotFound || error instanceof PermissionDenied)) throw error;
    }
  }
  return undefined;
}

/** Returns the configurations of a folder and of those above it that may be read, nearest first. */
export function listDenoConfigs(start = "."): DenoConfig[] {
  const configs: DenoConfig[] = [];
  if (!isPermitted({ name: "read", path: start })) return configs;

  for (let folder = resolve(start);; folder = dirname(folder)) {
    const config = readConfigIn(folder);
    if (config !== undefined) configs.push(config);
    if (folder === dirname(folder)) return configs;
  }
}

/**
 * Returns the specifier by which generated code imports a path such as `rpc/protobuf`: from the
 * module's own package if the project has added that, and otherwise from `@groundwork/std`.
 */
export function importPathOf(path: string): string {
  const ownPackage = `"@groundwork/${path.split("/")[0]}"`;
  const isAdded = listDenoConfigs().some(({ text }) => text.includes(ownPackage));
  return isAdded ? `@groundwork/${path}` : `@groundwork/std/${path}`;
}
