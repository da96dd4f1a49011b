import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../_internal/testing/folders.ts";

const PROGRAM = `
import { Git } from ${JSON.stringify(import.meta.resolve("./mod.ts"))};
const config = { "user.name": "Ada", "user.email": "ada@example.com" };
const git = await Git.init("first", { config });
await Deno.writeTextFile("first/a.txt", "hello");
await git.stage(["."]);
await git.commit("Start");
const copy = await Git.clone("first", "second", { config });
console.log(await copy.readTextFile("HEAD", "a.txt"));
`;

Deno.test("`Git` works on local repositories with only the permissions to read and write", async () => {
  using folder = temporaryFolder();
  const audit = `${folder.path}/audit.jsonl`;
  await Deno.writeTextFile(`${folder.path}/program.js`, PROGRAM);

  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-read", "--allow-write", "--no-config", "--quiet", "program.js"],
    cwd: folder.path,
    env: { DENO_AUDIT_PERMISSIONS: audit, NO_COLOR: "1" },
  }).output();
  assertEquals(new TextDecoder().decode(stderr), "");
  assertEquals(new TextDecoder().decode(stdout), "hello\n");

  // On a terminal, even a use whose failure is caught would prompt.
  const uses = (await Deno.readTextFile(audit)).trimEnd().split("\n");
  const permissions = new Set(uses.map((line) => JSON.parse(line).permission));
  assertEquals(permissions, new Set(["read", "write"]));
});
