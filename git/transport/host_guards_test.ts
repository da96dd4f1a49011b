import { concat } from "@std/bytes";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/mod.ts";
import { removeTree, temporaryDirectory, writeFile } from "../_files.ts";
import { withProcess } from "../_process.ts";
import { ENV, HAVE_GIT, ourGitHere, realGit } from "../tests/_test_support.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { Repository } from "../mod.ts";
import { createGitHost, type GitHostOptions } from "./host.ts";
import { FLUSH, packet } from "./pkt_line.ts";

async function ask(options: GitHostOptions, path: string): Promise<number> {
  const service = path.includes("service=") ? path : `${path}/info/refs?service=git-receive-pack`;
  const response = await createGitHost(options)(new Request(`http://localhost/${service}`));
  await response.body?.cancel();
  return response.status;
}

ifAllowed.test("`createGitHost()` lets in for a clear yes alone", async () => {
  const root = await Deno.makeTempDir();
  Repository.init(`${root}/a.git`, { bare: true }).close();
  const verdicts: [verdict: unknown, status: number][] = [
    [true, 200],
    [undefined, 403],
    [null, 403],
    [false, 403],
    ["deny", 403],
    ["", 403],
    [1, 403],
    ["challenge", 401],
  ];
  for (const [verdict, status] of verdicts) {
    const authorize = (() => verdict) as NonNullable<GitHostOptions["authorize"]>;
    assertEquals([verdict, await ask({ root, authorize }, "a.git")], [verdict, status]);
    const later = (() => Promise.resolve(verdict)) as typeof authorize;
    assertEquals([verdict, await ask({ root, authorize: later }, "a.git")], [verdict, status]);
  }
  assertEquals(await ask({ root }, "a.git"), 403);
  await Deno.remove(root, { recursive: true });
});

ifAllowed.test({
  name: "`createGitHost()` tells rules the one name of a repository",
  ignore: Deno.build.os === "windows", // links need a privilege there
  async fn() {
    const root = await Deno.makeTempDir();
    Repository.init(`${root}/secret.git`, { bare: true }).close();
    Repository.init(`${root}/plain`).close();
    await Deno.symlink(`${root}/secret.git`, `${root}/alias`);
    const asked: string[] = [];
    const authorize = ({ repository }: { repository: string }) => {
      asked.push(repository);
      return repository !== "secret.git";
    };
    const names = ["secret.git", "secret", "alias", "plain", "plain/.git", "new"];
    const statuses = [];
    for (const name of names) statuses.push(await ask({ root, create: true, authorize }, name));
    assertEquals(asked, ["secret.git", "secret.git", "secret.git", "plain", "new"]);
    assertEquals(statuses, [403, 403, 403, 200, 404, 200]);
    await Deno.remove(root, { recursive: true });
  },
});

Deno.test({
  name: `the first branch that is pushed becomes HEAD (e2e)${
    HAVE_GIT ? "" : " (ignored: git is not installed)"
  }`,
  ignore: !HAVE_GIT,
  async fn() {
    const root = await Deno.makeTempDir();
    const work = await Deno.makeTempDir();
    const handler = createGitHost({ root, authorize: () => true, create: true });
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handler);
    const url = `http://127.0.0.1:${server.addr.port}/project.git`;
    await realGit(work, "init", "-q", "-b", "trunk", ".");
    await Deno.writeTextFile(`${work}/file`, "text\n");
    await realGit(work, "add", ".");
    await realGit(work, "commit", "-qm", "one");
    await realGit(work, "tag", "v1");
    assertEquals((await realGit(work, "push", "-q", url, "v1", "trunk")).err, "");
    await realGit(work, "push", "-q", url, "trunk:other");
    assertEquals((await realGit(work, "clone", "-q", url, "copy")).err, "");
    assertEquals(await Deno.readTextFile(`${work}/copy/file`), "text\n");
    assertEquals((await realGit(`${work}/copy`, "branch", "--show-current")).out, "trunk\n");
    await server.shutdown();
    await Deno.remove(root, { recursive: true });
    await Deno.remove(work, { recursive: true });
  },
});

ifAllowed.test("`git serve` refuses an option that it does not know", async () => {
  for (const option of ["--readonly", "--password=x", "--port=x"]) {
    assertEquals((await ourGitHere(Deno.cwd(), "serve", "--data", ".", option)).code, 2);
  }
});

ifAllowed.test("a host keeps its root after a change of directory, and says when it cannot store a push", async () => {
  using root = temporaryDirectory();
  const host = withProcess(
    { cwd: root.path, env: {} },
    () => createGitHost({ root: ".", authorize: () => true }),
  );
  Repository.init(`${root.path}/full`, { bare: true, fsync: false }).close();
  const git = await Git.init(`${root.path}/work`, { env: ENV });
  const id = await git.commit("one", { allowEmpty: true });
  for (const name of ["pack", id.slice(0, 2)]) {
    removeTree(`${root.path}/full/objects/${name}`);
    writeFile(`${root.path}/full/objects/${name}`, "");
  }
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
  await assertRejects(
    () => git.push(`http://127.0.0.1:${server.addr.port}/full`),
    GitError,
    "cannot store the push",
  );
});

Deno.test({
  name: "`createGitHost()` outlives callbacks that fail, and keeps their messages (e2e)",
  ignore: !HAVE_GIT,
  async fn() {
    using _quiet = stub(console, "error", () => {});
    const root = await Deno.makeTempDir();
    const fail = (() => Promise.reject(new GitError("io", "hunter2"))) as never;
    await realGit(root, "init", "-q", "-b", "master", "work");
    await realGit(`${root}/work`, "commit", "-qm", "first", "--allow-empty");
    for (const hook of ["authorize", "hideRef", "preReceive", "update", "postReceive"]) {
      Repository.init(`${root}/${hook}.git`, { bare: true }).close();
      await using server = serve(
        { port: 0 },
        createGitHost({ root, authorize: () => true, [hook]: fail }),
      );
      const { code, err } = await realGit(
        `${root}/work`,
        "push",
        `${server.url}/${hook}.git`,
        "master",
      );
      assertEquals([hook, code === 0, err.includes("hunter2")], [
        hook,
        hook === "postReceive",
        false,
      ], err);
    }
    await Deno.remove(root, { recursive: true });
  },
});

ifAllowed.test("`createGitHost()` takes no `want` after the wants have been checked", async () => {
  const root = await Deno.makeTempDir();
  const repository = Repository.init(`${root}/a.git`, { bare: true });
  const [shown, hidden] = ["shown", "hidden"].map((name) => {
    const newId = repository.objects.write("blob", new TextEncoder().encode(name));
    repository.refs.update({ name: `refs/tags/${name}`, newId });
    return newId;
  });
  repository.close();

  const host = createGitHost({
    root,
    authorize: () => true,
    hideRef: (_, name) => name === "refs/tags/hidden",
  });
  const lines = [packet(`want ${shown}\n`), FLUSH, packet(`want ${hidden}\n`), packet("done\n")];
  const response = await host(
    new Request("http://localhost/a.git/git-upload-pack", {
      method: "POST",
      headers: { "content-type": "application/x-git-upload-pack-request" },
      body: new Uint8Array(concat(lines)),
    }),
  );

  assertStringIncludes(await response.text(), "a line that does not belong there");
  await Deno.remove(root, { recursive: true });
});
