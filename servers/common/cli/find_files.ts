/** The patterns of `rule_files` and `file_sd_configs`. */
import { globToRegExp, join, parse as parsePath } from "@std/path";
import { compareText } from "../../../_internal/go_text.ts";

export function isPattern(path: string): boolean {
  return /[*?[]/.test(path);
}

/** The existing files that an absolute pattern matches, in order. */
export function findFiles(pattern: string): string[] {
  const { root } = parsePath(pattern);
  let paths = [root];
  const ifPresent = <Result>(read: () => Result[]) => {
    try {
      return read();
    } catch (error) {
      if (/^(?:NotFound|NotADirectory)$/.test((error as Error).name)) return [];
      throw error;
    }
  };
  for (const part of pattern.slice(root.length).split(/[\\/]/)) {
    const glob = isPattern(part) && globToRegExp(part, { extended: false, globstar: false });
    paths = paths.flatMap((path) => {
      if (!glob) return [join(path, part)];
      return ifPresent(() => [...Deno.readDirSync(path)]).map(({ name }) => name)
        .filter((name) => name === part || glob.test(name)).sort(compareText)
        .map((name) => join(path, name));
    });
  }
  return paths.flatMap((path) => ifPresent(() => Deno.statSync(path).isFile ? [path] : []));
}
