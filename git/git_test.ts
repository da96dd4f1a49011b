import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { runWithHeap } from "../_internal/testing/deno.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { setting } from "../_internal/testing/settings.ts";
import { temporaryDirectory } from "./_files.ts";
import { withProcess } from "./_process.ts";
import { ENV } from "./tests/_test_support.ts";
import { runCommand } from "./commands/main.ts";
import { GitError } from "./errors.ts";
import { Git } from "./git.ts";
import { commit } from "./porcelain.ts";
import { Repository } from "./repository.ts";
import { accessRules, createGitHost } from "./transport/host.ts";

const options = { env: { ...ENV, PATH: setting("PATH") ?? "" } };

async function save(git: Git, path: string, text: string): Promise<string> {
  await Deno.writeTextFile(`${git.directory}/${path}`, text);
  await git.stage([path]);
  return await git.commit(text);
}

async function started(directory: string): Promise<Git> {
  const git = await Git.init(directory, { ...options, initialBranch: "main" });
  await save(git, "ü", "one");
  return git;
}

ifAllowed.test("`Git` takes and gives text", async () => {
  using root = temporaryDirectory();
  const git = await started(`${root.path}/größe`);
  await git.remove(["ü"]);
  assertEquals((await git.status()).map(({ path, staged }) => [path, staged]), [["ü", "deleted"]]);
  await git.unstage(["."]);
  assertEquals(await git.stash(), true);
  assertEquals(await git.stash(), false);
  await git.stashPop();
  await git.restore(["ü"]);
  assertEquals(await git.status(), []);
  await git.branch("äste");
  await git.tag("é", { message: "tag" });
  assertEquals([await git.branches(), await git.tags(), await git.readTextFile("é", "ü")], [
    ["main", "äste"],
    ["é"],
    "one",
  ]);
  await git.setConfig("a.b", "-€");
  assertEquals(await git.getConfig("a.b"), "-€");
  await git.setConfig("a.b", undefined);
  assertEquals(await git.getConfig("a.b"), undefined);
  assertEquals(
    (await assertRejects(() => git.readFile("HEAD", "none"), GitError)).code,
    "not_found",
  );
  await assertRejects(() => git.fetch("--all"), GitError, "not a valid name");
  await assertRejects(() => git.unstage([]), GitError, "array of paths");
  await assertRejects(() => git.commit("x", { ammend: true } as never), GitError, "unknown option");
});

ifAllowed.test("`Git.diff()` compares the working tree, the index and revisions", async () => {
  using root = temporaryDirectory();
  const config = { "color.ui": "always", "diff.noprefix": "true" };
  const git = await Git.init(root.path, { ...options, config });
  assertEquals([await git.log(), await git.diff({ staged: true })], [[], ""]);
  await save(git, "ü", "one\n");
  await save(git, "ü", "two\n");
  await Deno.writeTextFile(`${root.path}/ü`, "three\n");
  await git.stage(["ü"]);
  await Deno.writeTextFile(`${root.path}/ü`, "four\n");
  const lines = async (options?: Parameters<Git["diff"]>[0]) =>
    (await git.diff(options)).match(/^[-+]\w+/gm)?.join(" ");
  assertEquals(await lines(), "-three +four");
  assertEquals(await lines({ staged: true }), "-two +three");
  assertEquals(await lines({ from: "HEAD", paths: ["ü"] }), "-two +four");
  assertEquals(await lines({ from: "HEAD~", to: "HEAD" }), "-one +two");
  assertEquals(await lines({ paths: ["\\*", "?"] }), undefined);
  await git.run(["apply", "--cached"], await git.diff());
  assertEquals(await git.diff(), "");
  await assertRejects(() => git.diff({ to: "HEAD" }), GitError, "only with from");
  await assertRejects(() => git.diff({ from: "--output=x" }), GitError, "not a valid name");
});

ifAllowed.test("`Git` stops at conflicts, continues and aborts", async () => {
  using root = temporaryDirectory();
  const git = await started(root.path);
  await git.branch("side");
  await save(git, "ü", "main");
  await git.checkout("side");
  const head = await save(git, "ü", "side");
  for (const verb of ["merge", "cherryPick"] as const) {
    assertEquals(await git[verb]("main"), { head, conflicts: ["ü"] });
    await assertRejects(() => git.continue(), GitError);
    await git.abort();
  }
  assertEquals((await git.rebase("main")).conflicts, ["ü"]);
  Deno.writeTextFileSync(`${git.directory}/ü`, "side and main");
  await git.stage(["ü"]);
  const rebased = await git.continue();
  await save(git, "b", "more");
  await git.revert("HEAD");
  assertEquals((await git.log()).map(({ message }) => message.split("\n")[0]), [
    'Revert "more"',
    "more",
    "side",
    "main",
    "one",
  ]);
  assertEquals(
    await git.bisect(
      "main^",
      "side",
      async (id) => !(await git.readTextFile(id, "ü")).includes("side"),
    ),
    rebased.head,
  );
  await git.reset("main", "hard");
  assertEquals([await git.currentBranch(), await Deno.readTextFile(`${root.path}/ü`)], [
    "side",
    "main",
  ]);
});

ifAllowed.test("`Git` exchanges history, in several repositories at once", async () => {
  using root = temporaryDirectory();
  const cwd = Deno.cwd();
  const hub = await Git.clone((await started(`${root.path}/first`)).directory, `${root.path}/hub`, {
    ...options,
    bare: true,
  });
  const clone = (name: string) => Git.clone(hub.directory, `${root.path}/${name}`, options);
  const [a, b] = await Promise.all([clone("a"), clone("b")]);
  await Promise.all([save(a, "a", "a"), save(b, "b", "b")]);
  await a.push();
  await assertRejects(() => b.push(), GitError, "fetch first");
  await b.pull({ rebase: true });
  await b.push();
  assertEquals((await hub.log()).map(({ message }) => message), ["b\n", "a\n", "one\n"]);
  assertEquals(Deno.cwd(), cwd);
});

ifAllowed.test("`Git` runs hooks unless told not to, and `commit()` runs none (e2e)", async () => {
  using root = temporaryDirectory();
  const git = await started(root.path);
  await Deno.writeTextFile(`${root.path}/.git/hooks/pre-commit`, "echo not today; exit 1", {
    mode: 0o755,
  });
  await assertRejects(() => save(git, "a", "a"), GitError, "not today");
  using repository = Repository.open(root.path);
  commit(repository, { message: "a", author: "A <a@example.com> 1 +0000" });
  await save(await Git.open(root.path, { ...options, hooks: false }), "b", "b");
  assertEquals((await git.log()).length, 3);
});

ifAllowed.test("`Git.pull()` and `Git.push()` follow the settings", async () => {
  using root = temporaryDirectory();
  const first = await started(`${root.path}/first`);
  const bare = (name: string) =>
    Git.clone(first.directory, `${root.path}/${name}`, { ...options, bare: true });
  const [origin, fork] = [await bare("origin"), await bare("fork")];
  const git = await Git.clone(origin.directory, `${root.path}/work`, options);
  const start = await git.resolve("HEAD");
  await git.run(["remote", "add", "-f", "fork", fork.directory]);
  await git.run(["branch", "-u", "fork/main"]);
  await save(first, "a", "theirs");
  await first.push(fork.directory);
  await save(git, "b", "ours");
  await git.setConfig("pull.ff", "only");
  await assertRejects(() => git.pull(), GitError, "Cannot fast-forward");
  await git.setConfig("pull.ff", undefined);
  assertEquals((await git.log((await git.pull()).head))[0]!.parents.length, 2);
  await git.reset("HEAD^", "hard");
  await git.setConfig("pull.rebase", "true");
  const { head } = await git.pull();
  assertEquals((await git.log()).map(({ message }) => message), ["ours\n", "theirs\n", "one\n"]);
  await git.push();
  assertEquals([await origin.resolve("main"), await fork.resolve("main")], [start, head]);
  await git.run(["checkout", "-b", "topic", "fork/main"]);
  await git.setConfig("push.default", "upstream");
  const next = await save(git, "c", "more");
  await git.push();
  assertEquals([await fork.branches(), await fork.resolve("main")], [["main"], next]);
});

async function reasonOf(call: Promise<unknown>): Promise<unknown[]> {
  const { code, reason } = await assertRejects(() => call, GitError);
  return [code, reason];
}

ifAllowed.test("`Git` asks for credentials, reports progress and says why it was refused", async () => {
  using root = temporaryDirectory();
  const authorize = accessRules("ada s3cret write *");
  const host = createGitHost({ root: `${root.path}/host`, create: true, authorize });
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
  const url = `http://127.0.0.1:${server.addr.port}/r.git`;
  const git = await started(`${root.path}/a`);
  const onAuth = () => ({ username: "ada", password: "s3cret" });
  const wrong = { onAuth: () => ({ username: "ada", password: "guess" }) };
  const denied = ["refused", "authentication_failed"];
  assertEquals(await reasonOf(git.push(url, ["HEAD"], wrong)), denied);
  await git.push(url, ["HEAD"], { onAuth });
  assertEquals(await reasonOf(git.fetch(url, wrong)), denied);
  assertEquals(await reasonOf(Git.clone(url, `${root.path}/b`, options)), denied);
  let progress: number[] = [];
  const onProgress = (...counts: number[]) => void (progress = counts);
  const copy = await Git.clone(url, `${root.path}/b`, { ...options, onAuth, onProgress });
  assertEquals(progress, [3, 3]);
  const outer = await started(`${root.path}/outer`);
  await outer.run(["submodule", "add", url.replace("//", "//ada:s3cret@"), "lib"]);
  await outer.run(["submodule", "set-url", "lib", url]);
  await outer.commit("lib", { all: true });
  await Git.clone(outer.directory, `${root.path}/c`, { ...options, submodules: true, onAuth });
  assertEquals(
    await (await Git.open(`${root.path}/c/lib`, options)).resolve("HEAD"),
    await git.resolve("HEAD"),
  );
  assertEquals(await reasonOf(git.commit("empty")), ["refused", "nothing_to_commit"]);
  await git.commit("other", { amend: true });
  assertEquals(await reasonOf(git.push(url, ["HEAD"], { onAuth })), ["refused", "push_rejected"]);
  const stop = new AbortController();
  const cancel = () => {
    stop.abort(new Error("enough"));
    return onAuth();
  };
  const error = await assertRejects(() => copy.pull({ signal: stop.signal, onAuth: cancel }));
  assertEquals(error, stop.signal.reason);
});

ifAllowed.test("`Git.abort()` undoes the conflicts of a squash merge and of a stash", async () => {
  using root = temporaryDirectory();
  const git = await started(root.path);
  await git.branch("side");
  await save(git, "ü", "main");
  await git.checkout("side");
  await Deno.writeTextFile(`${root.path}/ü`, "stashed");
  await git.stash();
  await save(git, "ü", "side");
  for (const isStash of [false, true]) {
    const { conflicts } = await (isStash ? git.stashPop() : git.merge("main", { squash: true }));
    assertEquals(conflicts, ["ü"]);
    await git.abort({ discardConflicts: isStash });
    assertEquals(await git.status(), []);
  }
  assertEquals(await git.readTextFile("stash", "ü"), "stashed");
});

ifAllowed.test("`Git` keeps bytes whole, and refuses arguments of the wrong kind", async () => {
  using root = temporaryDirectory();
  const git = await started(root.path);
  const bytes = Uint8Array.of(0xff, 0, 0x80);
  const id = new TextDecoder().decode(await git.runBytes(["hash-object", "-w", "--stdin"], bytes));
  assertEquals(await git.runBytes(["show", id.trim()]), bytes);
  for (
    const call of [
      () => Git.open(new URL("file:///") as never),
      () => git.status({ filepaths: ["a"] } as never),
      () => git.commit("x", { author: { name: "A" } as never }),
    ]
  ) assertEquals(await reasonOf(call()), ["usage", undefined]);
});

ifAllowed.test("Commands report a conflict in the line that programs match", async () => {
  using root = temporaryDirectory();
  const git = await started(root.path);
  const run = (...args: string[]) => runCommand(args, { ...options, cwd: root.path });
  await save(git, "a.txt", "base");
  await run("checkout", "-b", "side");
  await save(git, "a.txt", "theirs");
  await run("checkout", "main");
  await save(git, "a.txt", "ours");

  for (const command of ["merge", "cherry-pick", "rebase"]) {
    const { code, out } = await run(command, "side");
    assertEquals(code, 1, command);
    assertMatch(out, /^CONFLICT \(content\): Merge conflict in a\.txt$/m, command);
    await run(command, "--abort");
  }
});

ifAllowed.test("`git pack-objects --no-reuse-delta` copies no delta", async () => {
  using root = temporaryDirectory();
  const git = await started(root.path);
  const run = (...args: string[]) =>
    runCommand(args, { ...options, cwd: root.path, input: new Uint8Array(0) });
  const text = Array.from({ length: 200 }, (_, line) => `${line}\n`).join("");
  await save(git, "a.txt", text);
  await save(git, "a.txt", `${text}end\n`);
  await run("repack", "-a", "-d");

  const pack = ["pack-objects", "--all", "--stdout", "--progress"];
  assertMatch((await run(...pack)).err, /reused \d+ \(delta [1-9]/);
  assertMatch((await run(...pack, "--no-reuse-delta")).err, /reused \d+ \(delta 0\)/);
});

ifAllowed.test("`Git.commit()` with `paths` leaves the files of other callers staged", async () => {
  using root = temporaryDirectory();
  const git = await started(`${root.path}/shared`);
  const date = new Date("2020-02-03T04:05:06Z");

  const names = ["a", "b[1]", "c", "d", "ä"];
  const ids = await Promise.all(names.map(async (name) => {
    Deno.writeTextFileSync(`${git.directory}/${name}`, name);
    await git.stage([name]);
    return await git.commit(name, { paths: [name], date });
  }));

  assertEquals(new Set(ids).size, names.length);
  await assertRejects(() => git.readTextFile(ids[0]!, names[1]!), GitError);
  assertEquals((await git.log())[0]!.author.date, date);
  await assertRejects(() => git.commit("none", { paths: [] }), GitError, "array of paths");
  await assertRejects(() => git.commit("never", { date: new Date(NaN) }), GitError, "date");
});

ifAllowed.test("`Git.open()` does not inherit the `config` of another instance's command", async () => {
  using root = temporaryDirectory();
  await Git.init(root.path, options);

  const env = { GIT_CONFIG_PARAMETERS: "'http.extraheader'='A: b'" };
  const git = await withProcess({ cwd: root.path, env }, () => Git.open(root.path));
  assertEquals(await git.getConfig("http.extraHeader"), undefined);
});

ifAllowed.test("a command leaves its caller's async context to no later request (e2e) (Deno)", async () => {
  using folder = temporaryDirectory();
  await started(folder.path);
  const program = `import { AsyncLocalStorage } from "node:async_hooks";
    import { Git } from "${import.meta.resolve("./git.ts")}";
    const users = new AsyncLocalStorage();
    const git = await Git.open(${JSON.stringify(folder.path)});
    const listen = { hostname: "127.0.0.1", port: 0, onListen() {} };
    await using server = Deno.serve(listen, async ({ url }) => {
      const user = users.getStore() ?? "nobody";
      await users.run("ada", () => git.run(url.split("/").slice(3)));
      return new Response(user);
    });
    for (const command of ["describe/--always", "name-rev/HEAD", "status"]) {
      const response = await fetch("http://127.0.0.1:" + server.addr.port + "/" + command);
      console.log(await response.text());
    }`;
  assertEquals(await runWithHeap(512, program), "nobody\nnobody\nnobody");
});
