// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests Deno's permissions.
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

/** Returns the status of `/prices.csv` in a program with one more flag, and whether its log names a flag to add. */
async function requestWith(flag, handler) {
  using folder = temporaryFolder();
  Deno.mkdirSync(join(folder.path, "shop"));
  Deno.writeTextFileSync(join(folder.path, "shop", "prices.csv"), "1");
  Deno.writeTextFileSync(
    join(folder.path, "main.ts"),
    `import { App, staticFiles, validate } from "${import.meta.resolve("../mod.ts")}";
    const app = new App().get("/*", ${handler});
    console.log((await app.request("/prices.csv")).status);`,
  );

  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", ...STD_FLAGS, flag, "main.ts"],
    cwd: folder.path,
    env: { NO_COLOR: "1" },
  }).output();
  const [out, err] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert(success, err);
  return { status: Number(out), namesFlag: /--allow-\w+/.test(err) };
}

const FILES = 'staticFiles({ root: "shop" })';

ifAllowed.test("`staticFiles()` answers 500 without read access to its `root`", async () => {
  assertEquals(await requestWith("--deny-read=shop", FILES), { status: 500, namesFlag: true });
});

ifAllowed.test("`staticFiles()` keeps a denied file private", async () => {
  const outcome = await requestWith("--deny-read=shop/prices.csv", FILES);
  assertEquals(outcome, { status: 403, namesFlag: true });
});

ifAllowed.test("`validate()` answers 500 if Deno refuses its validator a permission", async () => {
  const handler =
    'validate({ query: () => Deno.readTextFileSync("shop/prices.csv") }, (c) => c.text(""))';
  assertEquals(await requestWith("--deny-read=shop", handler), { status: 500, namesFlag: true });
});
