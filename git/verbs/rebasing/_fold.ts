/**
 * A fold: a commit with the `squash` and `fixup` steps that follow it. Its messages are a function
 * of its members, and are worked out afresh whenever one joins or leaves.
 *
 * The headings in the draft are Git's, since the commits in the middle of a fold store them.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import type { StateFiles } from "../merging/merge_state.ts";
import { addSignoff, commentCharacter } from "../message.ts";
import type { RebaseFolder } from "./folder.ts";
import type { Step } from "./todo.ts";
import { readTextIfAny } from "../../_files.ts";
import { readForReuse } from "../commit_encoding.ts";

/** The message of the first commit, and the steps that are folded into it. */
export interface Fold {
  readonly opening: ByteString;
  readonly members: readonly Step[];
}

/** The texts that a fold gives. */
interface FoldTexts {
  /** All messages, with the unwanted ones as comments. */
  readonly draft: ByteString;
  /** The final message, unless a member asks for the editor. */
  readonly settled: ByteString | undefined;
  readonly files: StateFiles;
}

/** The state between two folds. */
export const NO_FOLD: StateFiles = {
  "current-fixups": undefined,
  "message-fixup": undefined,
  "message-squash": undefined,
};

const FIRST_SECTION = /1st commit message.*\n\n(?<text>[^]*)\n. Th.* commit message #2\b/;

/** Returns the first commit's message from a draft. Any other text is that message itself. */
export function openingOf(draft: ByteString): ByteString {
  return FIRST_SECTION.exec(draft)?.groups?.text ?? draft;
}

/** Reads the fold under way. Without one, `HEAD` is a fold with no members. */
export function readFold(folder: RebaseFolder): Fold {
  const flagged = folder.read("done")?.matchAll(/^f\w* (?:(?<flag>-[cC]) )?(?<id>\w+)/gm) ?? [];
  const flags = new Map(Array.from(flagged, ({ groups }) => [groups!.id, groups!.flag]));
  const members = folder.lines("current-fixups").map((line): Step => {
    const [verb, id] = line.split(" ");
    return { verb: verb === "squash" ? verb : "fixup", id, flag: flags.get(id), text: "" };
  });

  const { message } = readForReuse(folder.context, folder.head);
  if (members.length === 0) return { members, opening: message };

  // Plain fixups leave an exact copy, which no text that looks like a heading can confuse.
  const copy = members.some(({ flag }) => flag)
    ? undefined
    : readTextIfAny(`${folder.path}/message-fixup`);
  return { members, opening: copy ?? openingOf(folder.read("message-squash") ?? message) };
}

/** One commit's part of a draft. */
interface Section {
  /** The subject, if it only addresses the commit's target. */
  readonly address: ByteString;
  readonly body: ByteString;
  /** The effect on the messages before it. */
  readonly role: "adds" | "replaces" | "none";
}

function sectionsOf(folder: RebaseFolder, { opening, members }: Fold): Section[] {
  const { context } = folder;
  const firstSquash = members.findIndex(({ verb }) => verb === "squash");

  const later = members.map(({ verb, id, flag }, at): Section => {
    const { message } = readForReuse(context, id!);
    if (verb === "fixup" && flag === undefined) return { address: "", body: message, role: "none" };

    // After a squash, the user gets to choose among the messages.
    const adds = firstSquash >= 0 && at >= firstSquash;
    const [address = ""] =
      message.match(adds ? /^(amend|fixup|squash)!(.+\n?)*/ : /^amend!(.+\n?)*/) ?? [];
    const rest = message.slice(address.length);
    const body = !adds && folder.setting("signsOff") ? addSignoff(context, rest) : rest;
    return { address, body, role: adds ? "adds" : "replaces" };
  });
  return [{ address: "", body: opening, role: "replaces" }, ...later];
}

/** Works out the messages of a fold, and the files that store it. */
export function foldTexts(folder: RebaseFolder, fold: Fold): FoldTexts {
  const mark = commentCharacter(folder.context);
  const hide = (text: ByteString) =>
    text.replace(/[^\n]*\n|[^\n]+/g, (line) => {
      if (line === `${mark}\n` || line.startsWith(`${mark} `)) return line;
      return line === "\n" ? mark + line : `${mark} ${line}`;
    });
  const sections = sectionsOf(folder, fold);
  const leader = sections.findLastIndex(({ role }) => role === "replaces");

  const parts = sections.map(({ address, body, role }, at) => {
    const name = at === 0 ? "1st commit message" : `commit message #${at + 1}`;
    return at === leader || role === "adds"
      ? `${mark} This is the ${name}:\n\n${hide(address)}${body}`
      : `${mark} The ${name} will be skipped:\n\n${hide(address + body)}`;
  });
  const draft = `${mark} This is a combination of ${parts.length} commits.\n${parts.join("\n")}`;

  const asks = fold.members.some(({ verb, flag }) => verb === "squash" || flag === "-c");
  const settled = asks ? undefined : sections[leader]!.body.replace(/^\n+/, "");
  const list = fold.members.map(({ verb, id }) => `${verb} ${id}`).join("\n");
  const files = { "message-fixup": settled, "message-squash": draft, "current-fixups": list };
  return { draft, settled, files };
}
