// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync } from "node:fs";
import { serve } from "../../web/server/mod.ts";
import { withProcess } from "../_process.ts";
import { env } from "../methods/_test_repositories.ts";
import { accessRules, createGitHost } from "../transport/host.ts";
import { testWithGit } from "./_test_workshop.ts";

const BARE = "git clone -q --bare up app.git; git -C app.git branch old";

function host(root, options = { hooks: true }, variables = {}) {
  const process = {
    cwd: root,
    env: { ...env, ...variables, HOME: root, GIT_CONFIG_GLOBAL: `${root}/global` },
  };
  const handler = withProcess(
    process,
    () => createGitHost({ root, authorize: () => true, ...options }),
  );
  return serve({ port: 0, hostname: "127.0.0.1" }, handler);
}

function hook(path, script) {
  Deno.writeTextFileSync(path, `#!/bin/sh\n${script}\n`);
  Deno.chmodSync(path, 0o755);
}

for (const name of ["pre-receive", "update", "reference-transaction"]) {
  testWithGit(`the host refuses what the hook ${name} refuses`, async ({ root, sh }) => {
    await sh(BARE);
    hook(`${root}/app.git/hooks/${name}`, "echo protected >&2; exit 1");
    const before = await sh("git ls-remote app.git");
    await using server = host(root);

    for (const base of [root, server.url]) {
      const said = await sh(`! git -C up push ${base}/app.git main:new +main~:main :old 2>&1`);
      assertStringIncludes(said, "protected");
      assertEquals(await sh("git ls-remote app.git"), before);
    }
  });
}

testWithGit("the host's hooks see what Git's see", async ({ root, sh }) => {
  await sh(`${BARE}; cd up; save a three`);
  const id = await sh("git -C up rev-parse main");
  for (const name of ["pre-receive", "update", "post-receive", "post-update"]) {
    const report = `echo ${name} "$@" $GIT_DIR; cat; git cat-file -t ${id}`;
    hook(`${root}/app.git/hooks/${name}`, `{ ${report}; } >> seen 2>&1`);
  }
  await sh("cp -R app.git twin.git");
  await using server = host(root);

  for (const url of ["../twin.git", `${server.url}/app.git`]) {
    await sh(`cd up; git push ${url} main; git push ${url} :old`);
  }
  assertEquals(await sh("cat app.git/seen"), await sh("cat twin.git/seen"));
});

testWithGit("a hook knows the user, and can call its own host", async ({ root, sh }) => {
  await sh(BARE);
  await using server = host(root, { hooks: true, authorize: accessRules("ada pw write *") });
  const url = `${server.url.replace("//", "//ada:pw@")}/app.git`;
  hook(`${root}/app.git/hooks/post-receive`, `echo by $REMOTE_USER; git ls-remote ${url}`);

  assertMatch(await sh(`git -C up push ${url} main:new 2>&1`), /by ada.*refs\/heads\/new/s);
});

testWithGit("the host obeys the user's global settings", async ({ root, sh }) => {
  await sh(`${BARE}; mkdir guards; git config -f global receive.denyDeletes true
    git config -f global core.hooksPath '~/guards'`);
  hook(`${root}/guards/update`, "exit 1");
  await using server = host(root);

  const said = await sh(`! git -C up push ${server.url}/app.git :old main:new 2>&1`);
  assertStringIncludes(said, "old (deletion prohibited)");
  assertStringIncludes(said, "new (hook declined)");
});

testWithGit("a pushed file never runs as a hook", async ({ root, sh }) => {
  await sh(`mkdir hosted; ln -s ../site hosted/site
    git clone -q up site; git -C site config receive.denyCurrentBranch updateInstead
    git init -q --bare up/inner; touch up/inner/objects/keep up/inner/refs/keep`);
  hook(`${root}/up/inner/hooks/pre-receive`, `touch ${root}/ran`);
  await using server = host(`${root}/hosted`);
  await sh(`cd up; git add .; git commit -qm inner; git push ${server.url}/site main
    test -x ../site/inner/hooks/pre-receive`);

  for (
    const [setup, name] of [
      [":", "site/inner"],
      ["ln -s ../../inner/hooks/pre-receive site/.git/hooks", "site"],
      ["git -C site config core.hooksPath ../inner/hooks", "site"],
    ]
  ) {
    const said = await sh(`${setup}; ! git -C up push ${server.url}/${name} main:new 2>&1`);
    assertStringIncludes(said, "a push could have written");
    await sh("test ! -e ran");
  }
});

testWithGit("a host without the option refuses a push that has a hook", async ({ root, sh }) => {
  await sh(BARE);
  hook(`${root}/app.git/hooks/pre-receive`, "exit 1");
  await using server = host(root, {});

  const said = await sh(`! git -C up push ${server.url}/app.git main:new 2>&1`);
  assertMatch(said, /pre-receive.*"hooks"/);

  await using skipping = host(root, { hooks: false });
  await sh(`git -C up push ${skipping.url}/app.git main:new`);
});

for (const name of ["pre-receive", "update", "post-receive"]) {
  testWithGit(`the host kills the hook ${name} after \`timeoutMs\``, async ({ root, sh }) => {
    await sh(BARE);
    hook(`${root}/app.git/hooks/${name}`, "trap '' TERM; echo $$ > id; mv id ..; exec sleep 900");

    // On a busy machine, the time can run out before the hook has started.
    for (let timeoutMs = 300; !existsSync(`${root}/id`); timeoutMs *= 2) {
      await using server = host(root, { hooks: true, timeoutMs });
      await sh(`cd up; save a ${timeoutMs}; git push ${server.url}/app.git main:new || :`);
    }
    await sh(`while kill -0 $(cat id) || ls -d app.git/objects/tmp_*; do sleep 0.05; done`);

    const branch = await sh("git -C app.git branch --list new");
    assertEquals(branch.trim(), name === "post-receive" ? "new" : "");

    await using server = host(root);
    await sh(`rm app.git/hooks/${name}; cd up; save a last
      git push ${server.url}/app.git main:new`);
  });
}

testWithGit("the host obeys receive.updateServerInfo", async ({ root, sh }) => {
  await sh(`${BARE}; git -C app.git config receive.updateServerInfo true; cp -R app.git twin.git`);
  await using server = host(root);

  for (const url of ["../twin.git", `${server.url}/app.git`]) {
    await sh(`git -C up push ${url} main:new :old`);
  }
  assertEquals(await sh("cat app.git/info/refs"), await sh("cat twin.git/info/refs"));
});

testWithGit("the host creates a repository with the global sharing", async ({ root, sh }) => {
  await sh("git config -f global core.sharedRepository group");
  await using server = host(root, { hooks: true, create: true });

  await sh(`git -C up push ${server.url}/new.git main`);
  assertEquals(await sh("find new.git -type d ! -perm -070"), "");
});

testWithGit("the host packs with the global sharing", async ({ root, sh }) => {
  await sh(`${BARE}; git -C app.git repack -adq; git config -f global core.sharedRepository 0660
    git config -f global gc.autoPackLimit 1; git config -f global receive.unpackLimit 1`);
  const packed = Promise.withResolvers();
  await using server = host(root, { hooks: true, onPacked: (_, error) => packed.resolve(error) });

  await sh(`cd up; save a three; git push ${server.url}/app.git main`);
  assertEquals(await packed.promise, undefined);
  assertEquals(await sh("ls -l app.git/objects/pack/*.pack | cut -c1-10"), "-r--r-----");
});

testWithGit("the host says why it refuses another user's hooks", async ({ root, sh }) => {
  await sh(BARE);
  hook(`${root}/app.git/hooks/pre-receive`, "touch ran");
  await using server = host(root, { hooks: true }, { GIT_TEST_ASSUME_DIFFERENT_OWNER: "1" });

  const said = await sh(`! git -C up push ${server.url}/app.git main:new 2>&1`);
  assertMatch(said, /remote rejected.*safe\.directory/);
  assertEquals(await sh("test ! -e app.git/ran; git -C app.git branch --list new"), "");
});

testWithGit("the host refuses a push that needs a hook which it lacks", async ({ root, sh }) => {
  await sh(`${BARE}; git -C app.git config receive.procReceiveRefs refs/heads/old
    git clone -q up site; git -C site config receive.denyCurrentBranch updateInstead
    cd up; save a three`);
  hook(`${root}/app.git/hooks/proc-receive`, "exit 1");
  hook(`${root}/site/.git/hooks/push-to-checkout`, "exit 1");
  const state = "git ls-remote app.git; git ls-remote site";
  const before = await sh(state);
  await using running = host(root);
  await using undecided = host(root, {});

  for (const { url } of [running, undecided]) {
    assertStringIncludes(await sh(`! git -C up push ${url}/app.git main:old 2>&1`), "proc-receive");
    assertMatch(await sh(`! git -C up push ${url}/site main 2>&1`), /push-to-checkout|needs hooks/);
  }
  assertEquals(await sh(state), before);
});

testWithGit("the host packs only when `pre-auto-gc` agrees", async ({ root, sh }) => {
  await sh(`${BARE}; git -C app.git repack -adq; git -C app.git config gc.autoPackLimit 1
    git -C app.git config receive.unpackLimit 1; cp -R app.git agreeing.git`);
  hook(`${root}/app.git/hooks/pre-auto-gc`, "exit 1");
  hook(`${root}/agreeing.git/hooks/pre-auto-gc`, "exit 0");
  const packed = Promise.withResolvers();
  const onPacked = (...outcome) => packed.resolve(outcome);
  await using server = host(root, { hooks: true, onPacked });

  // Repositories are packed in the order of their pushes.
  await sh(`cd up; save a three
    for name in app agreeing; do git push ${server.url}/$name.git main; done`);
  assertEquals(await packed.promise, ["agreeing.git", undefined]);
});
