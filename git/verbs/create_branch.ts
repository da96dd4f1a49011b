/**
 * Creating a branch and setting its upstream.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { type Context, die, Exit } from "./context.ts";
import { type Config, editConfig, updateConfigFile } from "../config.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import { parseRefspec, unmapRef } from "../refspec.ts";
import { interpretBranchName } from "../revision.ts";
import { checkedOutAt, listWorktrees } from "../worktree_list.ts";

/** How a new branch follows another. */
export type Tracking =
  | "never"
  | "remote"
  | "always"
  | "explicit"
  | "override"
  | "inherit"
  | "simple";

/** Reads `branch.autoSetupMerge`. */
export function configuredTrack(config: Config): Tracking {
  const value = config.entry("branch.autosetupmerge")?.value;
  if (value === "always" || value === "inherit" || value === "simple") return value;
  return config.bool("branch.autosetupmerge", true) ? "remote" : "never";
}

/** Where a branch is checked out (or being rebased or bisected), or `undefined`. */
export function branchCheckedOut(context: Context, full: ByteString): ByteString | undefined {
  const trees = listWorktrees(context.repo);
  const found = checkedOutAt(trees, full)?.path;
  if (found !== undefined) return found;
  for (const tree of trees) {
    const text = readTextIfAny(`${tree.gitDir}/rebase-merge/update-refs`);
    if (text !== undefined && text.split("\n").includes(full)) return tree.path;
  }
  return undefined;
}

/** The remotes whose fetched branches include a ref: their names and the refs there. */
function trackedBy(
  context: Context,
  full: ByteString,
): { remote: ByteString; source: ByteString }[] {
  const out: { remote: ByteString; source: ByteString }[] = [];
  const { config } = context.repo;
  for (const remote of config.subsections("remote")) {
    for (const text of config.all(`remote.${remote}.fetch`)) {
      const source = unlessFailing(() => unmapRef(parseRefspec(text, "fetch"), full));
      if (source === undefined) continue;
      out.push({ remote, source });
      break;
    }
  }
  return out;
}

/** The object that a start point names. `A...B` is the merge base, if there is exactly one. */
function startObject(context: Context, start: ByteString): ObjectId | undefined {
  const sides = start.split("...");
  if (sides.length !== 2) return context.tryRevision(start, { prefer: "committish" });

  const [left, right] = sides.map((side) => context.tryCommit(side || "HEAD"));
  const bases = left && right ? mergeBases(context.repo.objects, left, [right]) : [];
  return bases.length === 1 ? bases[0] : undefined;
}

function missingUpstream({ config }: Context, name: ByteString): Exit {
  const hint = config.bool("advice.setupstreamfailure", true)
    ? "hint: If the remote has the branch, fetch it first. If not, 'git push -u' creates it.\n" +
      "hint: Set advice.setUpstreamFailure to false to hide this hint.\n"
    : "";
  return new Exit(128, `fatal: There is no branch '${name}' to use as the upstream\n${hint}`);
}

/** The commit a branch starts at, and the ref that it may follow. */
export function branchStart(
  context: Context,
  start: ByteString,
  track: Tracking,
): { commit: ObjectId; ref: ByteString | undefined } {
  const mustTrack = track === "explicit" || track === "override";
  const id = startObject(context, start);
  if (id === undefined && mustTrack) throw missingUpstream(context, start);
  if (id === undefined) die(`Cannot find an object named '${start}'`);
  const commit = peelTo(context.repo.objects, id, "commit") ??
    die(`Cannot start a branch at '${start}': it is not a commit`);

  const refs = refOf(context, start);
  if (refs.length > 1 && context.config.bool("core.warnambiguousrefs", true)) {
    die(`Several refs are named '${start}'; write the name in full`);
  }
  const ref = refs.slice(0, 1)
    .find((name) => name.startsWith("refs/heads/") || trackedBy(context, name).length > 0);
  if (ref === undefined && mustTrack) {
    die(`Cannot track '${start}': only a branch can be an upstream`);
  }
  return { commit, ref };
}

/** The refs a short name may mean. */
function refOf(context: Context, name: ByteString): ByteString[] {
  const { refs } = context.repo;
  const short = interpretBranchName(context.repo, name);
  const out: ByteString[] = [];
  for (
    const full of [
      short,
      `refs/${short}`,
      `refs/tags/${short}`,
      `refs/heads/${short}`,
      `refs/remotes/${short}`,
      `refs/remotes/${short}/HEAD`,
    ]
  ) {
    if (full !== "HEAD" && !full.startsWith("refs/")) continue;
    const resolved = isRefName(full) || full === "HEAD" ? refs.resolve(full) : undefined;
    if (resolved?.id !== undefined) out.push(resolved.target ?? full);
  }
  return out;
}

/** Replaces some settings, each by a list of values, in one write. */
function replaceSettings(context: Context, settings: [ByteString, readonly ByteString[]][]): void {
  const file = `${context.repo.paths.commonDir}/config`;
  updateConfigFile(file, (text) => {
    for (const [key, values] of settings) {
      for (const [i, value] of values.entries()) {
        text = editConfig(text, `file ${file}`, key, value, i === 0 ? { all: true } : { add: true })
          .text;
      }
    }
    return text;
  });
}

/** Writes what a branch follows into the configuration. */
export function recordUpstream(
  context: Context,
  branch: ByteString,
  remote: ByteString | undefined,
  merges: readonly ByteString[],
  quiet: boolean,
): void {
  if (remote === undefined && merges.includes(`refs/heads/${branch}`)) {
    return context.warn(`The branch '${branch}' cannot track itself, so it gets no upstream`);
  }
  const rebases = ["always", remote === undefined ? "local" : "remote"]
    .includes(rebaseSetting(context.config));
  if (rebases && merges.length > 1) {
    die("Cannot inherit several upstreams for a branch that rebases");
  }

  const names = merges.map((merge) =>
    (remote === undefined ? "" : `${remote}/`) + merge.replace(/^refs\/heads\//, "")
  );
  try {
    replaceSettings(context, [
      [`branch.${branch}.remote`, [remote ?? "."]],
      [`branch.${branch}.merge`, merges],
      [`branch.${branch}.rebase`, rebases ? ["true"] : []],
    ]);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(
      1,
      `error: ${error.message}\nerror: The branch's upstream was not recorded\n` +
        "hint: Once the settings can be written, run:\n" +
        `hint:   git branch --set-upstream-to=${names[0]} ${branch}\n`,
      error,
    );
  }

  if (quiet) return;
  const upstreams = names.length === 1
    ? ` '${names[0]}'${rebases ? " by rebasing" : ""}.`
    : `:${names.map((name) => `\n  ${name}`).join("")}`;
  context.out(`branch '${branch}' set up to track${upstreams}\n`);
}

/** The settings `branch.NAME.remote` and `branch.NAME.merge`. No remote means this repository. */
interface Upstream {
  remote: ByteString | undefined;
  merges: readonly ByteString[];
}

/** The upstream of the branch `ref`, with a warning if it has none. */
function inheritedUpstream(context: Context, ref: ByteString): Upstream | undefined {
  const name = ref.replace(/^refs\/heads\//, "");
  const remote = context.repo.config.get(`branch.${name}.remote`);
  const merges = context.repo.config.all(`branch.${name}.merge`);
  if (remote !== undefined && merges.length > 0) {
    return { remote: remote === "." ? undefined : remote, merges };
  }
  const lack = remote === undefined ? "has no remote" : "follows no branch";
  context.warn(`There is no upstream to inherit: '${name}' ${lack}`);
  return undefined;
}

/** The remote's branch that is fetched into `ref`, if any. Fails if there are several. */
function fetchedUpstream(context: Context, ref: ByteString): Upstream | undefined {
  const owners = trackedBy(context, ref);
  if (owners.length < 2) {
    return owners.map(({ remote, source }) => ({ remote, merges: [source] }))[0];
  }

  const hints = [
    `These remotes all fetch into '${ref}':`,
    ...owners.map(({ remote }) => `  ${remote}`),
    "Give each remote a destination of its own in remote.NAME.fetch.",
  ];
  const shown = context.config.bool("advice.ambiguousfetchrefspec", true) ? hints : [];
  const advice = shown.map((hint) => `hint: ${hint}\n`).join("");
  throw new Exit(128, `fatal: Cannot tell which remote '${ref}' belongs to\n${advice}`);
}

function directUpstream(context: Context, ref: ByteString): Upstream {
  return fetchedUpstream(context, ref) ?? { remote: undefined, merges: [ref] };
}

/** How each mode finds the upstream of a branch that starts at `ref` (`branch.autoSetupMerge`). */
const UPSTREAMS: Record<
  Tracking,
  (context: Context, ref: ByteString, branch: ByteString) => Upstream | undefined
> = {
  never: () => undefined,
  remote: fetchedUpstream,
  simple(context, ref, branch) {
    const upstream = fetchedUpstream(context, ref);
    return upstream?.merges[0] === `refs/heads/${branch}` ? upstream : undefined;
  },
  inherit: inheritedUpstream,
  always: directUpstream,
  explicit: directUpstream,
  override: directUpstream,
};

/** Makes a branch follow the ref it starts from, as far as `track` wants that. */
export function setupBranchTracking(
  context: Context,
  branch: ByteString,
  ref: ByteString,
  track: Tracking,
  quiet: boolean,
): void {
  const upstream = UPSTREAMS[track](context, ref, branch);
  if (upstream) recordUpstream(context, branch, upstream.remote, upstream.merges, quiet);
}

/** Creates or moves a branch; fails as `git branch` does. */
export function createBranch(
  context: Context,
  name: ByteString,
  start: ByteString,
  options: {
    force: boolean;
    reflog: boolean;
    quiet: boolean;
    track: Tracking;
    evenIfInUse?: boolean;
  },
): void {
  const { repo } = context;
  const full = `refs/heads/${name}`;
  if (name.startsWith("-") || !isRefName(full) || name === "HEAD") {
    die(`'${name}' is not a valid branch name`);
  }
  const exists = repo.refs.exists(full);
  if (exists && !options.evenIfInUse) {
    if (!options.force) die(`a branch named '${name}' already exists`);
    const where = branchCheckedOut(context, full);
    if (where !== undefined) {
      die(`Cannot move the branch '${name}': it is in use by the worktree '${where}'`);
    }
  }
  const { commit, ref } = branchStart(context, start, options.track);
  repo.refs.update({
    name: full,
    newId: commit,
    message: exists ? `branch: Reset to ${start}` : `branch: Created from ${start}`,
    createReflog: options.reflog,
  });
  if (ref !== undefined && options.track !== "never") {
    setupBranchTracking(context, name, ref, options.track, options.quiet);
  }
}

/** Reads `branch.autoSetupRebase`; fails for an unknown value. */
export function rebaseSetting(config: Config): string {
  const auto = config.entry("branch.autosetuprebase");
  if (auto === undefined) return "never";
  const { value } = auto;
  if (value !== undefined && ["never", "local", "remote", "always"].includes(value)) return value;
  throw new Exit(
    128,
    "error: " +
      `${
        value === undefined
          ? "The setting branch.autoSetupRebase needs a value"
          : "Cannot use the value of branch.autoSetupRebase"
      }\n` +
      "fatal: Set branch.autoSetupRebase to never, local, remote or always\n",
  );
}
