/** Checks the source of models for what a runtime would accept and misread. */
import { dirname, resolve } from "@std/path";
import { decodeText } from "../../../_internal/decode_text.ts";

const CONFLICT = /^<{7}(?: .*)?\r?$[^]*?^={7}\r?$[^]*?^>{7}(?: |\r?$)/m;
const RELATIVE_IMPORT = /\b(?:from|import)\s*\(?\s*["'](?<path>\.\.?\/[^"'\n]+)["']/g;
const STRING_OR_COMMENT =
  /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\[^]|[^`\\])*`|(?<comment>\/\/.*|\/\*[^]*?\*\/)/g;

/** The files that an import may mean: TypeScript lets it omit the extension, or write `.js`. */
function candidatesFor(path: string): string[] {
  return [path, path.replace(/\.([cm]?)js$/, ".$1ts"), `${path}.ts`, `${path}/index.ts`];
}

async function readFirst(paths: string[]): Promise<[string, Uint8Array] | undefined> {
  for (const path of paths) {
    // The import itself reports a file that cannot be read.
    const bytes = await Deno.readFile(path).catch(() => undefined);
    if (bytes !== undefined) return [path, bytes];
  }
  return undefined;
}

/**
 * Checks a module and those that it imports by relative paths.
 *
 * @throws {Error} If one has Git's conflict markers, of which Deno would keep both sides.
 * @throws {TextEncodingError} If one is not UTF-8.
 */
export async function checkModelFiles(entry: string): Promise<void> {
  const paths = new Set([resolve(entry)]);
  for (const wanted of paths) {
    const [path, bytes] = await readFirst(candidatesFor(wanted)) ?? [];
    if (path === undefined) continue;

    const text = decodeText(bytes!, path);
    const conflict = CONFLICT.exec(text);
    if (conflict !== null) {
      const line = text.slice(0, conflict.index).split("\n").length;
      throw new Error(
        `Cannot read ${path}: line ${line} starts a merge conflict; resolve it first`,
      );
    }

    const code = text.replaceAll(STRING_OR_COMMENT, (all, comment) => comment ? " " : all);
    for (const { groups } of code.matchAll(RELATIVE_IMPORT)) {
      paths.add(resolve(dirname(path), groups!.path!));
    }
  }
}
