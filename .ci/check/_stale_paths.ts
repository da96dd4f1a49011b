/**
 * Finds paths and patterns that match no file. A list or a pattern that names a moved file would
 * otherwise switch its check off without a word.
 */
import { listFiles, readConfig } from "../_project.ts";

/** The innermost group of a pattern. The alternatives of a lookahead name paths too. */
const GROUP = /(?<!\\)\((?:\?(?:[:!=]|<\w+>))?(?<alternatives>(?:\\.|[^()\\])*)\)/;
/** The characters at the start of an anchored pattern that match only themselves. */
const LITERAL_START = /^\^(?<literal>(?:(?:[\w-]|\\[/.])(?![?*{]))*)/;
const PATH = /^[\w.-]+\/[\w./-]*$/;

interface Project {
  folders: ReadonlySet<string>;
  /** Each file, and each entry point without the package's name. */
  paths: readonly string[];
}

let project: Project | undefined;

function readProject(): Project {
  const files = listFiles();
  const entries = Object.keys(readConfig().exports).map((entry) => entry.slice("./".length));
  const nested = files.filter((path) => path.includes("/"));
  return {
    folders: new Set(nested.map((path) => path.split("/")[0]!)),
    paths: [...files, ...entries],
  };
}

/** Writes a pattern as a list of patterns without alternatives. */
function expand(pattern: string): string[] {
  const group = GROUP.exec(pattern);
  if (group === null) return pattern.split(/(?<!\\)\|/);

  const before = pattern.slice(0, group.index);
  const after = pattern.slice(group.index + group[0].length);
  // What follows a negative lookahead does not continue it.
  const rest = group[0].startsWith("(?!") ? `$${after}` : after;
  const alternatives = group.groups!["alternatives"]!.split(/(?<!\\)\|/);
  return alternatives.flatMap((alternative) => expand(before + alternative + rest));
}

/** Whether a text starts in a top-level folder, and is not the start of any file's path. */
export function isStalePath(text: string): boolean {
  if (!PATH.test(text)) return false;
  project ??= readProject();
  if (!project.folders.has(text.split("/")[0]!)) return false;

  // The npm package has the same paths, with other endings.
  const source = text.replace(/\.c?js$/, ".ts");
  return !project.paths.some((path) => path.startsWith(text) || path.startsWith(source));
}

/** Returns the paths with which the alternatives of an anchored pattern begin, and no file does. */
export function stalePathsOf(pattern: string): string[] {
  if (!pattern.includes("^") || !pattern.includes("\\/")) return [];

  const starts = expand(pattern)
    .map((alternative) => LITERAL_START.exec(alternative)?.groups?.["literal"] ?? "")
    .map((literal) => literal.replaceAll("\\", ""));
  return [...new Set(starts)].filter(isStalePath);
}
