// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Git } from "../git.ts";
import { env, save, scene, write } from "../methods/_test_repositories.ts";

/** The arguments of `grep -oh`, and the output of Git 2.39.5 in `C.UTF-8`. */
const SEARCHES = [
  [["-i", "GRÜ"], "Grü\n"],
  [["-iF", "привет"], "Привет\n"],
  [["Gr..e"], "Grüße\n"],
  [["G[[:alpha:]]*"], "Grüße\n"],
  [["G\\w*"], "Grüße\n"],
  [["-i", "[Ü😀]"], "ü\n😀\n"],
  [["r[^a]"], "rü\n"],
  [["\\<Привет\\>"], "Привет\n"],
  [["\\bGr\\b\\|\\Be\\b"], "e\n"],
  [["-E", "Gö?r|😀+."], "Gr\n😀!\n"],
];

ifAllowed.test("patterns match characters in a UTF-8 locale, and bytes in others", async () => {
  using place = await scene();
  const open = (LC_ALL) => Git.open(place.git.directory, { env: { ...env, LC_ALL } });
  const git = await open("C.UTF-8");
  await save(git, "a", "Grüße 😀! Привет\n");

  for (const [args, expected] of SEARCHES) {
    assertEquals(await git.run(["grep", "-oh", ...args]), expected, args.join(" "));
  }
  assertEquals(await git.run(["log", "--format=%s", "-i", "--grep=Ü"]), "Grüße 😀! Привет\n");
  assertEquals(await (await open("C")).run(["grep", "-oh", "Gr.."]), "Grü\n");

  write(git, "a", Uint8Array.of(0xe9, 0x61, 0x62));
  assertEquals(await git.run(["grep", "-oh", "a."]), "ab\n");
});
