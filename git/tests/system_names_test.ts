/** The names of files on macOS and Windows, with only `Deno.build.os` changed. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects } from "@std/assert";
import { Git } from "../git.ts";
import { scratchFolder } from "./_test_scratch.ts";

const COMPOSED = "\u00e9.txt";
const DECOMPOSED = "e\u0301.txt";
const IDENTITY = { "user.name": "Ada", "user.email": "ada@example.com" };
/** Other file systems do not keep the two spellings apart, or cannot hold the names. */
const ignore = Deno.build.os !== "linux";

function pretend(os: string): Disposable {
  const build = Object.getOwnPropertyDescriptor(Deno, "build")!;
  Object.defineProperty(Deno, "build", { ...build, value: { ...Deno.build, os } });
  return { [Symbol.dispose]: () => void Object.defineProperty(Deno, "build", build) };
}

function init(folder: string): Promise<Git> {
  const config = { ...IDENTITY, "core.precomposeUnicode": "true" };
  return Git.init(folder, { config, initialBranch: "main" });
}

Deno.test("`core.precomposeUnicode` composes listed and typed names", { ignore }, async () => {
  using folder = scratchFolder();
  const git = await init(folder.path);
  await Deno.writeTextFile(`${folder.path}/${DECOMPOSED}`, "one\n");
  const listed = async () => (await git.status()).map(({ path }) => path);
  assertEquals(await listed(), [DECOMPOSED]);

  using _system = pretend("darwin");
  assertEquals(await listed(), [COMPOSED]);

  // On macOS, both spellings reach one file.
  await Deno.rename(`${folder.path}/${DECOMPOSED}`, `${folder.path}/${COMPOSED}`);
  await git.stage([DECOMPOSED]);
  assertEquals(await git.run(["ls-files", "-z", DECOMPOSED]), `${COMPOSED}\0`);

  await git.run(["mv", DECOMPOSED, `new ${DECOMPOSED}`]);
  assertEquals(await listed(), [`new ${COMPOSED}`]);
});

Deno.test("`core.precomposeUnicode` keeps the spelling of a tracked name", { ignore }, async () => {
  using folder = scratchFolder();
  const git = await init(folder.path);
  await Deno.writeTextFile(`${folder.path}/${DECOMPOSED}`, "one\n");
  await git.stage(["."]);
  await git.commit("Add");

  using _system = pretend("darwin");
  assertEquals(await git.status(), []);
  assertEquals(await git.run(["ls-files", "-z", DECOMPOSED]), `${DECOMPOSED}\0`);
});

Deno.test("a checkout of an impossible name is refused before it writes", { ignore }, async () => {
  using folder = scratchFolder();
  const git = await init(folder.path);
  const base = await git.commit("Start", { allowEmpty: true });
  await git.commitFiles("Add", { "a.txt": "a\n", "what?.txt": "b\n" }, { branch: "odd", base });
  const files = () => Array.from(Deno.readDirSync(folder.path), ({ name }) => name).sort();

  using _system = pretend("windows");
  await assertRejects(() => git.checkout("odd"), Error, "leave it out with 'git sparse-checkout'");
  assertEquals([await git.currentBranch(), files()], ["main", [".git"]]);

  await git.run(["sparse-checkout", "set", "--no-cone", "/a.txt"]);
  await git.checkout("odd");
  assertEquals(files(), [".git", "a.txt"]);
});
