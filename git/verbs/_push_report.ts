/**
 * The lines and hints that report a push.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import type { ByteString } from "../_bytes.ts";
import { prettyRef } from "../refspec.ts";
import type { PushRef, Status } from "./push_plan.ts";
import type { Context } from "./context.ts";

const REASONS: Partial<Record<Status, string>> = {
  "non-fast-forward": "non-fast-forward",
  "already-exists": "already exists",
  "fetch-first": "fetch first",
  "needs-force": "needs force",
  "stale": "stale info",
  "remote-updated": "remote ref updated since checkout",
  "no-delete": "remote does not support deleting refs",
  "atomic": "atomic push failed",
};

/** The line that reports one ref. */
export function statusLine(
  context: Context,
  ref: PushRef,
  porcelain: boolean,
): ByteString {
  const width = 2 * context.abbrevLength + "...".length;
  const zero = context.repo.algorithm.zero;
  const deletion = ref.newId === zero;
  let flag = "!", summary: ByteString = "[rejected]", message: ByteString | undefined;
  let from: ByteString | undefined = deletion ? undefined : ref.source;
  switch (ref.status) {
    case "uptodate":
      [flag, summary] = ["=", "[up to date]"];
      break;
    case "ok":
      if (deletion) {
        [flag, summary, from] = ["-", "[deleted]", undefined];
      } else if (ref.oldId === zero) {
        flag = "*";
        summary = ref.name.startsWith("refs/tags/")
          ? "[new tag]"
          : ref.name.startsWith("refs/heads/")
          ? "[new branch]"
          : "[new reference]";
      } else {
        flag = ref.forced ? "+" : " ";
        summary = `${context.abbrev(ref.oldId)}${ref.forced ? "..." : ".."}${
          context.abbrev(ref.newId)
        }`;
        if (ref.forced) message = "forced update";
      }
      break;
    case "remote-rejected":
      summary = "[remote rejected]";
      message = ref.message;
      break;
    case "no-report":
      summary = "[remote failure]";
      message = "remote failed to report status";
      break;
    default:
      message = REASONS[ref.status];
  }
  if (porcelain) {
    return `${flag}\t${from ?? ""}:${ref.name}\t${summary}${
      message === undefined ? "" : ` (${message})`
    }\n`;
  }
  return ` ${flag} ${summary.padEnd(width)} ${
    from === undefined ? prettyRef(ref.name) : `${prettyRef(from)} -> ${prettyRef(ref.name)}`
  }${message === undefined ? "" : ` (${message})`}\n`;
}

/** Prints the hint for rejected refs. */
export function advise(context: Context, refs: readonly PushRef[]): void {
  const head = currentBranch(context.repo);
  const hint = (key: string, text: ByteString): void => {
    if (
      context.config.bool(`advice.${key.toLowerCase()}`, true) &&
      context.config.bool("advice.pushupdaterejected", true)
    ) context.err(text.split("\n").map((line) => `hint: ${line}`.trimEnd() + "\n").join(""));
  };
  const note = "To discard the remote's commits instead, pass --force-with-lease.";
  const behind = refs.filter((ref) => ref.status === "non-fast-forward");
  const own = head === undefined
    ? undefined
    : behind.find((ref) => ref.source === `refs/heads/${head}` || ref.source === "HEAD");
  if (own !== undefined) {
    hint(
      "pushNonFFCurrent",
      `The remote's branch has commits that yours lacks. Pull, and push again.\n${note}`,
    );
  } else if (behind.length > 0) {
    hint(
      "pushNonFFMatching",
      "A branch that you pushed lacks commits of the remote. Switch to it, pull, and push " +
        `again.\n${note}`,
    );
  } else if (refs.some((ref) => ref.status === "already-exists")) {
    hint(
      "pushAlreadyExists",
      "The remote has another tag of that name. Choose a new name, or pass --force.",
    );
  } else if (refs.some((ref) => ref.status === "fetch-first")) {
    hint(
      "pushFetchFirst",
      `The remote has commits that you have not fetched. Pull, and push again.\n${note}`,
    );
  } else if (refs.some((ref) => ref.status === "needs-force")) {
    hint(
      "pushNeedsForce",
      "The old or the new value of the ref is not a commit, so this push needs --force.",
    );
  } else if (refs.some((ref) => ref.status === "remote-updated")) {
    hint(
      "pushRefNeedsUpdate",
      "You have fetched commits that this branch never contained, and the push would discard " +
        "them.\nMerge them or rebase onto them first.",
    );
  }
}
