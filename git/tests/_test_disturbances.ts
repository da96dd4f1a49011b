// @ts-nocheck: tests need no type annotations
/**
 * Calls of `Git` and `Repository` beside Git's housekeeping, and in a repository with one damaged
 * file.
 *
 * @module
 */
import { randomIntegers } from "../../_internal/testing/random.ts";
import { env } from "../methods/_test_repositories.ts";
import { readFolder, scratchFolder, writeFolder } from "./_test_scratch.ts";

// The objects are in two packs and loose, and the refs packed and loose. `main` is checked out.
const SETUP = `git init -q --template= -b main .
  save() { git add .; git commit -qm "$1"; }
  mkdir docs; seq 9 > Home.md; echo one > docs/Café.md; save one; git tag -am First v1
  git branch old; git gc -q
  echo two >> docs/Café.md; save two; git repack -qd
  git checkout -qb side; echo side > Side.md; save side
  git checkout -q main; sed 's/^1$/top/' Home.md > new; mv new Home.md; save three
  git branch wiki/pages; git remote add origin .`;

const lines = (items) => items.join("\n");
const ids = (commits) => lines(commits.map(({ id }) => id));
const paths = (entries) => lines(entries.map(({ path }) => path));
const head = async (integration) => (await integration).head;
const branch = "wiki/pages";
const ON_BRANCH = `git checkout -q ${branch}`;
const TIP = "git rev-parse HEAD";

/** Makes a call that leaves its result in a ref. */
const leaving = (name, call) => async (git) => {
  await call(git);
  return await git.resolve(name);
};

/** Makes a call on a `Repository`. */
const lowLevel = (call) => (git, api) => {
  using repository = api.Repository.open(git.directory);
  return call(repository, api);
};

/** Each call, and the script with which Git prints the same. */
const CALLS = {
  resolve: { ours: (git) => git.resolve("main~2"), git: "git rev-parse main~2" },
  "resolve a prefix": {
    ours: (git, _api, first) => git.resolve(first.slice(0, 10)),
    git: "git rev-parse main~2",
    namesId: true,
  },
  readFile: {
    ours: (git) => git.readTextFile("main", "docs/Café.md"),
    git: "git show main:docs/Café.md",
  },
  "readFile of a tag": { ours: (git) => git.readTextFile("v1", "Home.md"), git: "seq 9" },
  findFile: {
    ours: (git) => git.findTextFile("HEAD", "docs/Café.md"),
    git: "git show HEAD:docs/Café.md",
  },
  listTree: {
    ours: async (git) => paths(await git.listTree("HEAD", { recursive: true })),
    git: "git -c core.quotePath=false ls-tree -r --name-only HEAD",
  },
  changedFiles: {
    ours: async (git) => paths(await git.changedFiles("side", { from: "v1" })),
    git: "git -c core.quotePath=false diff --name-only v1 side",
  },
  log: { ours: async (git) => ids(await git.log()), git: "git rev-list HEAD" },
  "log of a tag": { ours: async (git) => ids(await git.log("v1")), git: "git rev-list v1" },
  "log of a range": {
    ours: async (git) => ids(await git.log("old..side")),
    git: "git rev-list old..side",
  },
  "log of a path": {
    ours: async (git) => ids(await git.log("main", { paths: ["Home.md"] })),
    git: "git rev-list main -- Home.md",
  },
  "log with follow": {
    ours: async (git) => ids(await git.log("main", { paths: ["Home.md"], follow: true })),
    git: "git log --format=%H --follow main -- Home.md",
  },
  diff: {
    ours: (git) => git.diff({ from: "v1", to: "main" }),
    git: "git diff --full-index v1 main",
  },
  "diff of a commit": {
    ours: (git) => git.diff({ commit: "side" }),
    git: "git diff --full-index side~ side",
  },
  "diff of the index": { ours: (git) => git.diff({ staged: true }), git: "git diff --cached" },
  status: { ours: async (git) => paths(await git.status()), git: "git status --short" },
  currentBranch: { ours: (git) => git.currentBranch(), git: "git branch --show-current" },
  branches: {
    ours: async (git) => lines(await git.branches()),
    git: "git branch --format='%(refname:short)'",
    listsRefs: true,
  },
  tags: { ours: async (git) => lines(await git.tags()), git: "git tag", listsRefs: true },
  "run log": { ours: (git) => git.run(["log", "--format=%h"]), git: "git log --format=%h" },
  "run show": { ours: (git) => git.run(["show", "side:Side.md"]), git: "git show side:Side.md" },
  commitFiles: {
    ours: (git) => git.commitFiles("Add", { "docs/New.md": "new\n" }, { branch }),
    git: `${ON_BRANCH}; echo new > docs/New.md; git add .; git commit -qm Add; ${TIP}`,
  },
  commitEdit: {
    ours: (git) =>
      head(
        git.commitEdit("End", { "Home.md": "1\n2\n3\n4\n5\n6\n7\n8\n" }, { branch, base: "v1" }),
      ),
    git: `${ON_BRANCH}; (echo top; seq 2 8) > Home.md; git commit -qam End; ${TIP}`,
  },
  "merge into a branch": {
    ours: (git) => head(git.merge("side", { branch })),
    git: `${ON_BRANCH}; git merge -q --no-edit side; ${TIP}`,
  },
  "revert on a branch": {
    ours: (git) => head(git.revert("main~", { branch })),
    git: `${ON_BRANCH}; git revert --no-edit main~ > /dev/null; ${TIP}`,
  },
  commit: {
    ours: async (git) => {
      Deno.writeTextFileSync(`${git.directory}/New.md`, "new\n");
      await git.stage(["New.md"]);
      return await git.commit("Add");
    },
    git: `echo new > New.md; git add .; git commit -qm Add; ${TIP}`,
  },
  remove: {
    ours: async (git) => {
      await git.remove(["Home.md"]);
      await git.unstage(["Home.md"]);
      await git.restore(["Home.md"]);
      return Deno.readTextFileSync(`${git.directory}/Home.md`);
    },
    git: "cat Home.md",
  },
  merge: { ours: (git) => head(git.merge("side")), git: `git merge -q --no-edit side; ${TIP}` },
  rebase: { ours: (git) => head(git.rebase("side")), git: `git rebase -q side; ${TIP}` },
  cherryPick: {
    ours: (git) => head(git.cherryPick("side")),
    git: `git cherry-pick side > /dev/null; ${TIP}`,
  },
  revert: {
    ours: (git) => head(git.revert("main~")),
    git: `git revert --no-edit main~ > /dev/null; ${TIP}`,
  },
  stash: {
    ours: async (git) => {
      Deno.writeTextFileSync(`${git.directory}/Home.md`, "draft\n");
      await git.stash();
      return await head(git.stashPop());
    },
    git: TIP,
  },
  checkout: { ours: leaving("HEAD", (git) => git.checkout("old")), git: "git rev-parse old" },
  reset: { ours: leaving("HEAD", (git) => git.reset("v1", "hard")), git: "git rev-parse old" },
  branch: { ours: leaving("a/b", (git) => git.branch("a/b")), git: TIP },
  tag: {
    ours: leaving("v2", (git) => git.tag("v2", { target: "side" })),
    git: "git rev-parse side",
  },
  "branch with delete": {
    ours: async (git) => {
      await git.branch(branch, { delete: true, force: true });
      return lines(await git.branches());
    },
    git: `git branch -qD ${branch}; git branch --format='%(refname:short)'`,
    listsRefs: true,
  },
  bisect: {
    ours: (git) => git.bisect("v1", "main", () => false),
    git: "git rev-parse main~",
  },
  fetch: {
    ours: leaving("origin/side", (git) => git.fetch("origin")),
    git: "git rev-parse side",
    isRemote: true,
  },
  push: {
    ours: async (git, { Git }) => {
      const remote = await Git.init(`${git.directory}/remote.git`, { env, bare: true });
      await git.push(remote.directory, ["side"]);
      return await remote.resolve("side");
    },
    git: "git rev-parse side",
  },
  "Repository.head": { ours: lowLevel((repository) => repository.head()), git: TIP },
  "Repository.readIndex": {
    ours: lowLevel((repository) => repository.readIndex().get("Home.md").id),
    git: "git rev-parse :Home.md",
  },
  resolveRevision: {
    ours: lowLevel((repository, api) => api.resolveRevision(repository, "v1:Home.md")),
    git: "git rev-parse v1:Home.md",
  },
  blame: {
    ours: async (git) => ids((await git.blame("main", "Home.md")).map(({ commit }) => commit)),
    git: "git blame -ls --root Home.md | cut -c1-40",
  },
  readFiles: {
    ours: async (git) => lines([...(await git.readFiles()).keys()]),
    git: "git -c core.quotePath=false ls-files",
  },
  revList: {
    ours: async (git, api) => {
      using repository = api.Repository.open(git.directory);
      const include = [api.resolveRevision(repository, "side^{commit}")];
      return ids(await Array.fromAsync(api.revList(repository.objects, { include })));
    },
    git: "git rev-list side",
  },
  "blame of a store": {
    ours: lowLevel((repository, api) => {
      const tip = api.resolveRevision(repository, "main^{commit}");
      return lines(api.blame(repository.objects, tip, "Home.md").entries.map((run) => run.commit));
    }),
    git: "git blame -ls --root Home.md | cut -c1-40 | uniq",
  },
};

/** Makes a call that runs a command, and then has Git read what it has left. */
const running = (line, script) => async (git) => {
  await git.run(line.split(" "));
  return sh(git.directory, script);
};

const CHECK_COPY = "cd copy; git fsck --no-dangling; git rev-parse origin/side";
const COUNT_SIDE = "git rev-list --objects side | wc -l";
const SIDE = "git rev-parse side";

/** Commands that copy or list whole packs, in the form of `CALLS`. They meet only housekeeping. */
const PACK_CALLS = {
  "clone of a folder": { ours: running("clone -q . copy", CHECK_COPY), git: SIDE },
  "clone without links": { ours: running("clone -q --no-hardlinks . copy", CHECK_COPY), git: SIDE },
  "clone by upload-pack": { ours: running("clone -q --no-local . copy", CHECK_COPY), git: SIDE },
  "push onto a known commit": {
    ours: async (git) => {
      sh(
        git.directory,
        "git init -q --bare remote.git; git push -q remote.git side~:refs/heads/side",
      );
      await git.push(`${git.directory}/remote.git`, ["side"]);
      return sh(git.directory, "git -C remote.git rev-parse side");
    },
    git: SIDE,
  },
  bundle: {
    ours: running(
      "bundle create -q all.bundle --branches",
      `git clone -q all.bundle copy; ${CHECK_COPY}`,
    ),
    git: SIDE,
  },
  "pack-objects": {
    ours: async (git) => {
      await git.run(["pack-objects", "-q", "--revs", "out"], "side\n");
      return sh(git.directory, "git show-index < $(ls out-*.idx) | wc -l");
    },
    git: COUNT_SIDE,
  },
  "cat-file of all objects": {
    ours: async (git) => {
      const format = "--batch-check=%(objecttype) %(objectsize:disk)";
      const listing = await git.run(["cat-file", "--batch-all-objects", format]);
      return listing.match(/^blob [1-9]/gm).length;
    },
    git: "git cat-file --batch-all-objects --batch-check | grep -c blob",
  },
  "count-objects": { ours: running("count-objects -v", TIP), git: TIP },
  "commit-graph": {
    ours: running("commit-graph write", `git commit-graph verify; ${TIP}`),
    git: TIP,
  },
  fsck: { ours: (git) => git.run(["fsck", "--no-dangling"]), git: "git fsck --no-dangling" },
  prune: { ours: running("prune --expire=2.weeks.ago", COUNT_SIDE), git: COUNT_SIDE },
  "prune-packed": { ours: running("prune-packed", COUNT_SIDE), git: COUNT_SIDE },
  repack: { ours: running("repack -Adq", COUNT_SIDE), git: COUNT_SIDE },
};

const ALL_CALLS = { ...CALLS, ...PACK_CALLS };

/** The housekeeping of another process. A new commit gives the next pack a new name. */
const NEW_COMMIT = "git update-ref refs/other/$$ $(git commit-tree -m $$ main^{tree})";
const REPACK = `${NEW_COMMIT}; git repack -qad`;
const HOUSEKEEPING = [
  `${NEW_COMMIT}; git gc -q`,
  REPACK,
  `${NEW_COMMIT}; git repack -qAd; git multi-pack-index write`,
  "git repack -qd",
  "git prune --expire=2.weeks.ago",
  "git pack-refs --all",
];

/** The ways to damage a file. `undefined` deletes it. */
const DAMAGE = {
  emptied: () => new Uint8Array(),
  zeroed: (data) => new Uint8Array(data.length),
  "cut off": (data) => data.slice(0, data.length >> 1),
  deleted: () => undefined,
};

const FILE_OPERATIONS = [
  "copyFileSync",
  "linkSync",
  "lstatSync",
  "mkdirSync",
  "openSync",
  "readDirSync",
  "readFileSync",
  "removeSync",
  "renameSync",
  "statSync",
  "utimeSync",
];
/** The files that housekeeping changes. Between operations on others, its moment makes no difference. */
const STORE = /\/\.git\/(objects|refs|packed-refs)/;

function sh(cwd, script, { mayFail = false } = {}) {
  const { success, stdout, stderr } = new Deno.Command("sh", { args: ["-ec", script], cwd, env })
    .outputSync();
  if (!success && !mayFail) throw new Error(`${script}: ${new TextDecoder().decode(stderr)}`);
  return new TextDecoder().decode(stdout).trim();
}

let template;
const expectations = new Map();

function copyOfTemplate() {
  if (template === undefined) {
    using folder = scratchFolder();
    const first = sh(folder.path, `${SETUP}; git rev-parse old`);
    template = { files: readFolder(folder.path), first };
  }
  const copy = scratchFolder();
  writeFolder(copy.path, template.files);
  return copy;
}

function gitsResult(name) {
  if (!expectations.has(name)) {
    using copy = copyOfTemplate();
    expectations.set(name, sh(copy.path, `git update-index -q --refresh; ${ALL_CALLS[name].git}`));
  }
  return expectations.get(name);
}

/** Returns a call's result as text, or the code of its error. */
async function outcomeOf(name, git, api) {
  try {
    return String(await ALL_CALLS[name].ours(git, api, template.first)).trim();
  } catch (error) {
    const isCorrupt = error instanceof api.GitError && error.code === "corrupt";
    return isCorrupt ? "corrupt" : `throws ${error.code ?? error.name}: ${error.message}`;
  }
}

/** Calls `observe` before each operation on a file of the store, until the result is disposed of. */
function beforeFileOperations(observe) {
  const restore = new DisposableStack();
  for (const name of FILE_OPERATIONS) {
    const original = Deno[name];
    Deno[name] = (path, ...rest) => {
      if (STORE.test(String(path))) observe();
      return original(path, ...rest);
    };
    restore.defer(() => Deno[name] = original);
  }
  return restore;
}

/** Makes a call, with each script of `schedule` before the file operation of that number. */
async function race(api, name, schedule) {
  using copy = copyOfTemplate();
  const git = await api.Git.open(copy.path, { env });
  let operations = 0;
  let outcome;
  {
    using _observer = beforeFileOperations(() => {
      const script = schedule.get(operations++);
      // Git gives up where the call holds a lock.
      if (script) sh(copy.path, script, { mayFail: true });
    });
    outcome = await outcomeOf(name, git, api);
  }
  if (schedule.size > 0) sh(copy.path, "git fsck --connectivity-only");
  return { operations, outcome };
}

/** Draws calls and moments for housekeeping, and lists the calls that did not give Git's result. */
export async function faultsBesideHousekeeping(
  api,
  { seed, names = [...Object.keys(CALLS), ...Object.keys(PACK_CALLS)], cases = names.length },
) {
  const below = randomIntegers(seed);
  const lengths = new Map();
  const faults = [];

  for (let round = 0; round < cases; round++) {
    const name = names[round % names.length];
    const expected = gitsResult(name);
    if (!lengths.has(name)) lengths.set(name, (await race(api, name, new Map())).operations);

    // Some faults need a second repack while the call recovers from the first.
    const schedule = new Map();
    for (let at = below(lengths.get(name)), left = 1 + below(5); left > 0; left--) {
      schedule.set(at, HOUSEKEEPING[below(HOUSEKEEPING.length)]);
      at += 1 + below(4);
    }

    const { outcome } = await race(api, name, schedule);
    if (outcome !== expected) faults.push({ seed, name, outcome, schedule: [...schedule] });
  }
  return faults;
}

/** Repacks at evenly spaced moments of a call, one in each run, and lists the wrong outcomes. */
export async function faultsAtEachMoment(api, name, maxMoments) {
  const expected = gitsResult(name);
  const { operations } = await race(api, name, new Map());
  const moments = Math.min(maxMoments, operations);
  const faults = [];

  for (let moment = 0; moment < moments; moment++) {
    const at = Math.floor(moment * operations / moments);
    const { outcome } = await race(api, name, new Map([[at, REPACK]]));
    if (outcome !== expected) faults.push({ at, outcome });
  }
  return faults;
}

/** Every pair of a file and a damage. A ref that is gone as a whole looks like one that was deleted. */
function damages() {
  copyOfTemplate()[Symbol.dispose]();
  const files = [...template.files].filter(([path, data]) =>
    data && /^\/\.git\/(objects\/|refs\/|packed-refs$|HEAD$|index$)/.test(path)
  );
  const isDeletion = (path, kind) =>
    kind === "deleted"
      ? /refs|index/.test(path)
      : kind === "emptied" && path.endsWith("packed-refs");
  return files.flatMap(([path, data]) =>
    Object.keys(DAMAGE).filter((kind) => !isDeletion(path, kind))
      .map((kind) => ({ path, kind, data: DAMAGE[kind](data) }))
  );
}

/**
 * Damages one file at a time, and lists the calls that gave neither Git's result on the sound
 * repository nor `corrupt`. It draws one in `oneIn` of all combinations.
 */
export async function faultsAfterDamage(api, { seed, oneIn, names = Object.keys(CALLS) }) {
  const below = randomIntegers(seed);
  const faults = [];

  for (const { path, kind, data } of damages()) {
    for (const name of names.filter(() => below(oneIn) === 0)) {
      // Nothing tells a lost object from an unknown one, if the caller has only its id. Nor does a
      // remote report its own damage.
      if (CALLS[name].isRemote || (CALLS[name].namesId && path.includes("objects"))) continue;

      using copy = copyOfTemplate();
      const git = await api.Git.open(copy.path, { env });
      if (data === undefined) Deno.removeSync(copy.path + path);
      else Deno.writeFileSync(copy.path + path, data);

      const outcome = await outcomeOf(name, git, api);
      // As in Git, a list of refs leaves out a damaged one. It may not lose the branch of `HEAD`.
      const skipped = CALLS[name].listsRefs &&
        path.match(/refs\/(?:heads|tags)\/(?!main$)(.+)/)?.[1];
      const expected = lines(gitsResult(name).split("\n").filter((line) => line !== skipped));
      if (outcome !== "corrupt" && outcome !== expected) {
        faults.push({ seed, name, outcome, damage: `${path} ${kind}` });
      }
    }
  }
  return faults;
}
