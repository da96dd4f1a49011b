/**
 * The random steps of a repository's life. The options are those of git-gc(1), git-prune(1),
 * git-repack(1), git-reflog(1), git-fetch(1) and git-clone(1).
 *
 * @module
 */
import type { Random } from "../../_internal/random.ts";
import type { Git } from "../git.ts";

/** A command line that either program can run. Its kind selects the checks. */
export interface Command {
  kind: "work" | "fetch" | "maintenance" | "abort";
  line: string;
  /** The same through the class. Default: its `run()`. */
  method?: ((git: Git) => Promise<unknown>) | undefined;
}

export type Step =
  | Command
  | { kind: "edit"; path: string }
  | { kind: "wait"; days: number }
  | { kind: "script"; line: string };

/** The folder of the files that no commit has, so that no operation can have made them. */
export const DRAFTS = "drafts";

const FILES = ["a", "a", "b", "d/x", "d/e/y"];
const BRANCHES = ["main", "side", "topic/one"];
const REVISIONS = [...BRANCHES, "origin/main", "origin/side", "origin/side"];
const EXPIRIES = ["now", "now", "now", "never", "1.day.ago", "3.weeks.ago", "2001-01-01"];
const UNREADABLE_EXPIRIES = ["no", "off", "none", "soon"];

type Episode = (random: Random) => Step[];

function work(line: string, method?: Command["method"]): Step {
  return { kind: "work", line, method };
}

function maintenance(line: string): Step {
  return { kind: "maintenance", line };
}

function expiry(random: Random): string {
  return random.pick(random.chance(0.15) ? UNREADABLE_EXPIRIES : EXPIRIES);
}

function stage(path: string): Step[] {
  return [{ kind: "edit", path }, work(`add ${path}`, (git) => git.stage([path]))];
}

const commit: Episode = (random) => [
  ...stage(random.pick(FILES)),
  random.chance(0.2)
    ? work("commit --amend -m again", (git) => git.commit("again", { amend: true }))
    : work("commit -m edit", (git) => git.commit("edit")),
];

const stash: Episode = (random) => [
  ...stage(random.pick(FILES)),
  work("stash", (git) => git.stash()),
];

const moveRefs: Episode = (random) => {
  const branch = random.pick(BRANCHES);
  return [random.pick([
    work(`checkout ${branch}`, (git) => git.checkout(branch)),
    work(`checkout -b ${branch}`, (git) => git.checkout(branch, { create: true })),
    work(`branch -D ${branch}`, (git) => git.branch(branch, { delete: true, force: true })),
    work("reset --hard HEAD~", (git) => git.reset("HEAD~", "hard")),
    work("reset --hard origin/main", (git) => git.reset("origin/main", "hard")),
    work("tag -f -m tag v/1", (git) => git.tag("v/1", { message: "tag", force: true })),
    work("stash drop"),
    work("notes add -f -m note"),
    work("-C ../up push ../clone +main:refs/pushed/main"),
  ])];
};

const wait: Episode = (random) => [{ kind: "wait", days: random.pick([2, 10, 20, 40, 100]) }];

const cleanUp: Episode = (random) => [maintenance(random.pick([
  "gc",
  `gc ${random.pick(["--aggressive", "--no-prune", "--keep-largest-pack", "--cruft"])}`,
  `gc --prune=${expiry(random)}`,
  `gc --prune=${expiry(random)}`,
  `-c gc.pruneExpire=${expiry(random)} gc`,
  `-c gc.${random.pick(["reflogExpire", "reflogExpireUnreachable"])}=${expiry(random)} gc`,
  random.pick(["prune", `prune --expire=${expiry(random)}`]),
  `repack ${random.pick(["-d", "-a", "-ad", "-Ad", "-adk", "-adf", "-adl", "-d --write-midx"])}`,
]))];

/** A pause that outlasts every default expiry. */
const expire: Episode = () => [{ kind: "wait", days: 100 }, maintenance("gc")];

const tidyRecords: Episode = (random) => [maintenance(random.pick([
  `reflog expire --all --expire=${expiry(random)}`,
  `reflog expire --all --expire-unreachable=${expiry(random)}`,
  `commit-graph write ${random.pick(["--reachable", "--reachable --split"])}`,
  random.pick(["pack-refs --all", "prune-packed"]),
]))];

const fetch: Episode = (random) => {
  const depth = random.pick([1, 1, 2]);
  return [random.pick<Step>([
    { kind: "fetch", line: "fetch origin", method: (git) => git.fetch("origin") },
    {
      kind: "fetch",
      line: `fetch --depth=${depth}`,
      method: (git) => git.fetch("origin", { depth }),
    },
    { kind: "fetch", line: `fetch --deepen=${depth}` },
    { kind: "fetch", line: "fetch --unshallow" },
  ])];
};

const changeRemote: Episode = (random) => [{
  kind: "script",
  line: `cd up; echo ${random.below(1e9)} > ${random.pick(FILES)}; ` +
    `git commit -qam remote ${random.chance(0.15) ? "--amend" : ""}`,
}];

/** A deployment keeps only the remote's newest commit. */
const deploy: Episode = (random) => [
  ...changeRemote(random),
  { kind: "fetch", line: "fetch --depth=1", method: (git) => git.fetch("origin", { depth: 1 }) },
  work("reset --hard origin/main", (git) => git.reset("origin/main", "hard")),
];

/** An operation that may stop, other work in the meantime, and an abort. */
const abandon: Episode = (random) => {
  const other = random.pick(REVISIONS);
  const operation = random.pick([
    [work(`merge ${other}`, (git) => git.merge(other))],
    [work(`merge --squash ${other}`, (git) => git.merge(other, { squash: true }))],
    [work(`rebase ${other}`, (git) => git.rebase(other))],
    [work(`cherry-pick ${other}`, (git) => git.cherryPick(other))],
    [work(`revert --no-edit ${other}`, (git) => git.revert(other))],
    [...stash(random), ...commit(random), work("stash pop", (git) => git.stashPop())],
  ]);

  return [
    ...operation,
    ...stage(`${DRAFTS}/note`),
    ...random.chance(0.3) ? [{ kind: "edit", path: `${DRAFTS}/note` } as const] : [],
    ...random.chance(0.3) ? [work("add a")] : [],
    ...random.chance(0.3) ? cleanUp(random) : [],
    { kind: "abort", line: "abort", method: (git) => git.abort() },
    work("reset --hard", (git) => git.reset("HEAD", "hard")),
  ];
};

const EPISODES: readonly (readonly [weight: number, episode: Episode])[] = [
  [3, commit],
  [1, stash],
  [1, (random) => [...stage(random.pick(FILES)), work("write-tree")]],
  [4, moveRefs],
  [2, abandon],
  [2, (random) => [...changeRemote(random), ...fetch(random)]],
  [2, fetch],
  [1, deploy],
  [2, (random) => [deploy, expire, fetch].flatMap((episode) => episode(random))],
  [1, expire],
  [2, tidyRecords],
  [2, cleanUp],
  [3, (random) => [...wait(random), ...cleanUp(random)]],
];

/** Draws the options of the clone, by the name of the trait that each gives it. */
export function randomTraits(random: Random): Record<string, string> {
  return {
    ...random.chance(0.4) && { shallow: `--no-single-branch --depth=${random.pick([1, 2])}` },
    ...random.chance(0.25) && { partial: `--filter=${random.pick(["blob:none", "tree:0"])}` },
    ...random.chance(0.35) &&
      { shared: `-c core.sharedRepository=${random.pick(["group", "all", "0660"])}` },
  };
}

/** Draws the steps of some episodes, such as a commit or an aborted merge. */
export function randomLife(random: Random, episodes: number): Step[] {
  const choices = EPISODES.flatMap(([weight, episode]) => Array<Episode>(weight).fill(episode));
  return Array.from({ length: episodes }, () => random.pick(choices)(random)).flat();
}
