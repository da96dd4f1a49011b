/**
 * Switching to a branch or a commit.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { type Context, die, refuse } from "./context.ts";
import { mergeBaseOrRevision } from "./head_tree.ts";
import type { conflictStyle } from "./merging/merge_settings.ts";
import { forgetOperations } from "./merging/merge_state.ts";
import type { Recursion } from "./recurse.ts";
import { trackingText } from "./status_text.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import { mapRefspec, spellOutBranch } from "../revision.ts";
import { checkedOutAt, listWorktrees } from "../worktree/worktree_list.ts";
import { branchWriter, configuredTrack, type Tracking } from "./create_branch.ts";
import { finishAutostash } from "./merging/autostash.ts";
import { moveFiles } from "./switching/files.ts";
import { arrivalText, carriedText, departureText } from "./switching/report.ts";

/** How to switch. */
export interface SwitchRequest {
  /** A branch to make. */
  create?: ByteString | undefined;
  /** Whether that branch may exist. */
  reset?: boolean;
  detach?: boolean;
  /** A branch without history to start. */
  orphan?: ByteString | undefined;
  /** Whether that one starts without files. */
  empty?: boolean;
  /** Discards local changes. `"tracked"` still refuses to overwrite untracked files. */
  force?: boolean | "tracked";
  /** Merge local changes that are in the way, with conflicts in this style. */
  merge?: ReturnType<typeof conflictStyle> | undefined;
  quiet?: boolean;
  /** Whether a branch that another worktree has may be taken. */
  ignoreOthers?: boolean;
  overwriteIgnored?: boolean;
  track?: Tracking;
  /** Whether a branch that only a remote has is created. Default: `checkout.guess`. */
  guess?: boolean | undefined;
  recurseSubmodules?: Recursion;
  createLog?: boolean;
  progress?: (done: number, total: number) => void;
  signal?: AbortSignal;
}

/** The remote-tracking branch that a name stands for when nothing here has that name. */
export function guessRemote(context: Context, name: ByteString): ByteString | undefined {
  const { config, refs } = context.repo;
  const candidates = (remote: ByteString) =>
    config.all(`remote.${remote}.fetch`).flatMap((spec) =>
      mapRefspec(spec, `refs/heads/${name}`) ?? []
    ).filter((ref) => refs.id(ref) !== undefined).slice(0, 1);
  const found = config.subsections("remote").flatMap(candidates);
  if (found.length <= 1) return found[0];
  return candidates(config.get("checkout.defaultremote") ?? "")[0] ??
    die(`${found.length} remotes have a branch '${name}'; choose one with --track REMOTE/${name}`);
}

/** The remote-tracking branch from which an unknown branch is created, if the request allows it. */
export function guessStart(
  context: Context,
  name: ByteString,
  request: SwitchRequest,
): ByteString | undefined {
  const allowed = (request.guess ?? context.config.bool("checkout.guess", true)) &&
    request.create === undefined && request.orphan === undefined && !request.detach;
  return allowed ? guessRemote(context, name) : undefined;
}

/** The arguments of {@linkcode switchTo} for a name: a revision, or a branch that is to be created. */
export function switchTarget(
  context: Context,
  name: ByteString,
  create: boolean,
  request: SwitchRequest,
): [ByteString | undefined, SwitchRequest] {
  const start = create || context.tryRevision(name) !== undefined
    ? undefined
    : guessStart(context, name, request);
  return create || start !== undefined ? [start, { ...request, create: name }] : [name, request];
}

/** Explains a detached `HEAD`. */
export function adviseDetached(context: Context, name: ByteString): void {
  if (!context.config.bool("advice.detachedhead", true)) return;
  context.err(
    `You are now at '${name}', on no branch: HEAD is detached.\n` +
      "Commits that you make here belong to no branch, and are easy to lose.\n\n" +
      "  To keep them on a new branch: git switch -c NAME\n" +
      "  To go back:                   git switch -\n\n" +
      "Set advice.detachedHead to false to hide this note.\n\n",
  );
}

/** Refuses a branch that another worktree has checked out: commits there would vanish from it. */
export function refuseTaken(context: Context, branch: ByteString): void {
  const { repo } = context;
  if (repo.headBranch() === branch) return;
  const others = listWorktrees(repo).filter(({ gitDir }) => gitDir !== repo.paths.gitDir);
  const at = checkedOutAt(others, branch);
  if (at === undefined) return;
  refuse(
    "conflict",
    `The branch '${branch.replace(/^refs\/heads\//, "")}' is in use by the worktree ` +
      `'${at.path}'`,
  );
}

function checkNewBranch(context: Context, name: ByteString, request: SwitchRequest): void {
  const full = `refs/heads/${name}`;
  if (name.startsWith("-") || name === "HEAD" || !isRefName(full)) {
    refuse("invalid", `'${name}' is not a valid branch name`);
  }
  if (context.repo.refs.exists(full) && !request.reset) {
    refuse("exists", `a branch named '${name}' already exists`);
  }
  const blocking = context.repo.refs.conflict(full);
  if (blocking !== undefined) {
    refuse("conflict", `cannot lock ref '${full}': '${blocking}' is in the way`);
  }
}

/** A switch, as it is decided before anything changes. An unborn branch has no commit. */
export interface Route {
  readonly from: { readonly ref: ByteString | undefined; readonly commit: ObjectId | undefined };
  /** The revision that was asked for, and its commit. */
  readonly start: ByteString;
  readonly to: ObjectId | undefined;
  /** The branch that `HEAD` will name. */
  readonly branch:
    | { name: ByteString; ref: ByteString; state: "created" | "existing" | "reset" }
    | undefined;
  /** Whether `HEAD` will name the commit itself. With neither this nor a branch, it stays as it is. */
  readonly detaches: boolean;
  /** The tree to check out, unless the files stay as they are. */
  readonly tree: ObjectId | undefined;
}

function routeOf(context: Context, typed: ByteString | undefined, request: SwitchRequest): Route {
  const { repo } = context;
  const start = spellOutBranch(repo, typed === "-" ? "@{-1}" : typed ?? "HEAD");
  const tip = start === "HEAD" ? undefined : repo.refs.id(`refs/heads/${start}`);
  const object = tip ?? mergeBaseOrRevision(context, start);
  const to = object && peelTo(repo.objects, object, "commit");

  const fresh = request.create ?? request.orphan;
  const name = fresh ?? (tip && !request.detach ? start : undefined);
  const ref = `refs/heads/${name}`;
  const state = fresh === undefined
    ? "existing"
    : to && isRefName(ref) && repo.refs.exists(ref)
    ? "reset"
    : "created";

  // A new name for the present position needs neither a commit nor a checkout.
  const isInPlace = fresh !== undefined && typed === undefined;
  const keepsFiles = isInPlace && !request.force && !request.empty &&
    (!to || exists(repo.indexPath));
  if (to === undefined && !isInPlace) {
    refuse(
      "not_found",
      typed === undefined
        ? "You are on a branch yet to be born"
        : `Cannot find a branch or commit named '${typed}'`,
    );
  }

  return {
    from: { ref: repo.headBranch(), commit: repo.refs.id("HEAD") },
    start,
    to,
    branch: name === undefined ? undefined : { name, ref, state },
    detaches: name === undefined && (request.detach || !["HEAD", "@"].includes(start)),
    tree: keepsFiles ? undefined : context.treeOf(request.empty ? undefined : to),
  };
}

/** Checks that the refs can follow a route, and returns the updates that make them do so. */
function refUpdates(context: Context, route: Route, request: SwitchRequest): (() => void)[] {
  const { refs } = context.repo;
  const { from, start, to, branch } = route;
  const origin = from.ref?.replace(/^refs\/heads\//, "") ?? from.commit;
  const message = context.env.get("GIT_REFLOG_ACTION") ??
    `checkout: moving from ${origin} to ${branch?.name ?? start}`;
  if (branch === undefined) {
    return route.detaches
      ? [() => refs.update({ name: "HEAD", newId: to, noDeref: true, message })]
      : [];
  }

  if (branch.state !== "existing") checkNewBranch(context, branch.name, request);
  if (!request.ignoreOthers) refuseTaken(context, branch.ref);
  const attach = (reason: ByteString) => () => refs.setSymbolic("HEAD", branch.ref, reason);
  if (request.create === undefined) return [attach(message)];
  // On an unborn branch there is nothing to point another branch at, and no move to log.
  if (to === undefined) return [attach("checkout -b")];

  const { quiet = false, createLog = false, track = configuredTrack(context.config) } = request;
  return [
    branchWriter(context, branch.name, start, { reflog: createLog, quiet, track }),
    attach(message),
  ];
}

function reportSwitch(context: Context, route: Route, request: SwitchRequest): void {
  const { from, branch, detaches } = route;
  if (detaches && !request.detach && from.ref !== undefined) adviseDetached(context, route.start);
  context.err(departureText(context, route) + arrivalText(context, route));
  if (branch && branch.state !== "created") context.out(trackingText(context, branch.name, true));
}

/** Switches to a branch or commit, by default the current one; returns the exit code. */
export function switchTo(
  context: Context,
  typed: ByteString | undefined,
  request: SwitchRequest,
): number {
  const route = routeOf(context, typed, request);
  const updates = refUpdates(context, route, request);

  if (route.tree !== undefined) {
    const index = moveFiles(context, route, route.tree, request);
    if (!(request.quiet || request.force || request.empty)) {
      context.out(carriedText(context, route.tree, index));
    }
  }
  for (const update of updates) update();
  forgetOperations(context);
  finishAutostash(context, false);

  if (!request.quiet) reportSwitch(context, route, request);
  const ends = [route.from.commit, route.to].map((id) => id ?? context.repo.algorithm.zero);
  return context.runHook("post-checkout", [...ends, "1"]) === 0 ? 0 : 1;
}

/** Switches as {@linkcode switchTo} does, and by default overwrites ignored files. */
export function switchBranch(
  context: Context,
  name: ByteString | undefined,
  request: SwitchRequest = {},
): number {
  context.demandWorkTree();
  return switchTo(context, name, { overwriteIgnored: true, ...request });
}
