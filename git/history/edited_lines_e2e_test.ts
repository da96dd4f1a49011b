import { assertEquals, assertRejects } from "@std/assert";
import { GitError } from "../errors.ts";
import { save, scene, write } from "../methods/_test_repositories.ts";
import { assertSameOutput, HAVE_GIT } from "../tests/_test_support.ts";

const test = HAVE_GIT ? Deno.test : Deno.test.ignore;
const MARKS = ["-c", "blame.markIgnoredLines=true", "-c", "blame.markUnblamableLines=true"];

const EDITS: [name: string, before: string, after: string][] = [
  ["nothing in common", "abc\n", "xyz\n"],
  ["a semicolon", "one\ntwo\n", "one;\ntwo;\n"],
  ["a split line", "foo(a, b)\n", "foo(\n a,\n b\n)\n"],
  ["joined lines", "configure(\n  a,\n  b\n)\n", "configure(a, b)\n"],
  ["other quotes", "first('x')\nkept\nlast('y')\n", 'first("x")\nkept\nlast("y")\n'],
  ["new indentation", "if (a) {\nb('x')\n}\nc()\n", 'if (a) {\n  b("x");\n}\n\nc();\n'],
];

test("`blame --ignore-rev` looks past a reformatting as Git does", async (context) => {
  using place = await scene();
  for (const [index, [name, before, after]] of EDITS.entries()) {
    const path = `file${index}`;
    await save(place.git, path, before);
    await save(place.git, path, after);
    const args = [...MARKS, "blame", "-n", "--ignore-rev", "HEAD", path];
    await context.step(name, () => assertSameOutput(place.git.directory, ...args));
  }
});

test("`blame` reads the lists of revisions to ignore", async () => {
  using place = await scene();
  const { git } = place;
  const written = await save(git, "f", "let a = 1\n");
  const formatted = await save(git, "f", "let a = 1;\n");
  write(git, "empty", "");
  write(git, "list", `# Formatting\n\n${formatted} # semicolons\r\n${"1".repeat(40)}\n`);

  for (
    const line of [
      "-c blame.ignoreRevsFile=empty blame f",
      "-c blame.ignoreRevsFile=list blame f",
      "-c blame.ignoreRevsFile=list annotate f",
      "-c blame.ignoreRevsFile=list blame --porcelain f",
      "-c blame.ignoreRevsFile=list blame --ignore-revs-file= f",
      "-c blame.ignoreRevsFile=list blame --no-ignore-revs-file f",
      "blame --ignore-revs-file list --ignore-revs-file empty f",
    ]
  ) await assertSameOutput(git.directory, ...line.split(" "));

  await git.setConfig("blame.ignoreRevsFile", "list");
  assertEquals((await git.blame("HEAD", "f"))[0]!.commit.id, written);

  write(git, "list", "HEAD\n");
  await assertRejects(() => git.blame("HEAD", "f"), GitError, "not a full object id");
  await git.setConfig("blame.ignoreRevsFile", "absent");
  await assertRejects(() => git.blame("HEAD", "f"), GitError, "absent");
});
