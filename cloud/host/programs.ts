/** The programs of `cloud/programs`, which are loaded when the first of them runs. */

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const EXECUTE = new URL("../programs/execute.ts", import.meta.url);

/** Loads the module that runs commands. */
export function loadPrograms(): Promise<typeof import("../programs/execute.ts")> {
  return import(EXECUTE.href);
}
