/** Joins the modules of `preload/` into one CommonJS script, which is all that `--require` takes. */
import { dirname, join } from "@std/path/posix";
import type { PreloadSettings } from "./preload/main.ts";
import { preloadCode } from "./preload_code.ts";

const IMPORT = /^import\s+(?<whole>\w+)?,?\s*(?:\{(?<names>[^}]*)\})?\s*from "(?<from>[^"]+)";/gm;
const EXPORT = /^export (?<declaration>(?:async )?(?:function|class|const) (?<name>\w+))/gm;

type Groups = Record<string, string | undefined>;

/** Adds a module to `parts`, after the modules that it imports. */
function addModule(name: string, parts: Map<string, string>): void {
  if (parts.has(name)) return;

  const withRequires = preloadCode(name).replaceAll(IMPORT, (...match) => {
    const { whole, names, from } = match.at(-1) as Groups;
    const sibling = from!.startsWith(".")
      ? join(dirname(name), from!.replace(/\.ts$/, ""))
      : undefined;
    if (sibling !== undefined) addModule(sibling, parts);

    const source = sibling === undefined ? `require("${from}")` : `modules["${sibling}"]`;
    // A stripped type leaves its comma behind.
    const members = names?.split(",").map((member) => member.trim()).filter(Boolean) ?? [];
    const pattern = `{ ${members.join(", ").replaceAll(" as ", ": ")} }`;
    return `const ${whole === undefined ? "" : `${whole} = ${source}, `}${pattern} = ${source};`;
  });

  const exported = [...withRequires.matchAll(EXPORT)].map(({ groups }) => groups!["name"]);
  const body = withRequires.replaceAll(EXPORT, "$<declaration>");
  parts.set(
    name,
    `modules["${name}"] = (() => {\n${body}\nreturn { ${exported.join(", ")} };\n})();`,
  );
}

/** Returns the script. Its settings are in its text, since tools such as Turborepo drop variables. */
export function preloadScript(settings: PreloadSettings): string {
  const parts = new Map<string, string>();
  addModule("main", parts);
  const start = `modules.main.install(${JSON.stringify(settings)});`;
  return ['"use strict";', "const modules = {};", ...parts.values(), start, ""].join("\n");
}
