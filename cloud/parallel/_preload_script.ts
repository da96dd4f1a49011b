/** Joins the modules of `preload/` into one CommonJS script, which is all that `--require` takes. */
import { Buffer } from "node:buffer";
import { dirname, join } from "@std/path/posix";
import { isOlder, LOWEST_DENO_VERSION } from "../../_internal/runtime.ts";
import type { DenoSettings } from "./preload/deno/main.ts";
import type { InlineSettings } from "./preload/inline.ts";
import type { PreloadSettings } from "./preload/main.ts";
import { preloadCode } from "./preload_code.ts";

const IMPORT = /^import\s+(?<whole>\w+)?,?\s*(?:\{(?<names>[^}]*)\})?\s*from "(?<from>[^"]+)";/gm;
const EXPORT = /^export (?<declaration>(?:async )?(?:function|class|const) (?<name>\w+))/gm;

/** Ends a Deno that a test has started, and on which the preload would fail halfway. */
const DENO_CHECK = `if ((${isOlder})(Deno.version.deno, "${LOWEST_DENO_VERSION}")) {
  console.error("groundwork: Cannot redirect Deno " + Deno.version.deno + ": it has to be ${LOWEST_DENO_VERSION} or newer. To get it, run: deno upgrade");
  Deno.exit(1);
}`;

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

/** @param args The arguments of the entry's `install()`, as code. */
function scriptOf(entry: string, args: string): string {
  const parts = new Map<string, string>();
  addModule(entry, parts);
  const start = `modules["${entry}"].install(${args});`;
  return ['"use strict";', "const modules = {};", ...parts.values(), start, ""].join("\n");
}

/** Returns the script. It holds its own settings, since tools such as Turborepo drop variables. */
export function preloadScript(settings: PreloadSettings, denoSettings: DenoSettings): string {
  return `// deno-coverage-ignore-file
// @ts-nocheck
"use strict";
function installOnDeno(settings) {
"use strict";
${DENO_CHECK}
const require = (name) => globalThis.process.getBuiltinModule(name);
${scriptOf("deno/main", "settings, String(installOnDeno)")}}
function installOnNode() {
${scriptOf("main", JSON.stringify(settings))}}
if (globalThis.process.versions.deno) installOnDeno(${JSON.stringify(denoSettings)});
else installOnNode();
`;
}

/** Returns the word for `NODE_OPTIONS` that holds all the code of `preload/inline.ts`. */
export function inlineOptionOf(settings: InlineSettings): string {
  const code = [
    'const require = (await import("node:module")).createRequire(process.execPath);',
    scriptOf("inline", JSON.stringify(settings)),
    // Otherwise, each line of a stack trace has the whole URL.
    "//# sourceURL=groundwork-preload",
  ].join("\n");
  return `--import=data:text/javascript;base64,${Buffer.from(code).toString("base64")}`;
}
