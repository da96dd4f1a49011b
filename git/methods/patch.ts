/**
 * The patches of `Git.diff()`.
 *
 * @module
 */
import { type ByteString, decodeText, isUtf8 } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { Context } from "../verbs/context.ts";
import { filters, isUnborn, nameOf, refuseAmbiguous } from "./names.ts";
import { misuse } from "./signatures.ts";
import { treeBefore } from "./trees.ts";

/**
 * Options of {@linkcode Git.diff}.
 *
 * @category The class Git
 */
export interface GitDiffOptions {
  /** The revision on the old side. Default: the index, or `HEAD` with `staged`. */
  from?: string;
  /** The revision on the new side. Default: the working tree. */
  to?: string;
  /**
   * The commit whose own changes are shown: against its first parent, or nothing if it has none.
   *
   * @default {none}
   */
  commit?: string;
  /** Whether the index is the new side. @default {false} */
  staged?: boolean;
  /** The files and folders to compare, or patterns with `*`. Default: all. */
  paths?: readonly string[];
}

/** The options that keep the user's settings from changing the format of a patch. */
const PLAIN_PATCH = [
  "--binary",
  "--no-color",
  "--no-ext-diff",
  "--no-textconv",
  "--src-prefix=a/",
  "--dst-prefix=b/",
];

const START_OF_FILE = /(?<=\n)(?=diff --)/;

/** The arguments of the command `diff`. */
export function diffArguments(context: Context, options: GitDiffOptions): string[] {
  const { commit, staged, paths = [] } = options;
  const { from, to } = commit === undefined
    ? options
    : { from: treeBefore(context, commit), to: commit };
  if (to !== undefined && from === undefined) throw misuse("diff", "it takes to only with from");

  const revisions = [from, to].filter((name) => name !== undefined).map((name) => {
    refuseAmbiguous(context, name);
    const isEmpty = name === context.repo.algorithm.zero || isUnborn(context, name);
    return isEmpty ? context.treeOf(undefined) : nameOf(name);
  });
  const names = [...revisions, "--", ...filters(paths)].map(decodeText);
  return [...PLAIN_PATCH, ...staged ? ["--cached"] : [], ...names];
}

function firstLine(text: ByteString): ByteString {
  return text.slice(0, text.indexOf("\n"));
}

/** Returns a patch as text. A file whose lines are not UTF-8 gets a binary patch, which is ASCII. */
export async function textPatch(diff: (flags: string[]) => Promise<ByteString>): Promise<string> {
  const patch = await diff([]);
  if (isUtf8(patch)) return decodeText(patch);

  const binary = (await diff(["--all-binary"])).split(START_OF_FILE);
  const files = patch.split(START_OF_FILE).map((file, position) => {
    if (isUtf8(file)) return file;

    const substitute = binary[position] ?? "";
    if (firstLine(substitute) === firstLine(file) && isUtf8(substitute)) return substitute;
    throw new GitError(
      "encoding",
      `Cannot give "${
        decodeText(firstLine(file))
      }" as text, since it is not UTF-8. Use diffBytes().`,
    );
  });
  return decodeText(files.join(""));
}
