/**
 * The texts that tell what a switch has done.
 *
 * @module
 */
import { unlessDenied } from "../../../_internal/permissions.ts";
import { type ByteString, joinLines } from "../../_bytes.ts";
import type { Context } from "../context.ts";
import { idAndSubject } from "../switch_messages.ts";
import type { GitIndex } from "../../index_file.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { peelTo } from "../../objects/object_store.ts";
import { walkCommits } from "../../rev_list.ts";
import { diffTreeIndex } from "../../worktree/status.ts";
import { quotePath } from "../../text/quote.ts";
import type { Route } from "../switch.ts";

/** The words before the name of the branch, by whether `HEAD` was on it before. Scripts match them. */
const ARRIVALS = {
  existing: { same: "Already on", other: "Switched to branch" },
  reset: { same: "Reset branch", other: "Switched to and reset branch" },
};

/** Says where `HEAD` is now. */
export function arrivalText(context: Context, { from, to, branch, detaches }: Route): ByteString {
  if (branch === undefined) {
    return detaches ? `HEAD is now at ${idAndSubject(context, to!)}\n` : "";
  }
  const words = branch.state === "created"
    ? "Switched to a new branch"
    : ARRIVALS[branch.state][from.ref === branch.ref ? "same" : "other"];
  return `${words} '${branch.name}'\n`;
}

const MAX_LISTED = 10;

/** Names the detached commit that was left, and says how to keep what no ref leads to now. */
export function departureText(context: Context, { from: { ref, commit }, to }: Route): ByteString {
  if (ref !== undefined || commit === undefined || commit === to) return "";

  const { objects, refs } = context.repo;
  const tips = refs.list().flatMap(({ id, broken }) =>
    broken ? [] : peelTo(objects, id, "commit") ?? []
  );
  const lost = [...walkCommits(objects, { include: [commit], exclude: [...tips, to!] })];
  const listed = lost.slice(0, MAX_LISTED).map(({ id }) => `  ${idAndSubject(context, id)}`);
  const rescue =
    `To keep the commits that no ref leads to now (${listed.length} of ${lost.length} are below): git branch NAME ${
      context.abbrev(commit)
    }`;

  return joinLines([
    `Leaving the detached commit ${idAndSubject(context, commit)}`,
    ...lost.length > 0 ? [rescue] : [],
    ...listed,
  ]);
}

/** Stands for a list of local changes, if the command has done its work without a denied file. */
export const UNLISTED_CHANGES =
  "Cannot list the local changes: a file needs the --allow-read flag\n";

/** Lists the local changes that have come along. */
export function carriedText(context: Context, tree: ObjectId, index: GitIndex): ByteString {
  const quotesAll = context.config.bool("core.quotepath", true);
  const pairs = unlessDenied(() => diffTreeIndex(context.repo, tree, index, { cached: false }));
  if (pairs === undefined) return UNLISTED_CHANGES;
  return joinLines(pairs.map((pair) => `${pair.status}\t${quotePath(pair.new.path, quotesAll)}`));
}
