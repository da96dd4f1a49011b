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
  const handler = withProcess(process, () => createGitHost({ root, ...options }));
  return serve({ port: 0, hostname: "127.0.0.1" }, handler);
}

async function warningsOf(run) {
  const { warn } = console;
  const warnings = [];
  console.warn = (text) => warnings.push(text);
  try {
    await run();
  } finally {
    console.warn = warn;
  }
  return warnings;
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

testWithGit("a host without the option warns once of a skipped hook", async ({ root, sh }) => {
  await sh(BARE);
  hook(`${root}/app.git/hooks/pre-receive`, "exit 1");
  await using server = host(root, {});

  const warnings = await warningsOf(() =>
    sh(`for name in b c; do git -C up push ${server.url}/app.git main:$name; done`)
  );
  assertEquals(warnings.length, 1);
  assertMatch(warnings[0], /pre-receive.*hooks: true/);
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

testWithGit("the host warns of the hooks that it cannot run", async ({ root, sh }) => {
  await sh(`${BARE}; echo 'exit 1' > app.git/hooks/pre-receive`);
  hook(`${root}/app.git/hooks/pre-auto-gc`, "exit 1");
  await using server = host(root);

  const warnings = await warningsOf(() => sh(`git -C up push ${server.url}/app.git main:new`));
  assertMatch(warnings.join("\n"), /pre-auto-gc: .*not supported.*pre-receive: .*not executable/s);
});
