import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { toByteString } from "../_bytes.ts";
import { makeDirectories, readTextIfAny, temporaryDirectory, writeFile } from "../_files.ts";
import { ENV } from "../tests/_test_support.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { Repository } from "../repository.ts";
import { accessRules } from "../transport/access_rules.ts";
import { createGitHost } from "../transport/host.ts";
import { LFS_MEDIA_TYPE, parsePointer } from "./pointer.ts";

const RULES =
  "ann secret write *\nbob hunter write 'my project'\neve peek read *\n* - read public/*";
const LARGE = "large ".repeat(1000);

/** A host with `my project`, which has one large file. */
async function hosted(root: string) {
  makeDirectories(`${root}/host`);
  const host = createGitHost({
    root: `${root}/host`,
    create: true,
    list: true,
    authorize: accessRules(RULES),
  });
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
  const url = (user: string) => `http://${user}127.0.0.1:${server.addr.port}/my%20project`;
  const env = {
    ...ENV,
    HOME: root,
    DENO_DIR: Deno.env.get("DENO_DIR")!,
  };
  const git = await Git.init(`${root}/ann`, { env });
  await git.run(["lfs", "track", "*.bin"]);
  await git.run(["remote", "add", "origin", url("ann:secret@")]);
  writeFile(`${root}/ann/a.bin`, LARGE);
  await git.stage(["."]);
  await git.commit("large");
  await git.push("origin", ["HEAD"], { setUpstream: true });
  const call = (path: string, secret?: string, init?: RequestInit) =>
    host(
      new Request(`http://host.test/${path}`, {
        ...init,
        headers: {
          "content-type": LFS_MEDIA_TYPE,
          ...(secret && { authorization: `Bearer ${secret}` }),
        },
      }),
    );
  return { git, url, env, call, [Symbol.asyncDispose]: () => server.shutdown() };
}

ifAllowed.test("LFS files and locks go from our client through our host to our client", async () => {
  using root = temporaryDirectory();
  await using host = await hosted(root.path);
  const { git: ann, url, env } = host;
  assertEquals(parsePointer(await ann.readFile("HEAD", "a.bin"))?.size, LARGE.length);
  await assertRejects(
    () => Git.clone(url(""), `${root.path}/bob`, { env }),
    GitError,
    "needs a login",
  );
  writeFile(
    `${root.path}/.netrc`,
    "machine other login x password y\nmachine 127.0.0.1\n login bob password hunter\n",
  );
  const bob = await Git.clone(url(""), `${root.path}/bob`, {
    env,
    config: { "lfs.locksVerify": "true" },
  });
  assertEquals([readTextIfAny(`${root.path}/bob/a.bin`), await bob.status()], [LARGE, []]);
  await ann.run(["lfs", "lock", "a.bin"]);
  assertMatch(await bob.run(["lfs", "locks"]), /^a.bin\tann\tID:/);
  for (const verb of ["lock", "unlock"]) {
    await assertRejects(() => bob.run(["lfs", verb, "a.bin"]), GitError, "ocked by ann");
  }
  writeFile(`${root.path}/bob/a.bin`, "changed");
  await bob.commit("change", { all: true });
  await assertRejects(() => bob.push(), GitError, "locked by ann");
  await ann.run(["lfs", "unlock", "a.bin"]);
  await bob.push();
  await ann.pull();
  assertEquals(readTextIfAny(`${root.path}/ann/a.bin`), "changed");
  const local = await Git.clone(ann.directory, `${root.path}/local`, { env });
  await local.checkout("HEAD^");
  assertEquals(readTextIfAny(`${root.path}/local/a.bin`), LARGE);
});

ifAllowed.test("access rules hold for fetches, pushes, LFS and the list", async () => {
  using root = temporaryDirectory();
  await using host = await hosted(root.path);
  Repository.init(`${root.path}/host/public/open.git`, { bare: true, fsync: false }).close();
  const object = `my project.git/info/lfs/objects/${
    parsePointer(await host.git.readFile("HEAD", "a.bin"))!.oid
  }`;
  const statuses = (path: string, init?: RequestInit) =>
    Promise.all(
      [undefined, "wrong", "peek", "hunter"].map(async (secret) =>
        (await host.call(path, secret, init)).status
      ),
    );
  assertEquals(await statuses("my project/info/refs?service=git-upload-pack"), [
    401,
    401,
    200,
    200,
  ]);
  assertEquals(await statuses("my project/info/refs?service=git-receive-pack"), [
    401,
    401,
    403,
    200,
  ]);
  assertEquals(await statuses("public/open/info/refs?service=git-upload-pack"), [
    200,
    200,
    200,
    200,
  ]);
  assertEquals(await statuses("public/open/info/refs?service=git-receive-pack"), [
    401,
    401,
    403,
    403,
  ]);
  assertEquals(await statuses(object), [401, 401, 200, 200]);
  assertEquals(await statuses(object, { method: "PUT", body: "other content" }), [
    401,
    401,
    403,
    422,
  ]);
  assertEquals(
    await statuses("my project/info/lfs/locks", { method: "POST", body: '{"path":"x"}' }),
    [401, 401, 403, 201],
  );
  const listed = async (secret?: string) =>
    (await (await host.call("", secret)).text()).match(/(?<=<code>)[^<]*/g);
  assertEquals([await listed(), await listed("peek")], [["public/open.git"], [
    "my project.git",
    "public/open.git",
  ]]);
  await assertRejects(
    () => host.git.fetch(host.url("ann:peek@")),
    GitError,
    "Authentication failed",
  );
  for (
    const line of [
      "ann secret",
      "ann - write *",
      "* x read *",
      "ann x all *",
      "ann sha256:1 read *",
    ]
  ) assertThrows(() => accessRules(line), GitError, "line 1");
});

Deno.test({
  name: `git-lfs and our client exchange files and submodules through our host${
    isInstalled("git-lfs") ? "" : " (ignored: git-lfs is not installed)"
  }`,
  ignore: !isInstalled("git-lfs"),
  async fn() {
    using root = temporaryDirectory();
    await using host = await hosted(root.path);
    await host.git.push(`${host.url("ann:secret@")}-lib`);
    await host.git.run(["submodule", "add", "../my%20project-lib", "lib"]);
    await host.git.commit("lib");
    await host.git.push();
    const script = `git lfs install --skip-repo; git clone --recurse-submodules ${
      host.url("ann:secret@")
    } real; cd real
      cmp a.bin ../ann/a.bin; cmp lib/a.bin a.bin; git lfs lock a.bin
      for at in lib .; do (cd $at; echo real >b.bin; git add .; git commit -m b; git push origin HEAD:master); done`;
    const { code, stderr } = await new Deno.Command("sh", {
      args: ["-ec", script],
      cwd: root.path,
      env: { ...host.env, GIT_CONFIG_GLOBAL: `${root.path}/config` },
    }).output();
    assertEquals(code, 0, toByteString(stderr));
    const back = await Git.clone(host.url("eve:peek@"), `${root.path}/back`, {
      env: host.env,
      submodules: true,
    });
    assertEquals(["b.bin", "lib/b.bin"].map((path) => readTextIfAny(`${back.directory}/${path}`)), [
      "real\n",
      "real\n",
    ]);
    assertMatch(await back.run(["lfs", "locks"]), /^a.bin\tann/);
  },
});

ifAllowed.test("`git lfs prune` deletes only old versions that are pushed", async () => {
  using root = temporaryDirectory();
  const git = await Git.init(`${root.path}/a`, { env: ENV, initialBranch: "main" });
  await git.run(["init", "--bare", "../remote.git"]);
  await git.run(["remote", "add", "origin", `${root.path}/remote.git`]);
  await git.run(["lfs", "track", "*.bin"]);
  const save = async (version: string) => {
    writeFile(`${git.directory}/a.bin`, LARGE + version);
    await git.stage(["."]);
    await git.commit(version);
  };
  for (const version of ["old", "pushed"]) await save(version);
  await git.push("origin", ["HEAD"], { setUpstream: true });
  assertEquals(await git.run(["lfs", "prune", "--dry-run"]), "prune: 1 file(s) would be pruned\n");
  for (const version of ["only here", "current"]) await save(version);
  writeFile(`${git.directory}/a.bin`, "edited");
  assertEquals(
    await git.run(["lfs", "status"]),
    "On branch main\n\nObjects to be pushed to origin/main:\n\n\ta.bin\n\nObjects to be committed:\n\n" +
      "\nChanged, but not staged:\n\n\ta.bin\n",
  );
  assertEquals(await git.run(["lfs", "prune"]), "prune: 2 file(s) deleted\n");
  for (const [revision, version] of [["HEAD~", "only here"], ["HEAD~2", "old"]] as const) {
    await git.reset(revision, "hard");
    assertEquals(readTextIfAny(`${git.directory}/a.bin`), LARGE + version);
  }
  assertMatch(await git.run(["lfs", "version"]), /^git-lfs\/3/);
  assertMatch(await git.run(["lfs", "env"]), /^LocalMediaDir=.*\/a\/\.git\/lfs\/objects$/m);
});
