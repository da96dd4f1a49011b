import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { GitError } from "../errors.ts";
import { save, scene, write } from "../methods/_test_repositories.ts";
import { assertSameOutput, HAVE_GIT, ourGitHere, outputOf } from "../tests/_test_support.ts";

const test = HAVE_GIT ? Deno.test : Deno.test.ignore;

/** Commands that print something. An underscore stands for a space within an argument. */
const LIKE_GIT = [
  "-c diff.relative=true -C d diff HEAD~2",
  "-c diff.relative=true -C d diff --no-relative HEAD~2",
  "-c diff.relative=true -C d log -2 --stat",
  "-c diff.relative=true -C d show",
  "-c format.signatureFile=signature format-patch -1 --stdout",
  "-c format.signatureFile=signature format-patch -1 --stdout --signature=Mine",
  "-c format.useAutoBase=true format-patch -1 --stdout --no-signature",
  "-c format.useAutoBase=whenAble format-patch -1 --stdout --no-signature",
  "-c format.useAutoBase=whenAble format-patch -1 --stdout --no-signature side",
  "-c format.forceInBodyFrom=true format-patch -1 --stdout --no-signature --from=A_U_Thor_<author@example.com>",
  "-c format.encodeEmailHeaders=false format-patch -1 --stdout --no-signature",
  "-c format.coverFromDescription=subject format-patch -1 --stdout --no-signature",
  "-c apply.ignoreWhitespace=change apply --check --numstat spaces.patch",
  "-c core.ignoreStat=true add -n signature",
  "-c core.checkRoundtripEncoding=UTF-16 add -n signature",
  "-c core.gitProxy=proxy ls-remote origin",
  "-c remote.other.vcs=hg ls-remote origin",
  "-c submodule.propagateBranches=true branch",
];

test("settings under which nothing is lost give Git's result", async (context) => {
  using place = await scene();
  const { git } = place;
  await place.publish();
  Deno.mkdirSync(`${git.directory}/d`);
  await save(git, "top", "a  b\n");
  await save(git, "d/inner", "inner\n");
  write(git, "signature", "Regards\n");
  write(git, "spaces.patch", "--- a/top\n+++ b/top\n@@ -1 +1,2 @@\n a b\n+c\n");

  for (const line of LIKE_GIT) {
    const args = line.split(" ").map((word) => word.replaceAll("_", " "));
    await context.step(line, () => assertSameOutput(git.directory, ...args));
  }
});

test("`mergetool` runs under `hideResolved` and `keepTemporaries`", async () => {
  using place = await scene();
  const { git } = place;
  await git.merge("rival");
  await git.setConfig("mergetool.hideResolved", true);
  await git.setConfig("mergetool.keepTemporaries", true);
  await git.setConfig("mergetool.theirs.cmd", 'cat "$REMOTE" > "$MERGED"');
  await git.setConfig("mergetool.theirs.trustExitCode", true);

  await git.run(["mergetool", "--tool=theirs", "--no-prompt"]);
  assertEquals(await git.readTextFile("", "a"), "rival");
});

test("`core.checkRoundtripEncoding` refuses only a file that a checkout would change", async () => {
  using place = await scene();
  const { git } = place;
  await git.setConfig("core.checkRoundtripEncoding", "SHIFT-JIS, utf-16");
  write(git, ".gitattributes", "*.txt working-tree-encoding=UTF-16");
  write(git, "little.txt", Uint8Array.of(0xff, 0xfe, 0x61, 0));
  write(git, "big.txt", Uint8Array.of(0xfe, 0xff, 0, 0x61));

  await git.stage(["little.txt"]);
  assertEquals(await git.readTextFile("", "little.txt"), "a");
  await assertRejects(() => git.stage(["big.txt"]), GitError, "and back");
});

test("the commands that connect take -4 and -6", async () => {
  using place = await scene();
  const origin = await place.publish();
  for (const family of ["-4", "-6"]) {
    const id = await save(place.git, "a", family);
    for (const command of ["push", "fetch", "pull"]) await place.git.run([command, family]);
    await place.git.run(["clone", family, origin.directory, `../copy${family}`]);
    assertEquals(await place.git.run(["-C", `../copy${family}`, "rev-parse", "@"]), `${id}\n`);
  }
});

test("a push is refused only where Git would sign it", async () => {
  using place = await scene();
  const { git } = place;
  const origin = await place.publish();
  await git.setConfig("push.gpgSign", "if-asked");
  const pushed = await save(git, "a", "three");
  await git.push();
  assertEquals(await origin.resolve("main"), pushed);

  await origin.setConfig("receive.certNonceSeed", "seed");
  const unsigned = await save(git, "a", "four");
  for (const option of ["--signed", "--signed=if-asked", "--quiet"]) {
    const args = ["push", "--receive-pack=env git receive-pack", option];
    await assertRejects(() => git.run(args), GitError, "Cannot sign the push");
  }
  assertEquals(await origin.resolve("main"), pushed);

  await git.run(["-c", "push.gpgSign=true", "push", "--no-signed"]);
  assertEquals(await origin.resolve("main"), unsigned);
});

test("a proxy or a remote helper is not bypassed", async () => {
  using place = await scene();
  await place.publish();
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const url = `git://127.0.0.1:${listener.addr.port}/a`;
  listener.close();

  const run = (setting: string, remote: string) => place.git.run(["-c", setting, "fetch", remote]);
  await assertRejects(() => run("core.gitProxy=proxy", url), GitError, "core.gitProxy");
  await assertRejects(() => run("remote.origin.vcs=hg", "origin"), GitError, "remote.origin.vcs");
});

test("`pull.twohead` chooses the strategy of a cherry-pick and a rebase", async () => {
  using place = await scene();
  await place.git.run(["-c", "pull.twohead=resolve", "cherry-pick", "side"]);
  assertEquals(await place.git.readTextFile("HEAD", "c"), "side");

  await place.git.run(["-c", "pull.twohead=ours", "rebase", "main", "rival"]);
  assertEquals(await place.git.readTextFile("rival", "a"), "two");
});

test("`rebase.missingCommitsCheck` reports a line that was deleted", async () => {
  for (const level of ["warn", "error"]) {
    using place = await scene();
    const { git } = place;
    await save(git, "x", "first");
    await save(git, "y", "second");
    await git.setConfig("rebase.missingCommitsCheck", level);
    await git.setConfig("sequence.editor", "sed -i.old 2d");

    const { code, err } = await ourGitHere(git.directory, "rebase", "-i", "HEAD~2");
    assertStringIncludes(err, "second");
    assertEquals(code, level === "warn" ? 0 : 1);
    if (level === "error") await outputOf(ourGitHere(git.directory, "rebase", "--continue"));
    assertEquals(await git.findTextFile("HEAD", "y"), level === "warn" ? undefined : "second");
  }
});
