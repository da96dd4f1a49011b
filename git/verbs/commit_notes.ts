/**
 * Commits to a ref of notes, and the notes that follow rewritten commits (`notes.rewriteRef`).
 *
 * @module
 */
import { type ByteString, fromByteString, joinLines, toByteString } from "../_bytes.ts";
import { listNotes, writeNotes } from "../notes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readBlob } from "../objects/object_store.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Context } from "./context.ts";
import { encodingHeader } from "./commit_encoding.ts";
import { writeCommit } from "../objects/write_commit.ts";

/** Makes one note of the one that a commit has and the one that it gets. */
type Combine = (existing: ByteString, added: ByteString) => ByteString;

/** The values of `notes.rewriteMode`. */
const MODES = new Map<string, Combine>([
  ["overwrite", (_existing, added) => added],
  ["ignore", (existing) => existing],
  [
    "concatenate",
    (existing, added) =>
      existing === "" || added === ""
        ? existing + added
        : `${existing.replace(/\n$/, "")}\n\n${added}`,
  ],
  ["cat_sort_uniq", (existing, added) => {
    const lines = new Set(`${existing}\n${added}`.split("\n").filter((line) => line !== ""));
    return joinLines([...lines].sort());
  }],
]);

/** Commits the notes, by the objects that they are on, to a ref that is at `tip`. */
export function saveNotes(
  context: Context,
  ref: ByteString,
  tip: ObjectId | undefined,
  notes: ReadonlyMap<ObjectId, ObjectId>,
  message: ByteString,
  author: ByteString = context.ident("author"),
): void {
  const { objects, refs, algorithm } = context.repo;
  const newId = writeCommit(objects, {
    tree: writeNotes(objects, notes),
    parents: tip === undefined ? [] : [peelTo(objects, tip, "commit")!],
    author,
    committer: context.ident("committer"),
    extra: encodingHeader(context),
    message: `${message}\n`,
  });
  refs.update({
    name: ref,
    newId,
    oldId: tip ?? algorithm.zero,
    message: `notes: ${message}`,
  });
}

/** Copies the notes of commits to those that replace them, where the settings ask for it. */
export function copyRewrittenNotes(
  context: Context,
  command: "amend" | "rebase",
  rewritten: readonly (readonly [from: ObjectId, to: ObjectId])[],
  author?: ByteString,
): void {
  const { config, env, repo: { objects, refs } } = context;
  const patterns = env.get("GIT_NOTES_REWRITE_REF")?.split(":") ?? config.all("notes.rewriteref");
  if (patterns.length === 0 || !config.bool(`notes.rewrite.${command}`, true)) return;

  const mode = env.get("GIT_NOTES_REWRITE_MODE") ?? config.get("notes.rewritemode") ??
    "concatenate";
  const combine = MODES.get(mode.toLowerCase());
  if (combine === undefined) {
    context.error(
      `notes.rewriteMode must be concatenate, overwrite, cat_sort_uniq or ignore, not '${mode}'`,
    );
    return;
  }

  const textOf = (note: ObjectId | undefined) =>
    note === undefined ? "" : toByteString(readBlob(objects, note));

  const by = command === "amend" ? "git commit --amend" : "git notes copy";
  for (const { name, id } of refs.list("refs/notes/")) {
    if (!patterns.some((pattern) => matchesGlob(pattern, name))) continue;
    const notes = listNotes(objects, peelTo(objects, id, "tree"));
    let changed = false;
    for (const [from, to] of rewritten) {
      const [added, existing] = [notes.get(from), notes.get(to)];
      if (added === undefined && existing === undefined) continue;
      changed = true;
      if (added === existing) continue;
      const text = existing === undefined
        ? textOf(added)
        : combine(textOf(existing), textOf(added));
      if (text === "" && added === undefined) notes.delete(to);
      else notes.set(to, objects.write("blob", fromByteString(text)));
    }
    if (changed) saveNotes(context, name, id, notes, `Notes added by '${by}'`, author);
  }
}

/** Passes the news that commits have successors on to their notes and to the hook. */
export function announceRewrites(
  context: Context,
  command: "amend" | "rebase",
  pairs: readonly [ObjectId, ObjectId][],
  author?: ByteString,
): void {
  if (pairs.length === 0) return;
  copyRewrittenNotes(context, command, pairs, author);
  context.runHook("post-rewrite", [command], {
    input: joinLines(pairs.map((pair) => pair.join(" "))),
  });
}
