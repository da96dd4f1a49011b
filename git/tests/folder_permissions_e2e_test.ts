// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const PROGRAM = `
  import { Git } from "${import.meta.resolve("../git.ts")}";
  import { createGitHost } from "${import.meta.resolve("../transport/host.ts")}";

  const [root] = Deno.args;
  const config = { "user.name": "Ada", "user.email": "ada@example.com" };
  const git = await Git.init(root + "/work", { config, initialBranch: "main" });
  await Deno.writeTextFile(git.directory + "/a", "one");
  await git.stage(["."]);
  await git.commit("Start");
  await git.run(["gc"]);

  const host = createGitHost({ root, create: true, authorize: () => true });
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
  const url = "http://127.0.0.1:" + server.addr.port + "/hosted.git";
  await git.push(url, ["main"]);
  await (await Git.open(root + "/hosted.git", { config })).commitFiles("Edit", { a: "two" });

  const copy = await Git.clone(url, root + "/copy", { config });
  console.log(await copy.readTextFile("main", "a"), await copy.status());
`;

ifAllowed.test("`Git`, `gc` and the host need only the permissions of their folder", async () => {
  for (const flags of [[], ["--allow-env"]]) {
    using folder = temporaryFolder();
    const root = Deno.realPathSync(folder.path);
    Deno.writeTextFileSync(`${root}/main.ts`, PROGRAM);

    const permissions = [`--allow-read=${root}`, `--allow-write=${root}`, "--allow-net=127.0.0.1"];
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "-q",
        "--no-check",
        ...STD_FLAGS,
        ...permissions,
        ...flags,
        `${root}/main.ts`,
        root,
      ],
      env: { NO_COLOR: "1", GIT_CONFIG_NOSYSTEM: "0", PWD: Deno.cwd() },
      stdin: "null",
    }).output();
    const text = new TextDecoder();
    assertEquals(text.decode(stdout), "two []\n", text.decode(stderr));
  }
});
