/**
 * Cleaning of messages, and trailers.
 *
 * @module
 */
import { type ByteString, joinLines, trimSpaceEnd } from "../_bytes.ts";
import type { MergeTreesResult } from "../diff/merge_trees.ts";
import { parseSignature } from "../objects/objects.ts";
import { appendTrailer } from "../text/trailers.ts";
import { type Context, Exit } from "./context.ts";

/** The character before comments, `core.commentChar`. Fails when it is not one character. */
export function commentCharacter(context: Context, message: ByteString = ""): string {
  const value = context.config.get("core.commentchar") ?? "#";
  if (value.toLowerCase() === "auto") {
    const used = new Set(message.split("\n").map((line) => line[0]));
    const free = [..."#;@!$%^&|:"].find((character) => !used.has(character));
    if (free === undefined) {
      throw new Exit(
        128,
        "fatal: The message uses every character that could mark comments; set " +
          "core.commentChar\n",
      );
    }
    return free;
  }
  if (value.length !== 1) {
    throw new Exit(
      128,
      "error: core.commentChar must be 'auto' or a single ASCII character\n" +
        "fatal: Cannot tell which lines are comments\n",
    );
  }
  return value;
}

/**
 * Cleans a commit message the way `--cleanup` says; `cut` takes away what stands below the
 * scissors and no more.
 */
export function cleanupMessage(text: ByteString, mode: string, comment: string): ByteString {
  const cutAt = mode === "scissors" || mode === "cut"
    ? `\n${text}`.indexOf(`\n${comment} ${"-".repeat(24)} >8 ${"-".repeat(24)}\n`)
    : -1;
  const kept = cutAt < 0 ? text : text.slice(0, cutAt);
  if (mode === "verbatim" || mode === "cut") return kept;

  const lines = kept.split("\n").filter((line) => mode !== "strip" || !line.startsWith(comment));
  const paragraphs = `\n\n${lines.map(trimSpaceEnd).join("\n")}\n\n`.split(/\n{2,}/).filter(
    Boolean,
  );
  return paragraphs.map((paragraph) => `${paragraph}\n`).join("\n");
}

/** Adds the committer's `Signed-off-by` to a message. */
export function addSignoff(
  context: Context,
  message: ByteString,
  { isDraft = false }: { isDraft?: boolean } = {},
): ByteString {
  const { name, email } = parseSignature(context.ident("committer"));
  return appendTrailer(message, `Signed-off-by: ${name} <${email}>`, isDraft);
}

/** The line below which a message is cut off, with its explanation. */
export const SCISSORS = "# ------------------------ >8 ------------------------\n" +
  "# The message ends at the line above, so leave that line as it is.\n" +
  "#\n";

/** The message of a draft, without the list of conflicts at its end. Other comments stay. */
export function withoutConflictNote(context: Context, draft: ByteString): ByteString {
  const note = /^(?<comment>\S) Conflicts:\n(?:\k<comment>\t.*\n)+(?![^])/m;
  return cleanupMessage(draft.replace(note, ""), "scissors", commentCharacter(context));
}

/** The comment that lists the conflicts of a merge below its message. */
export function conflictNote(
  context: Context,
  result: MergeTreesResult,
  cleanup: string | undefined,
): ByteString {
  const paths = [...new Set(result.conflicts.map(({ path }) => path))].sort();
  const scissors = (cleanup ?? context.config.get("commit.cleanup")) === "scissors" ? SCISSORS : "";
  const note = `\n${scissors}# Conflicts:\n${joinLines(paths.map((path) => `#\t${path}`))}`;
  return note.replace(/^#/gm, () => commentCharacter(context));
}
