// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { env, save, scene, write } from "../methods/_test_repositories.ts";
import { runCommand } from "./main.ts";

ifAllowed.test("`blame` reads a file as `add` would store it", async () => {
  using place = await scene();
  const { git } = place;
  const id = await save(git, "a", "old\n");
  await git.setConfig("core.autocrlf", true);
  write(git, "a", "old\r\nnew\r\n");

  const expected = `${id.slice(0, 8)} 1) old\n00000000 2) new\n`;
  assertEquals(await git.run(["blame", "-s", "a"]), expected);
  assertEquals(await git.run(["blame", "-s", "--contents", "a", "a"]), expected);
});

ifAllowed.test("`blame` takes every spelling of an option", async () => {
  using place = await scene();
  const id = await place.git.resolve("HEAD");
  const blame = (...args) => place.git.run(["blame", ...args, "a"], "other");

  assertEquals(await blame("-slfL1,1"), `${id} a 1) two\n`);
  assertEquals(await blame("-slf", "--no-show-name", "--show-num"), `${id} 1 1) two\n`);
  assertEquals(await blame("-s", "--contents=-"), "00000000 1) other\n");
});

ifAllowed.test("`blame` refuses each option that it cannot follow", async () => {
  using place = await scene();
  for (
    const line of ["blame --after 2020", "blame --nonsense"]
  ) {
    const args = [...line.split(" "), "a"];
    const { code, out, err } = await runCommand(args, { cwd: place.git.directory, env });
    assertEquals([code, out], [128, ""]);
    assertStringIncludes(err, "is not supported");
  }
});

ifAllowed.test("`blame --porcelain` quotes file names", async () => {
  using place = await scene();
  const { git } = place;
  await save(git, "ü", "old");
  await save(git, "ü", "new");

  assertStringIncludes(await git.run(["blame", "-p", "ü"]), '"\\303\\274"\nfilename "\\303\\274"');
  await git.setConfig("core.quotePath", false);
  assertStringIncludes(await git.run(["blame", "-p", "ü"]), " ü\nfilename ü\n");
});
