import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { SourceMap, type SourceMapping } from "node:module";
import { fileURLToPath } from "node:url";
import { join } from "@std/path";
import type { Position } from "./_agent.ts";

const INLINE_MAP = /^\/\/# sourceMappingURL=data:application\/json;base64,(\S+)/m;

/**
 * The source maps in Deno's cache of compiled TypeScript. They serve for the last samples of a
 * program that has run to its end, since Deno then evaluates nothing more in it.
 */
export class EmitCache {
  readonly #maps = new Map<string, SourceMap | undefined>();
  #folder: string | undefined;

  #read(url: string): SourceMap | undefined {
    try {
      const deno = "Deno" in globalThis ? Deno.execPath() : "deno";
      this.#folder ??= JSON.parse(execFileSync(deno, ["info", "--json"], { encoding: "utf8" }))
        .typescriptCache as string;
      const path = join(this.#folder, "file", `${fileURLToPath(url).replace(/^(\w):/, "$1")}.js`);
      const [, map] = INLINE_MAP.exec(Deno.readTextFileSync(path))!;
      return new SourceMap(JSON.parse(Buffer.from(map!, "base64").toString()));
    } catch {
      // The samples are worth more than their exact lines.
      return undefined;
    }
  }

  /** Returns the URL, and the line in the source counted from 1. */
  find([url, line, column]: Position): [string, number] | null {
    // Deno takes a script without an extension for TypeScript.
    if (!url.startsWith("file:") || /\.[cm]?js$/.test(url)) return null;
    if (!this.#maps.has(url)) this.#maps.set(url, this.#read(url));
    const entry = this.#maps.get(url)?.findEntry(line, column) as
      | Partial<SourceMapping>
      | undefined;
    return entry?.originalLine === undefined ? null : [url, entry.originalLine + 1];
  }
}
