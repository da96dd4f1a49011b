/**
 * Fails if a function or class of a library's main entry has no example that runs as a test. A
 * member of a family may say `@see {@linkcode NAME} for an example.` instead, and the reference
 * hides what is `@internal`.
 *
 * Takes the argument that `.ci/std.ts` printed, if any.
 */
import { join, toFileUrl } from "@std/path";
import { LIBRARIES } from "../build/jsr_packages.ts";
import { ROOT } from "../_project.ts";

/** The part of the output of `deno doc --json` that is read here. */
export interface DocumentedSymbol {
  name: string;
  declarations: { kind: string; jsDoc?: { tags?: { kind: string; doc?: string }[] } }[];
}

const RUNNING_BLOCK = /^```ts$/m;
const LINK = /^\{@linkcode (?<name>\w+)\} for an example/;

function tagsOf(symbol: DocumentedSymbol | undefined, kind: string): string[] {
  const tags = symbol?.declarations.flatMap(({ jsDoc }) => jsDoc?.tags ?? []) ?? [];
  return tags.filter((tag) => tag.kind === kind).map(({ doc }) => doc ?? "");
}

function runningExamplesOf(symbol: DocumentedSymbol | undefined): string[] {
  return tagsOf(symbol, "example").filter((example) => RUNNING_BLOCK.test(example));
}

/**
 * Returns the names of the functions and classes without an example. A linked example must call a
 * function, but need not name a class: programs use errors, handles and base classes without that.
 */
export function findUnexplained(symbols: readonly DocumentedSymbol[]): string[] {
  const byName = new Map(symbols.map((symbol) => [symbol.name, symbol]));
  return symbols.filter((symbol) => {
    const is = (wanted: string) => symbol.declarations.some(({ kind }) => kind === wanted);
    if (!is("function") && !is("class")) return false;
    if (tagsOf(symbol, "internal").length > 0) return false;
    if (runningExamplesOf(symbol).length > 0) return false;

    const linked = tagsOf(symbol, "see")
      .flatMap((text) => runningExamplesOf(byName.get(LINK.exec(text)?.groups?.["name"] ?? "")));
    const name = new RegExp(`\\b${symbol.name}\\b`);
    return !linked.some((example) => is("class") || name.test(example));
  }).map(({ name }) => name);
}

if (import.meta.main) {
  const entries = LIBRARIES.map((name) => `${name}/mod.ts`);
  const { stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["doc", "--json", ...Deno.args, ...entries],
    cwd: ROOT,
    stderr: "inherit",
  }).output();
  const { nodes } = JSON.parse(new TextDecoder().decode(stdout));

  const problems = entries.flatMap((entry) =>
    findUnexplained(nodes[toFileUrl(join(ROOT, entry)).href].symbols)
      .map((name) =>
        `${entry}: give ${name} an @example, or "@see {@linkcode NAME} for an example."`
      )
  );
  for (const problem of problems) console.error(problem);
  Deno.exit(problems.length === 0 ? 0 : 1);
}
