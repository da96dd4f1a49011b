import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const PROGRAM = `
import { Git } from ${JSON.stringify(import.meta.resolve("../mod.ts"))};
const config = { "user.name": "Ada", "user.email": "ada@example.com" };
const git = await Git.init("first", { config });
await Deno.writeTextFile("first/a.txt", "hello");
await git.stage(["."]);
await git.commit("Start");
const tag = "object " + await git.resolve("HEAD") + "\\ntype commit\\ntag v1\\ntagger A <a@x> 1 +0000\\n\\n" +
  "Signed\\n-----BEGIN PGP SIGNATURE-----\\nx\\n-----END PGP SIGNATURE-----\\n";
await git.run(["tag", "v1", (await git.run(["mktag"], tag)).trim()]);
const copy = await Git.clone("first", "second", { config });
await copy.commit("Unrelated to the tag", { allowEmpty: true, amend: true });
await copy.run(["merge", "--allow-unrelated-histories", "v1"]);
console.log(await copy.readTextFile("HEAD", "a.txt"));
`;

ifAllowed.test("`Git` works on local repositories with only the permissions to read and write", async () => {
  using folder = temporaryFolder();
  const audit = `${folder.path}/audit.jsonl`;
  await Deno.writeTextFile(`${folder.path}/program.js`, PROGRAM);

  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-read", "--allow-write", ...STD_FLAGS, "--quiet", "program.js"],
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
