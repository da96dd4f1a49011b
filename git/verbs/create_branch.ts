/**
 * Creating a branch and setting its upstream.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type Context, decline, die, Exit } from "./context.ts";
import { type Config, editConfig, updateConfigFile } from "../config.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { parseRefspec, unmapRef } from "../refs/refspec.ts";
import { refsCalled, spellOutBranch } from "../revision.ts";
import { demand, surveyBranch } from "./refs/branch_survey.ts";

/** A possible upstream of a branch. No remote means this repository. */
interface Offer {
  /** Whether it is the start point itself, is fetched into it, or is the start point's upstream. */
  readonly relation: "itself" | "source" | "upstream";
  readonly remote: ByteString | undefined;
  readonly merges: readonly ByteString[];
}

/** Which upstreams a new branch takes from its start point. */
export interface Tracking {
  readonly accepts: readonly Offer["relation"][];
  /** Whether the upstream must have the new branch's name. */
  readonly needsSameName?: boolean;
  /** Whether a start point that is not a branch is an error. */
  readonly needsBranch?: boolean;
}

/** The meanings of `--track=direct`, `--track=inherit` and `--no-track`. */
export const TRACKING: Readonly<Record<"direct" | "inherit" | "none", Tracking>> = {
  direct: { accepts: ["itself", "source"], needsBranch: true },
  inherit: { accepts: ["upstream"] },
  none: { accepts: [] },
};

const AUTOMATIC_TRACKING = new Map<ByteString | undefined, Tracking>([
  ["always", { accepts: ["itself", "source"] }],
  ["inherit", TRACKING.inherit],
  ["simple", { accepts: ["source"], needsSameName: true }],
]);

/** Reads `branch.autoSetupMerge`. */
export function configuredTrack(config: Config): Tracking {
  const key = "branch.autosetupmerge";
  return AUTOMATIC_TRACKING.get(config.entry(key)?.value) ??
    { accepts: config.bool(key, true) ? ["source"] : [] };
}

/** Every upstream that a ref has to offer. Only a local or a fetched branch has any. */
function offersOf(config: Config, ref: ByteString): Offer[] {
  const offers = config.subsections("remote").flatMap((remote): Offer[] => {
    const merges = config.all(`remote.${remote}.fetch`)
      .flatMap((text) => unlessFailing(() => unmapRef(parseRefspec(text, "fetch"), ref)) ?? []);
    return merges.slice(0, 1).map((merge) => ({ relation: "source", remote, merges: [merge] }));
  });

  const local = /^refs\/heads\/(.*)/s.exec(ref)?.[1];
  if (local === undefined) return offers;
  if (offers.length === 0) offers.push({ relation: "itself", remote: undefined, merges: [ref] });

  const remote = config.get(`branch.${local}.remote`);
  const merges = config.all(`branch.${local}.merge`);
  return remote && merges.length > 0
    ? [...offers, { relation: "upstream", remote, merges }]
    : offers;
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

/** The commit that a branch starts at, and the upstreams that are on offer there. */
export function branchStart(
  context: Context,
  start: ByteString,
  { needsBranch }: Tracking,
): { commit: ObjectId; offers: readonly Offer[] } {
  const { repo, config } = context;
  const id = startObject(context, start);
  const commit = id && peelTo(repo.objects, id, "commit");
  const [ref, ...rivals] = refsCalled(repo, spellOutBranch(repo, start));
  const offers = ref ? offersOf(config, repo.refs.resolve(ref.name)?.target ?? ref.name) : [];

  const isClear = rivals.length === 0 || !config.bool("core.warnambiguousrefs", true);
  if (commit && isClear && (offers.length > 0 || !needsBranch)) return { commit, offers };
  if (!isClear) die(`Several refs are named '${start}'; write the name in full`);
  if (!needsBranch) decline("not_found", `Cannot find a commit named '${start}'`);
  if (id !== undefined) die(`Cannot track '${start}': only a branch can be an upstream`);
  throw missingUpstream(context, start);
}

/** Gives a branch's settings new lists of values, in one write. An empty list changes nothing. */
function writeBranchSettings(
  context: Context,
  branch: ByteString,
  settings: Record<string, readonly ByteString[]>,
): void {
  const file = `${context.repo.paths.commonDir}/config`;
  const edits = Object.entries(settings).flatMap(([name, values]) =>
    values.map((value, at) => (text: ByteString) =>
      editConfig(text, `file ${file}`, `branch.${branch}.${name}`, value, {
        all: true,
        add: at > 0,
      }).text
    )
  );

  try {
    updateConfigFile(file, (text) => edits.reduce((edited, edit) => edit(edited), text));
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    const hint = `hint: '${branch}' did not get its upstream; 'git branch -u' can set it later.\n`;
    throw new Exit(1, `error: ${error.message}\n${hint}`, error);
  }
}

function pullsByRebase(config: Config, remote: ByteString | undefined): boolean {
  return ["always", remote === undefined ? "local" : "remote"].includes(rebaseSetting(config));
}

/** Writes what a branch follows into the configuration. */
export function recordUpstream(
  context: Context,
  branch: ByteString,
  remote: ByteString | undefined,
  merges: readonly ByteString[],
  quiet: boolean,
): void {
  const rebases = pullsByRebase(context.config, remote);
  const names = merges.map((merge) =>
    merge.replace(/^(refs\/heads\/)?/, () => remote ? `${remote}/` : "")
  );
  const summary = names.length > 1
    ? [":", ...names].join("\n  ")
    : ` '${names[0]}'${rebases ? " by rebasing" : ""}.`;

  writeBranchSettings(context, branch, {
    remote: [remote ?? "."],
    merge: merges,
    rebase: rebases ? ["true"] : [],
  });
  if (!quiet) context.out(`branch '${branch}' set up to track${summary}\n`);
}

/** Fails unless the accepted offers amount to one upstream that `pull` can use. */
function requireSingleUpstream({ config }: Context, offers: readonly Offer[]): void {
  if (offers.some(({ remote, merges }) => merges.length > 1 && pullsByRebase(config, remote))) {
    die("Cannot inherit several upstreams for a branch that rebases");
  }
  if (offers.length < 2) return;

  const remotes = offers.map(({ remote }) => remote).join(", ");
  const hint = config.bool("advice.ambiguousfetchrefspec", true)
    ? "hint: Give each remote a destination of its own in remote.NAME.fetch.\n"
    : "";
  throw new Exit(
    128,
    `fatal: Cannot tell which remote the upstream belongs to: ${remotes}\n${hint}`,
  );
}

/** Gives a branch the upstream that `track` accepts among some offers, if there is one. */
export function acceptOffer(
  context: Context,
  branch: ByteString,
  offers: readonly Offer[],
  { track, quiet }: { track: Tracking; quiet: boolean },
): void {
  const accepted = offers.filter(({ relation }) => track.accepts.includes(relation));
  requireSingleUpstream(context, accepted);

  const [offer] = accepted;
  const hasSameName = offer?.merges[0] === `refs/heads/${branch}`;
  if (offer?.relation === "itself" && hasSameName) {
    context.warn(`The branch '${branch}' cannot track itself, so it gets no upstream`);
  } else if (offer && (hasSameName || !track.needsSameName)) {
    recordUpstream(context, branch, offer.remote, offer.merges, quiet);
  } else if (offers.length > 0 && track.accepts.includes("upstream")) {
    context.warn(`The start point has no upstream for '${branch}' to inherit`);
  }
}

/** The way in which a branch is written. */
interface BranchWriting {
  reflog: boolean;
  quiet: boolean;
  track: Tracking;
}

/** Resolves a start point, and returns the step that puts a branch there, whatever it is now. */
export function branchWriter(
  context: Context,
  name: ByteString,
  start: ByteString,
  options: BranchWriting,
): () => void {
  const { commit, offers } = branchStart(context, start, options.track);
  return () => {
    const { exists, ref } = surveyBranch(context.repo, name);
    const message = `branch: ${exists ? "Reset to" : "Created from"} ${start}`;
    context.repo.refs.update({ name: ref, newId: commit, message, createReflog: options.reflog });
    acceptOffer(context, name, offers, options);
  };
}

/** Creates or moves a branch; fails as `git branch` does. */
export function createBranch(
  context: Context,
  name: ByteString,
  start: ByteString,
  options: BranchWriting & { force: boolean },
): void {
  const write = branchWriter(context, name, start, options);
  demand(surveyBranch(context.repo, name), { absent: !options.force, idle: true, wellNamed: true });
  write();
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
