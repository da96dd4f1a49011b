/** Compiles and runs the examples of the JSX page, with each compiler that the page names. */
import { join } from "@std/path";
import { pinned } from "../../_internal/testing/pinned.ts";
import { type Environment, findNode, NODE_VERSIONS, NPM, run } from "../_programs.ts";
import { ROOT } from "../_project.ts";
import { findTool } from "../_tools.ts";
import { pageExamples } from "../test/page_examples.ts";

const PAGE = Deno.readTextFileSync(join(ROOT, "docs", "libraries", "web_jsx.md"));
/** The options that the page tells its readers to set. */
const OPTIONS = JSON.parse(/^```json\n(?<json>.*?)^```$/ms.exec(PAGE)!.groups!["json"]!)
  .compilerOptions;

const TYPESCRIPT = [pinned("@types/node", "20"), "typescript@5.9.3"];
const PEERS = {
  "hono": "npm:hono@4.13.19",
  "preact": "npm:preact@11.3.0",
  "preact-render-to-string": "npm:preact-render-to-string@6.8.4",
};
/** The `jsxImportSource` of a block that is marked with a peer's name. */
const PEER_SOURCES = { hono: "hono/jsx", preact: "preact" };

/** A spread before `key` makes a compiler import `createElement()` from the source itself. */
const KEY_AFTER_SPREAD = `
const props = { id: "a" };
if (String(<p {...props} key="b">c</p>) !== '<p id="a">c</p>') throw new Error("Wrong HTML");
export {};`;

/** Writes the page's examples, ours or a peer's, and returns their files. */
function writeExamples(folder: string, peer?: string): string[] {
  const fence = peer === undefined
    ? /^```tsx(?=$| setup)/gm
    : new RegExp(`^\`\`\`tsx ${peer}`, "gm");
  const sources = pageExamples(PAGE.replace(fence, "```ts")).map(({ source }) =>
    source.replace(/\{ assertEquals as (\w+) \} from "@std\/assert"/, (_, name) => {
      return `{ deepStrictEqual as ${name} } from "node:assert"`;
    }).replace("const __expect =", "const __expect: (...values: unknown[]) => void =")
  );
  if (sources.length === 0) throw new Error(`The JSX page has no example for ${peer ?? "our JSX"}`);
  if (peer === undefined) sources.push(KEY_AFTER_SPREAD);

  Deno.mkdirSync(folder, { recursive: true });
  const files = sources.map((source, index) => {
    Deno.writeTextFileSync(join(folder, `example_${index}.tsx`), source);
    return `example_${index}.tsx`;
  });
  const imports = files.map((file) => `import "./${file.replace(".tsx", ".js")}";\n`).join("");
  Deno.writeTextFileSync(join(folder, "main.mjs"), imports);
  Deno.writeTextFileSync(join(folder, "main.ts"), imports.replaceAll(".js", ".tsx"));
  return files;
}

function writeJson(folder: string, name: string, value: unknown): void {
  Deno.writeTextFileSync(join(folder, name), JSON.stringify(value));
}

/** `env` leads Deno to the registry. */
export async function checkJsxFromJsr(parent: string, env: Environment): Promise<void> {
  const projects = [
    ...["precompile", "react-jsx", "react-jsxdev"].map((jsx) => ({ peer: undefined, jsx })),
    ...(["hono", "preact"] as const).map((peer) => ({ peer, jsx: "precompile" })),
  ];
  for (const { peer, jsx } of projects) {
    const folder = join(parent, `jsx_${peer ?? jsx}`);
    writeExamples(folder, peer);
    writeJson(folder, "deno.json", {
      imports: { "@groundwork/std": "jsr:@groundwork/std", ...peer && PEERS },
      compilerOptions: { ...OPTIONS, jsx, ...peer && { jsxImportSource: PEER_SOURCES[peer] } },
    });
    const check = jsx === "precompile" ? "--check" : "--no-check";
    await run(folder, [Deno.execPath(), "run", check, "--allow-env", "main.ts"], env);
  }
}

/** `parent` has the npm package. */
export async function checkJsxFromNpm(parent: string): Promise<void> {
  await run(parent, [NPM, "install", "--prefer-offline", "--no-audit", ...TYPESCRIPT]);
  const folder = join(parent, "jsx");
  const files = writeExamples(folder);
  writeJson(folder, "package.json", { type: "module" });

  writeJson(folder, "deno.json", { compilerOptions: OPTIONS, nodeModulesDir: "manual" });
  await run(folder, [Deno.execPath(), "run", "main.ts"]);
  Deno.removeSync(join(folder, "deno.json"));

  const strict = { strict: true, module: "nodenext", target: "es2022", types: ["node"] };
  const compilerOptions = { ...OPTIONS, ...strict, jsx: "react-jsx" };
  writeJson(folder, "tsconfig.json", { compilerOptions, files });
  await run(folder, [await findTool("bun"), "main.ts"]);

  await run(folder, ["node", join(parent, "node_modules", "typescript", "bin", "tsc")]);
  for (const version of NODE_VERSIONS) await run(folder, [await findNode(version), "main.mjs"]);
  console.log("ok     JSX from npm, on Deno, Bun and Node.js");
}
