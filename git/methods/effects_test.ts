// @ts-nocheck: tests need no type annotations
// Slow: each case makes a repository of its own.
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { exists } from "../_files.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { accessRules, createGitHost } from "../transport/host.ts";
import { env, save, scene, write } from "./_test_repositories.ts";
import { SIGNATURES } from "./signatures.ts";

const read = (git, path) => Deno.readTextFileSync(`${git.directory}/${path}`);
const short = (git) => git.run(["status", "--short"]);
const tip = async (git, revision?) => (await git.log(revision, { limit: 1 }))[0];
const subjects = async (git, ...args) =>
  (await git.log(...args)).map(({ message }) => message.trim());
const refuses = (call, text?) => assertRejects(() => call, GitError, text);
const latin1 = (text) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));

/** Makes `origin/main` and `main` differ by a commit each. */
async function diverge({ git, publish }) {
  await publish();
  await git.push("origin", ["ahead:main"]);
  await save(git, "d", "mine");
}

const OPENERS = {
  open: ({ git }, options) => Git.open(git.directory, options),
  init: ({ root }, options) => Git.init(`${root}/new`, options),
  clone: ({ git, root }, options) => Git.clone(git.directory, `${root}/new`, options),
};

async function checkInstance(method, place) {
  const config = { "core.autocrlf": true, "core.abbrev": 9 };
  const options = { config, env: { ...env, GIT_AUTHOR_NAME: "Ada" }, hooks: false };
  const git = await OPENERS[method](place, options);
  Deno.mkdirSync(`${git.directory}/.git/hooks`, { recursive: true });
  Deno.writeTextFileSync(`${git.directory}/.git/hooks/pre-commit`, "exit 1", { mode: 0o755 });

  await save(git, "crlf", "x\r\n");
  assertEquals(await git.readTextFile("HEAD", "crlf"), "x\n");
  assertEquals((await tip(git)).author.name, "Ada");
}

async function checkCommitter(git, method) {
  const date = new Date(1e12);
  const options = { branch: "side", base: "side", committer: "Bob <b@example.com>" };
  await git[method]("Edit", { c: "new" }, { ...options, committerDate: date });
  assertEquals((await tip(git, "side")).committer, { name: "Bob", email: "b@example.com", date });
}

/** Without a configured identity, both through the working tree and directly. */
async function checkIdentities({ git: { directory } }, method, revision) {
  const anonymous = Object.entries(env).filter(([name]) => !/^GIT_(AUTHOR|COMMITTER)_/.test(name));
  const git = await Git.open(directory, {
    env: { ...Object.fromEntries(anonymous), TZ: "Asia/Tokyo" },
    config: { "user.useConfigOnly": "true" },
  });
  const people = { author: "Zoë <z@example.com>", committer: "Bob <b@example.com>" };

  for (const branch of ["ahead", "main"]) {
    await git[method](revision, { branch, ...people, committerDate: new Date(1e12) });
    const commit = await git.run(["cat-file", "commit", branch]);
    assertEquals(commit.match(/^(author|committer) .*/gm), [
      `author ${people.author} 1000000000 +0000`,
      `committer ${people.committer} 1000000000 +0000`,
    ]);
  }
}

async function checkDryRun({ git }, method, revision) {
  const before = await git.resolve("main");
  const { head } = await git[method](revision, { dryRun: true });
  assertEquals([await git.resolve("main"), await git.resolve(`${head}~`)], [before, before]);
  assertEquals(await git.status(), []);

  assertEquals((await git.merge(head, { fastForwardOnly: true })).head, head);
}

async function checkTransfer(method, { git, root, publish }) {
  const origin = await publish();
  const host = createGitHost({ root, authorize: accessRules("ada secret write *") });
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
  const url = `http://127.0.0.1:${server.addr.port}/origin.git`;
  const other = await Git.clone(origin.directory, `${root}/other`, { env });
  await save(other, "new", "theirs");
  await other.push();
  await git.setConfig("remote.origin.url", url);

  const call = {
    clone: (options) => Git.clone(url, `${root}/new`, { env, ...options }),
    fetch: (options) => git.fetch("origin", options),
    pull: (options) => git.pull(options),
    push: (options) => git.push("origin", ["side"], options),
  }[method];
  await assertRejects(() => call({ signal: AbortSignal.abort() }), DOMException);
  assert((await refuses(call({ onAuth() {} }))).is("authentication_failed"));

  let objects = 0;
  const onAuth = () => ({ username: "ada", password: "secret" });
  await call({ onAuth, onProgress: (done) => objects = done });
  assert(objects >= 3);
}

/** A branch that is checked out is written through the working tree, and any other directly. */
async function checkTarget({ git }, method, revision) {
  for (const branch of ["ahead", "main"]) {
    const { head } = await git[method](revision, { branch, author: "Zoë <z@example.com>" });
    const [{ id, author }] = await git.log(branch);
    assertEquals([id, author.name, await git.status()], [head, "Zoë", []]);
  }
}

async function checkDiff(method, { git }) {
  const changes = async (options) => {
    const patch = await new Response(await git[method](options)).text();
    return patch.match(/^[+-]\w+/gm)?.join(" ");
  };
  write(git, "a", "staged");
  await git.stage(["a"]);
  write(git, "a", "edited");

  assertEquals(await changes({ staged: true }), "-two +staged");
  assertEquals(await changes({ from: "HEAD~" }), "-one +edited");
  assertEquals(await changes({ from: "main", to: "side", paths: ["c"] }), "+side");
  assertEquals(await changes({ commit: "main" }), "-one +two");
  assertEquals(await changes({ commit: "main~" }), "+one");

  write(git, "a", latin1("caf\xe9\n"));
  write(git, "b", "");
  await git.stage(["b"]);
  write(git, "b", "plain");
  assertMatch(await changes({}), /\+plain$/);
  const patch = await new Response(await git[method]()).bytes();
  await git.restore(["."]);
  await git.runBytes(["apply"], patch);
  assertEquals(Deno.readFileSync(`${git.directory}/a`), latin1("caf\xe9\n"));
}

/** Each name has a method, and then the options whose effects the case sees. */
const CASES = {
  async "commitEdit committer committerDate"({ git }) {
    await checkCommitter(git, "commitEdit");
  },
  async "commitEdit followRenames"({ git }) {
    const options = { branch: "side", base: await git.resolve("side"), followRenames: true };
    await git.commitFiles("Move", { d: { renamedFrom: "c" } }, { branch: "side" });
    assertEquals((await git.commitEdit("Edit", { c: "new" }, options)).written, ["d"]);
  },
  async "commitEdit branch base author date allowEmpty sign"({ git }) {
    const date = new Date(5000);
    const options = { branch: "side", base: "main~", author: "Zoë <z@example.com>", date };
    const { head } = await git.commitEdit("Same", {}, { ...options, allowEmpty: true });
    const [{ id, author }] = await git.log("side");
    assertEquals([id, author.name, author.date], [head, "Zoë", date]);

    await git.setConfig("gpg.program", "false");
    await refuses(git.commitEdit("Signed", { b: "" }, { ...options, sign: true }));
  },
  async findFile({ git }) {
    assertEquals(await git.findFile("side", "a"), await git.readFile("side", "a"));
  },
  async "findTextFile keepByteOrderMark"({ git }) {
    await save(git, "marked", "\ufeffx");
    assertEquals(await git.findTextFile("HEAD", "marked"), "\ufeffx");
    assertEquals(await git.findTextFile("HEAD", "marked", { keepByteOrderMark: false }), "x");
  },
  async "abort discardConflicts"({ git }) {
    write(git, "a", "edit");
    await git.run(["switch", "-m", "rival"]);
    await refuses(git.abort(), "discardConflicts");
    await git.abort({ discardConflicts: true });
    assertEquals(await git.status(), []);
  },
  "merge dryRun": (place) => checkDryRun(place, "merge", "side"),
  "revert dryRun": (place) => checkDryRun(place, "revert", "main"),
  async mergeBase({ git }) {
    assertEquals(await git.mergeBase("ahead", "main"), await git.resolve("main"));
  },
  "merge branch author": (place) => checkTarget(place, "merge", "side"),
  "revert branch author": (place) => checkTarget(place, "revert", "main"),
  "merge committer committerDate": (place) => checkIdentities(place, "merge", "side"),
  "revert committer committerDate": (place) => checkIdentities(place, "revert", "main"),
  "open config env hooks": (place) => checkInstance("open", place),
  "init config env hooks": (place) => checkInstance("init", place),
  "clone config env hooks": (place) => checkInstance("clone", place),
  "clone signal onProgress onAuth": (place) => checkTransfer("clone", place),
  "fetch signal onProgress onAuth": (place) => checkTransfer("fetch", place),
  "pull signal onProgress onAuth": (place) => checkTransfer("pull", place),
  "push signal onProgress onAuth": (place) => checkTransfer("push", place),
  "diff from to commit staged paths": (place) => checkDiff("diff", place),
  "diffBytes from to commit staged paths": (place) => checkDiff("diffBytes", place),

  async "init bare initialBranch"(place) {
    const git = await OPENERS.init(place, { env, bare: true, initialBranch: "trunk" });
    assertEquals(read(git, "HEAD"), "ref: refs/heads/trunk\n");
  },
  async "clone bare branch depth"(place) {
    const git = await OPENERS.clone(place, { env, bare: true, branch: "side", depth: 1 });
    assertEquals(read(git, "HEAD"), "ref: refs/heads/side\n");
    assertEquals(await subjects(git), ["side"]);
  },
  async "clone submodules"(place) {
    const config = { "protocol.file.allow": "always" };
    const git = await OPENERS.open(place, { env, config });
    await git.run(["submodule", "add", (await place.publish()).directory, "lib"]);
    await git.commit("lib");
    const copy = await OPENERS.clone(place, { env, config, submodules: true });
    assertEquals(read(copy, "lib/a"), "two");
  },
  async run({ git }) {
    assertEquals(await git.run(["stripspace"], "é  "), "é\n");
    assertEquals((await refuses(git.run(["diff", "--quiet", "side"]))).exitCode, 1);
    assertEquals((await refuses(git.run(["switch", "no"]))).exitCode, 128);
  },
  async runBytes({ git }) {
    assertEquals(await git.runBytes(["stripspace"], latin1("é ")), latin1("é\n"));
  },
  async "commitFiles committer committerDate"({ git }) {
    await checkCommitter(git, "commitFiles");
  },
  async "commitFiles branch base author date allowEmpty sign"({ git }) {
    const date = new Date(1e12);
    const options = { branch: "new", base: "side", author: "Bob <bob@example.com>", date };
    const id = await git.commitFiles("Edit", { "d/é": latin1("\xe9"), c: null }, options);
    const { parents, author } = await tip(git, "new");
    assertEquals(await git.resolve("new"), id);
    assertEquals(parents, [await git.resolve("side")]);
    assertEquals(author, { name: "Bob", email: "bob@example.com", date });
    assertEquals(await git.readFile(id, "d/é"), latin1("\xe9"));

    assert((await refuses(git.commitFiles("Same", {}, { branch: "new" }))).is("nothing_to_commit"));
    const empty = { branch: "new", allowEmpty: true };
    await git.setConfig("commit.gpgSign", true);
    await git.setConfig("gpg.format", "ssh");
    await refuses(git.commitFiles("Signed", {}, empty), "no key to sign with");
    await git.commitFiles("Empty", {}, { ...empty, sign: false });
    assertEquals(await subjects(git, "new"), ["Empty", "Edit", "side", "one"]);
  },
  async "listTree path recursive"({ git }) {
    await git.commitFiles("Nest", { "d/e/f": "", "d/e.x": "", "d/é": "" }, { branch: "side" });
    const list = async (...args) =>
      (await git.listTree(...args)).map(({ path, type }) => `${path} ${type}`);
    assertEquals(await git.listTree(), [{ path: "a", type: "file", id: await git.resolve(":a") }]);
    assertEquals(await list("side"), ["a file", "c file", "d folder"]);
    assertEquals(await list("side", { path: "d/" }), ["d/e.x file", "d/e folder", "d/é file"]);
    assertEquals(await list("side", { path: "d", recursive: true }), [
      "d/e.x file",
      "d/e/f file",
      "d/é file",
    ]);
    for (const path of ["a", "no"]) assert((await refuses(list("side", { path }))).is("not_found"));
  },
  async "changedFiles from paths renames"({ git }) {
    const [added, modified] = [{ path: "c", change: "added" }, { path: "a", change: "modified" }];
    assertEquals(await git.changedFiles(), [modified]);
    assertEquals(await git.changedFiles("main~"), [{ path: "a", change: "added" }]);
    assertEquals(await git.changedFiles("side", { from: "v1" }), [modified, added]);
    assertEquals(await git.changedFiles("side", { from: "v1", paths: ["c"] }), [added]);

    await git.commitFiles("Move", { c: null, "é": "side" }, { branch: "side" });
    assertEquals(await git.changedFiles("side"), [{ path: "c", change: "deleted" }, {
      path: "é",
      change: "added",
    }]);
    assertEquals(await git.changedFiles("side", { renames: true }), [{
      path: "é",
      change: "renamed",
      oldPath: "c",
    }]);
  },
  async "readTextFile keepByteOrderMark"({ git }) {
    await git.commitFiles("Mark", { a: "\ufeffx" }, { branch: "side" });
    assertEquals(await git.readTextFile("side", "a"), "\ufeffx");
    assertEquals(await git.readTextFile("side", "a", { keepByteOrderMark: false }), "x");
  },
  async resolve({ git }) {
    assertEquals(await git.resolve("ahead~"), (await tip(git)).id);
  },
  async "status ignored signal"({ git }) {
    write(git, ".gitignore", "*");
    assertEquals(await git.status(), []);
    assertEquals((await git.status({ ignored: true }))[0].path, ".gitignore");
    await assertRejects(() => git.status({ signal: AbortSignal.abort() }), DOMException);
  },
  async "stage force"({ git }) {
    write(git, ".gitignore", "*");
    await refuses(git.stage([".gitignore"]));
    await git.stage([".gitignore"], { force: true });
    assertEquals(await short(git), "A  .gitignore\n");
  },
  async unstage({ git }) {
    await git.remove(["a"]);
    await git.unstage(["a"]);
    assertEquals(await short(git), " D a\n");
  },
  async "remove cached force"({ git }) {
    write(git, "a", "edit");
    await git.remove(["a"], { cached: true });
    assertEquals(await short(git), "D  a\n?? a\n");
    await git.stage(["a"]);
    await refuses(git.remove(["a"]));
    await git.remove(["a"], { force: true });
    assertEquals(await short(git), "D  a\n");
  },
  async "restore source"({ git }) {
    await git.restore(["a"], { source: "rival" });
    assertEquals(read(git, "a"), "rival");
  },
  async "commit all amend author date"({ git }) {
    const date = new Date("2020-01-02T03:04:05Z");
    write(git, "a", "edit");
    await git.commit(undefined, { all: true, amend: true, author: "Zoë <z@example.com>", date });
    assertEquals([await subjects(git), await short(git)], [["two", "one"], ""]);

    const { author, committer } = await tip(git);
    assertEquals(author, { name: "Zoë", email: "z@example.com", date });
    assertEquals(committer.name, env.GIT_COMMITTER_NAME);
  },
  async "commit allowEmpty paths sign"({ git, root }) {
    await git.merge("side", { squash: true });
    await refuses(git.commit("x", { paths: ["a"] }));
    await git.setConfig("gpg.program", `${root}/signer`);
    const signer = "cat >/dev/null; echo seal; printf '\\n[GNUPG:] SIG_CREATED ' >&2";
    Deno.writeTextFileSync(`${root}/signer`, signer, { mode: 0o755 });

    await git.commit("x", { paths: ["a"], allowEmpty: true, sign: true });
    assertEquals(await short(git), "A  c\n");
    assertMatch(await git.run(["cat-file", "commit", "HEAD"]), /^gpgsig seal$/m);
  },
  async "log limit paths since follow skip signal"(place) {
    const later = { ...env, GIT_COMMITTER_DATE: "2030-01-01T00:00:00Z" };
    const git = await OPENERS.open(place, { env: later });
    await git.run(["mv", "a", "é[1]"]);
    await git.commit("move");

    const since = new Date("2030-01-01");
    const file = { paths: ["é[1]"], follow: true };
    assertEquals(await subjects(git, "HEAD", { limit: 2 }), ["move", "two"]);
    assertEquals(await subjects(git, "HEAD", { since }), ["move"]);
    assertEquals(await subjects(git, "HEAD", { ...file, follow: false }), ["move"]);
    assertEquals(await subjects(git, "HEAD", file), ["move", "two", "one"]);
    assertEquals(await subjects(git, "HEAD", { ...file, limit: 2 }), ["move", "two"]);
    assertEquals(await subjects(git, "HEAD", { ...file, since }), ["move"]);
    assertEquals(await subjects(git, "HEAD", { ...file, skip: 2 }), ["one"]);
    await assertRejects(() => git.log("HEAD", { signal: AbortSignal.abort() }), DOMException);
  },
  async "blame signal"({ git }) {
    const [{ commit }] = await git.blame("HEAD", "a");
    assertEquals(commit, await tip(git));
    await assertRejects(
      () => git.blame("HEAD", "a", { signal: AbortSignal.abort() }),
      DOMException,
    );
  },
  async "readFiles paths signal"({ git }) {
    await save(git, "other", "text");
    const files = await git.readFiles("HEAD", { paths: ["a"] });
    assertEquals(files, new Map([["a", await git.readFile("HEAD", "a")]]));
    await assertRejects(() => git.readFiles("HEAD", { signal: AbortSignal.abort() }), DOMException);
  },
  readFile: async ({ git }) => assertEquals(await git.readFile("side", "a"), latin1("one")),
  readTextFile: async ({ git }) => assertEquals(await git.readTextFile("side", "a"), "one"),
  currentBranch: async ({ git }) => assertEquals(await git.currentBranch(), "main"),
  branches: async ({ git }) =>
    assertEquals(await git.branches(), ["ahead", "main", "rival", "side"]),
  tags: async ({ git }) => assertEquals(await git.tags(), ["v1"]),
  async "branch start delete force"({ git }) {
    await git.branch("side", { start: "rival", force: true });
    assertEquals(await git.resolve("side"), await git.resolve("rival"));
    await refuses(git.branch("side", { delete: true }));
    await git.branch("side", { delete: true, force: true });
    await refuses(git.resolve("side"));
  },
  async "tag target message delete force"({ git }) {
    await git.tag("v1", { target: "side", message: "é", force: true });
    assertEquals(await git.run(["tag", "--format=%(subject) %(*subject)"]), "é side\n");
    await git.tag("v1", { delete: true });
    assertEquals(await git.tags(), []);
  },
  async "checkout create force"({ git }) {
    write(git, "a", "edit");
    await git.checkout("new", { create: true });
    assertEquals(await git.currentBranch(), "new");
    await git.checkout("rival", { force: true });
    assertEquals(read(git, "a"), "rival");
  },
  async reset({ git }) {
    const left = { soft: "M  a\n", mixed: " M a\n", hard: "", keep: "" };
    for (const [mode, status] of Object.entries(left)) {
      await git.reset("v1", "hard");
      await git.reset("rival", mode);
      assertEquals([(await tip(git)).message, await short(git)], ["rival\n", status]);
    }
  },
  async "merge message noFastForward fastForwardOnly"({ git }) {
    await git.merge("ahead", { noFastForward: true, message: "é" });
    assertEquals((await tip(git)).message, "é\n");
    await git.reset("v1", "hard");
    await git.setConfig("merge.ff", false);
    await git.merge("ahead", { noFastForward: false });
    assertEquals((await tip(git)).message, "ahead\n");

    await refuses(git.merge("side", { fastForwardOnly: true }));
    await git.setConfig("merge.ff", "only");
    await git.merge("side", { fastForwardOnly: false });
    assertEquals((await tip(git)).parents.length, 2);
  },
  async "merge squash message"({ git }) {
    await git.merge("side", { squash: true, message: "#1 é" });
    await git.continue();
    assertEquals(await subjects(git), ["#1 é", "two", "one"]);
  },
  async continue({ git }) {
    assertEquals((await git.merge("rival", { squash: true, message: "both" })).conflicts, ["a"]);
    write(git, "a", "both");
    await git.stage(["a"]);
    await git.continue();
    assertEquals(await subjects(git), ["both", "two", "one"]);
  },
  async "abort keepWork"({ git }) {
    await git.merge("rival", { squash: true });
    await git.stage(["a"], { force: true });
    await git.abort();
    assertEquals(await short(git), "");

    await git.merge("rival");
    write(git, "notes", "mine");
    await git.stage(["notes"]);
    await git.abort({ keepWork: false });
    assertEquals([await short(git), await git.readTextFile("groundwork/aborted", "notes")], [
      "",
      "mine",
    ]);
  },
  async "rebase onto autostash"({ git }) {
    write(git, "a", "edit");
    await git.rebase("HEAD~", { onto: "side", autostash: true });
    assertEquals([await subjects(git), read(git, "a")], [["two", "side", "one"], "edit"]);
  },
  async "cherryPick mainline"({ git }) {
    const { head } = await git.merge("side");
    await git.checkout("side");
    await git.cherryPick(head, { mainline: 2 });
    assertEquals(read(git, "a"), "two");
  },
  async "revert mainline"({ git }) {
    await git.merge("side");
    await git.revert("HEAD", { mainline: 2 });
    assertEquals([read(git, "a"), read(git, "c")], ["one", "side"]);
  },
  async "stash message untracked"({ git }) {
    write(git, "new", "");
    assertEquals(await git.stash(), false);
    await git.stash({ message: "é", untracked: true });
    assertEquals([(await tip(git, "stash")).message, await short(git)], ["On main: é", ""]);
  },
  async stashPop({ git }) {
    write(git, "a", "edit");
    await git.stash();
    await git.stashPop();
    assertEquals(read(git, "a"), "edit");
  },
  async bisect({ git }) {
    const found = await git.bisect("main~", "ahead", () => !exists(`${git.directory}/b`));
    assertEquals(found, await git.resolve("ahead"));
  },
  async "fetch prune tags depth"(place) {
    const git = await OPENERS.clone(place, { env });
    await place.git.tag("v2");
    await place.git.branch("side", { delete: true, force: true });

    await git.fetch("origin", { prune: true, tags: false });
    await refuses(git.resolve("origin/side"));
    assertEquals(await git.tags(), ["v1"]);

    await place.git.tag("blob", { target: "main:a" });
    await git.fetch(place.git.directory, { tags: true, depth: 1 });
    assertEquals([await git.tags(), await subjects(git)], [["blob", "v1", "v2"], ["two"]]);
  },
  async "pull rebase"(place) {
    await diverge(place);
    await place.git.pull({ rebase: true });
    assertEquals(await subjects(place.git), ["mine", "ahead", "two", "one"]);
  },
  async "pull fastForwardOnly"(place) {
    await diverge(place);
    await refuses(place.git.pull({ fastForwardOnly: true }));
    await place.git.setConfig("pull.ff", "only");
    await place.git.pull({ fastForwardOnly: false });
    assertEquals((await tip(place.git)).parents.length, 2);
  },
  async "push tags setUpstream"({ git, publish }) {
    const origin = await publish();
    await git.tag("v2", { message: "two" });
    await git.setConfig("push.followTags", true);
    await git.push("origin", ["ahead"], { tags: false, setUpstream: true });
    assertEquals([await origin.tags(), await git.getConfig("branch.ahead.remote")], [[], "origin"]);

    await git.push("origin", [], { tags: true });
    assertEquals(await origin.tags(), ["v1", "v2"]);
  },
  async "push force"({ git, publish }) {
    const origin = await publish();
    const force = true;
    for (const [target, refspecs] of [["main", ["v1"]], ["side", ["v1"]], ["rival", []]]) {
      await git.tag("v1", { target, force });
      await git.push("origin", refspecs, { force, tags: refspecs.length === 0 });
      assertEquals(await origin.resolve("v1"), await git.resolve(target));
    }

    await git.push(origin.directory, ["side:main"], { force });
    await refuses(git.push("origin", ["main", "v1"], { force }), "stale info");
    assertEquals((await tip(origin)).message, "side\n");
    await git.fetch();
    await git.push("origin", ["main"], { force });
    assertEquals((await tip(origin)).message, "two\n");
  },
  getConfig: async ({ git }) => assertEquals(await git.getConfig("core.Bare"), "false"),
  async getConfigValues({ git }) {
    for (const value of ["x", "é"]) await git.run(["config", "--add", "a.b", value]);
    assertEquals(await git.getConfigValues("a.B"), ["x", "é"]);
  },
  async setConfig({ git }) {
    await git.setConfig("a.b", ["x", 1, true]);
    await refuses(git.setConfig("a.B", "y"), "has 3 values");
    assertEquals(await git.run(["config", "--get-all", "a.b"]), "x\n1\ntrue\n");
    await git.setConfig("a.b", ["y"]);
    assertEquals(await git.getConfigValues("a.b"), ["y"]);
  },
};

ifAllowed.test("every method and option of `Git` has its effect", async (t) => {
  const seen = Object.keys(CASES).map((name) => name.split(" "));
  for (const [method, { options = {} }] of Object.entries(SIGNATURES)) {
    const covered = seen.filter(([name]) => name === method).flat();
    assertEquals(new Set(covered), new Set([method, ...Object.keys(options)]));
  }

  for (const [name, check] of Object.entries(CASES)) {
    await t.step(name, async () => {
      using place = await scene();
      await check(place);
    });
  }
});

ifAllowed.test("`Git` stores a program's text in the encoding of `i18n.commitEncoding`", async () => {
  using world = await scene();
  const { git } = world;
  await git.setConfig("i18n.commitEncoding", "ISO-8859-1");

  await git.commit("café", { allowEmpty: true, author: "René <r@example.com>" });
  assertEquals((await tip(git)).author.name, "René");
  await git.merge("side", { message: "mêlée" });
  await git.merge("ahead", { message: "écrasé", squash: true });
  await git.continue();
  const ours = await git.run(["log", "-3", "--first-parent", "--encoding=UTF-8", "--format=%s"]);
  assertEquals(ours, "écrasé\nmêlée\ncafé\n");

  write(git, "a", "edited");
  await git.stash({ message: "côté" });
  assertEquals(await subjects(git, "stash", { limit: 1 }), ["On main: côté"]);
  await refuses(git.commit("日本", { allowEmpty: true }), "ISO-8859-1");
});
