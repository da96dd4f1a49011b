/** Compiles JSX with Deno's own transforms, for tests and benchmarks. */
import { join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";

/** A value of the compiler option `jsx`. */
export type Transform = "precompile" | "react-jsx" | "react-jsxdev";

/** Our modules, by the path that follows `jsxImportSource`. */
const OURS: Readonly<Record<string, string>> = {
  "": import.meta.resolve("./mod.ts"),
  "/jsx-runtime": import.meta.resolve("./jsx_runtime.ts"),
  "/jsx-dev-runtime": import.meta.resolve("./jsx_dev_runtime.ts"),
};

/** Compiles a module and imports it. In the source, `"library"` stands for `jsxImportSource`. */
export async function importJsx<Module>(
  source: string,
  transform: Transform,
  library?: string,
): Promise<Module> {
  using folder = temporaryFolder();
  const compilerOptions = { jsx: transform, jsxImportSource: "library" };
  Deno.writeTextFileSync(join(folder.path, "deno.json"), JSON.stringify({ compilerOptions }));
  Deno.writeTextFileSync(join(folder.path, "page.tsx"), source);

  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["transpile", "--quiet", "page.tsx"],
    cwd: folder.path,
  }).output();
  if (!success) throw new Error(new TextDecoder().decode(stderr));

  const code = new TextDecoder().decode(stdout).replace(
    /(?<=from ")library([^"]*)/g,
    (_, path) => library === undefined ? OURS[path]! : library + path,
  );
  const file = join(folder.path, "page.mjs");
  Deno.writeTextFileSync(file, code);
  return await import(toFileUrl(file).href);
}
