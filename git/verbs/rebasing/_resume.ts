/**
 * The effects that complete the step at which a rebase has halted.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { readTextIfAny } from "../../_files.ts";
import type { MakeCommitOptions } from "../commit.ts";
import { withoutConflictNote } from "../message.ts";
import { type Effect, NO_PICK } from "./_effects.ts";
import { foldTexts, NO_FOLD, openingOf, readFold } from "./_fold.ts";
import type { RebaseFolder } from "./folder.ts";
import { readForReuse } from "../commit_encoding.ts";

/**
 * The place that the halt has left for the user's changes.
 *
 * - `none`: the step makes no commit, as with `break`.
 * - `above`: a new commit.
 * - `inside`: the commit at `HEAD`.
 * - `gone`: a commit from which the user has since moved `HEAD`.
 */
type Slot = "none" | "above" | "inside" | "gone";

type Completion = (folder: RebaseFolder, foldGoesOn: boolean) => Effect[];

const COMPLETIONS: Record<Slot, Record<"staged" | "unchanged", Completion>> = {
  none: {
    staged: refusal(
      "Cannot tell where the staged changes belong\n" +
        "To add them to the last commit: git commit --amend\n" +
        "To make a new commit of them:   git commit",
    ),
    unchanged: () => [],
  },
  above: { staged: (folder) => commit(folder, offeredMessage(folder)), unchanged: () => [] },
  inside: {
    staged: (folder) => commit(folder, { ...offeredMessage(folder), amend: true }),
    unchanged: shrinkFold,
  },
  gone: {
    staged: refusal("Cannot go on with uncommitted changes; commit them first"),
    unchanged: (_, foldGoesOn) => foldGoesOn ? [] : [{ kind: "files", rebase: NO_FOLD }],
  },
};

function slotOf(folder: RebaseFolder): Slot {
  const amended = folder.read("amend");
  if (amended !== undefined) return amended === folder.head ? "inside" : "gone";
  return folder.read("author-script") === undefined ? "none" : "above";
}

function refusal(reason: ByteString): Completion {
  const text = `error: ${reason}\nThen run 'git rebase --continue' again.\n`;
  return () => [{ kind: "halt", halt: { code: 1, text } }];
}

function offeredMessage(folder: RebaseFolder): MakeCommitOptions {
  const file = `${folder.path}/message`;
  const draft = readTextIfAny(file);
  if (draft === undefined) return { edit: true };

  // The draft of a fold has comments between its messages.
  const isAsWritten = !folder.context.showsDrafts && readFold(folder).members.length === 0;
  return isAsWritten
    ? { message: [withoutConflictNote(folder.context, draft)] }
    : { edit: true, file };
}

function commit(folder: RebaseFolder, options: MakeCommitOptions): Effect[] {
  const otherwise = { code: 1, text: "error: The staged changes were not committed\n" };
  return [
    {
      kind: "commit",
      options: { ...options, allowEmpty: true },
      action: folder.action("continue"),
      otherwise,
    },
    { kind: "files", rebase: { amend: undefined, ...NO_FOLD } },
  ];
}

/** Goes back to the fold that `HEAD` has, since the halted step has added nothing to it. */
function shrinkFold(folder: RebaseFolder, foldGoesOn: boolean): Effect[] {
  const members = readFold(folder).members.slice(0, -1);
  if (members.length === 0) return [{ kind: "files", rebase: NO_FOLD }];

  const opening = openingOf(readForReuse(folder.context, folder.head).message);
  const { settled, files } = foldTexts(folder, { opening, members });
  return foldGoesOn
    ? [{ kind: "files", rebase: files }]
    : commit(folder, { amend: true, edit: settled === undefined, cleanup: "strip" });
}

/** Returns the effects of `--continue` that come before the next step. */
export function compileResumption(
  folder: RebaseFolder,
  { isStaged, foldGoesOn }: { isStaged: boolean; foldGoesOn: boolean },
): Effect[] {
  const completion = COMPLETIONS[slotOf(folder)][isStaged ? "staged" : "unchanged"];
  const originals = folder.lines("stopped-sha").flatMap((name) =>
    folder.context.tryCommit(name) ?? []
  );

  return [
    { kind: "files", git: isStaged ? {} : NO_PICK },
    ...completion(folder, foldGoesOn),
    ...originals.map((original): Effect => ({ kind: "succeed", original })),
  ];
}
