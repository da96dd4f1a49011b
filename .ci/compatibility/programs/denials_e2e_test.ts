// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs earlier releases under Deno's permissions.
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { acrossReleases, corrected } from "./releases.ts";

const PRELUDE = `
  import { Git } from "@groundwork/std/git";
  import { App, staticFiles, validate } from "@groundwork/std/web";
  const config = { "user.name": "Ada", "user.email": "ada@example.com" };
  const open = () => Git.open("shop", { config });
  const show = (call) => call.then(console.log, (error) => console.log(error.name));`;

const SHOP = `
  const git = await Git.init("shop", { config, initialBranch: "main" });
  for (const name of ["prices.csv", "notes.txt"]) Deno.writeTextFileSync("shop/" + name, "old");
  await git.stage(["."]);
  await git.commit("Start");
  await git.branch("old");
  Deno.writeTextFileSync("shop/notes.txt", "newer");`;

/** Makes a program that prepares a shop, and then runs `source` with one more flag. */
function withFlag(flag, source, setUp = "") {
  return async (release) => {
    using folder = temporaryFolder();
    const run = async (text, ...flags) => {
      Deno.writeTextFileSync(join(folder.path, "main.ts"), PRELUDE + text);
      const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
        args: ["run", "-A", "--no-check", ...release.flags, ...flags, "main.ts"],
        cwd: folder.path,
        env: { NO_COLOR: "1" },
      }).output();
      const [out, err] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
      if (!success) throw new Error(err);
      return /--allow-\w+/.test(err) ? `${out}, and names the flag` : out;
    };
    await run(SHOP + setUp);
    return await run(source, flag);
  };
}

corrected(
  "`Git` committed the deletion of a file that Deno did not let it read",
  { "0.5.0": "notes.txt", now: "NotCapable" },
  withFlag(
    "--deny-read=shop/prices.csv",
    `const git = await open();
    await show(git.stage(["."]).then(() => git.commit("Save")).then(async () =>
      (await git.listTree()).map(({ path }) => path).join()));`,
  ),
);

corrected(
  "`Git` skipped a hook that Deno did not let it read",
  { "0.5.0": "committed", now: "NotCapable" },
  withFlag(
    "--deny-read=shop/.git/hooks",
    `await show((await open()).commit("Save", { all: true }).then(() => "committed"));`,
    `Deno.writeTextFileSync("shop/.git/hooks/pre-commit", "#!/bin/sh\\nexit 1", { mode: 0o755 });`,
  ),
);

acrossReleases(
  "`hooks: false` needs neither the hooks nor `--allow-all`",
  { "0.5.0": "committed", now: "committed" },
  withFlag(
    "--deny-read=shop/.git/hooks",
    `const git = await Git.open("shop", { config, hooks: false });
    await show(git.commit("Save", { all: true }).then(() => "committed"));`,
  ),
);

acrossReleases(
  "`Git` works on other files beside one that is denied",
  { "0.5.0": "old", now: "old" },
  withFlag(
    "--deny-read=shop/prices.csv",
    `const git = await open();
    await git.stage(["notes.txt"]);
    await git.unstage(["notes.txt"]);
    await git.stage(["notes.txt"]);
    await git.commit("Save");
    await git.revert("HEAD");
    await git.checkout("old");
    await show(git.currentBranch());`,
  ),
);

acrossReleases(
  "`Git` takes a denied variable for unset",
  { "0.5.0": "Ada", now: "Ada, and names the flag" },
  withFlag(
    "--deny-env=GIT_AUTHOR_NAME",
    `const git = await open();
    await git.commit("Save", { all: true });
    await show(git.run(["log", "-1", "--format=%an"]));`,
  ),
);

const GET_PRICES = `
  const app = new App().get("/*", staticFiles({ root: "shop" }));
  await show(app.request("/prices.csv").then(({ status }) => status));`;

corrected(
  "`staticFiles()` without read access to its `root` answered 403 to everybody",
  { "0.5.0": "403", now: "500, and names the flag" },
  withFlag("--deny-read=shop", GET_PRICES),
);

acrossReleases(
  "`staticFiles()` keeps a denied file private",
  { "0.5.0": "403", now: "403, and names the flag" },
  withFlag("--deny-read=shop/prices.csv", GET_PRICES),
);

corrected(
  "A validator that Deno refused a permission sent the refusal to the client, as a 400",
  { "0.5.0": "400", now: "500, and names the flag" },
  withFlag(
    "--deny-read=shop",
    `const query = () => Deno.readTextFileSync("shop/prices.csv");
    const app = new App().get("/", validate({ query }, (c) => c.text("")));
    await show(app.request("/").then(({ status }) => status));`,
  ),
);
