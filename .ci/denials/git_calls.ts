/** A call of each method of `Git`, in the repository that `_git.ts` prepares. */
import { join } from "@std/path";
import { Git } from "../../git/mod.ts";

/** The calls, by their methods' names. A word after the name tells two calls of a method apart. */
export const GIT_CALLS: Readonly<Record<string, (git: Git) => Promise<unknown>>> = {
  "open": (git) => git.currentBranch(),
  "init": async (git) => {
    const fresh = await Git.init(join(git.directory, "..", "fresh"));
    return await fresh.run(["config", "--local", "--list"]);
  },
  "clone": async (git) => {
    const copy = await Git.clone(git.directory, join(git.directory, "..", "copy"));
    return [await copy.run(["show-ref"]), await copy.status()];
  },
  "run": (git) => git.run(["grep", "--untracked", "e"]),
  "run clean": (git) => git.run(["clean", "--dry-run", "-dx"]),
  "run gc": (git) => git.run(["gc", "--quiet", "--prune=now"]),
  "runBytes": async (git) => [...await git.runBytes(["cat-file", "blob", "HEAD:prices.csv"])],
  "resolve": (git) => git.resolve("v1"),
  "status": (git) => git.status(),
  "stage": (git) => git.stage(["."]),
  "stage one": async (git) => {
    await git.stage(["notes.txt"]);
    return await git.commit("Save the notes");
  },
  "unstage": async (git) => {
    await git.stage(["notes.txt"]);
    await git.unstage(["notes.txt"]);
  },
  "remove": (git) => git.remove(["prices.csv"]),
  "restore": (git) => git.restore(["."]),
  "commit": (git) => git.commit("Save", { all: true }),
  "commitFiles": (git) => git.commitFiles("Add", { "new.txt": "new\n" }, { branch: "topic" }),
  "commitEdit": (git) =>
    git.commitEdit("Add", { "new.txt": "new\n" }, { branch: "topic", base: "v1" }),
  "findFile": async (git) => [...await git.findFile("topic", "prices.csv") ?? []],
  "findTextFile": (git) => git.findTextFile("HEAD", "pages/guide.md"),
  "listTree": (git) => git.listTree(),
  "changedFiles": (git) => git.changedFiles(),
  "mergeBase": (git) => git.mergeBase("HEAD", "HEAD"),
  "log": (git) => git.log(),
  "blame": (git) => git.blame("HEAD", "pages/guide.md"),
  "readFiles": async (git) => Array.from(await git.readFiles(), ([path, data]) => [path, ...data]),
  "diff": (git) => git.diff(),
  "diffBytes": async (git) => [...await git.diffBytes()],
  "readFile": async (git) => [...await git.readFile("topic", "prices.csv")],
  "readTextFile": (git) => git.readTextFile("HEAD", "pages/guide.md"),
  "currentBranch": (git) => git.currentBranch(),
  "branches": (git) => git.branches(),
  "branch": (git) => git.branch("topic", { delete: true, force: true }),
  "tags": (git) => git.tags(),
  "tag": (git) => git.tag("v2", { message: "The second version" }),
  "checkout": (git) => git.checkout("topic"),
  "reset": (git) => git.reset("topic", "hard"),
  "merge": (git) => git.merge("topic"),
  "rebase": async (git) => {
    await git.commit("Save", { all: true });
    return await git.rebase("topic");
  },
  "cherryPick": (git) => git.cherryPick("topic"),
  "revert": (git) => git.revert("HEAD"),
  "continue": async (git) => {
    await git.merge("rival");
    await git.restore(["pages/guide.md"], { source: "rival" });
    await git.stage(["pages/guide.md"]);
    return await git.continue();
  },
  "abort": async (git) => {
    await git.merge("rival");
    await git.abort();
  },
  "stash": (git) => git.stash(),
  "stashPop": async (git) => {
    await git.stash();
    return await git.stashPop();
  },
  "bisect": (git) => git.bisect("v1", "topic", () => false),
  "fetch": (git) => git.fetch(),
  "pull": (git) => git.pull(),
  "push": (git) => git.push("origin", ["rival"]),
  "getConfig": (git) => git.getConfig("user.email"),
  "getConfigValues": (git) => git.getConfigValues("remote.origin.fetch"),
  "setConfig": (git) => git.setConfig("shop.name", "Corner"),
};
