/** The command that runs a module with all permissions, and with `@std` from where this process has it. */
export function denoRun(module: string, from: ImportMeta): string[] {
  const importMap = import.meta.resolve("@std/path").startsWith("file:")
    ? [`--import-map=${import.meta.resolve("../../import_map.json")}`]
    : [];
  return [Deno.execPath(), "run", "-A", ...importMap, from.resolve(module)];
}
