// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { env } from "../methods/_test_repositories.ts";
import { HAVE_GIT, shell } from "./_test_support.ts";

const withGit = (name, fn) =>
  Deno.test({ name: HAVE_GIT ? name : `${name} (git is not installed)`, ignore: !HAVE_GIT, fn });

/** Pushes to a repository whose hook calls a missing program. Tells whether that was announced. */
async function pushPastHook(...flags) {
  using folder = temporaryFolder();
  const sh = async (script) => (await shell(folder.path, script)).out.trim();
  await sh("git init -q -b main .; git commit -q --allow-empty -m Start");
  await sh(`git init -q --bare hosted/site; cd hosted/site/hooks
      printf '#!/bin/sh\\nexec /missing/guard\\n' > pre-receive; chmod +x pre-receive`);
  const serve = ["serve", "--data", "hosted", "--port", "0", ...flags];
  const server = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", ...STD_FLAGS, import.meta.resolve("../cli.ts"), ...serve],
    cwd: folder.path,
    env,
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const errors = new Response(server.stderr).text();

  let printed = "";
  let pushed;
  for await (const text of server.stdout.pipeThrough(new TextDecoderStream())) {
    printed += text;
    const url = printed.match(/ on (?<url>http\S+)\n/)?.groups.url;
    if (url === undefined || pushed !== undefined) continue;

    pushed = await sh(`git push -q ${url}site main && echo accepted || echo refused`);
    server.kill();
  }
  await server.status;
  return { pushed, isNamed: /--no-hooks:\n.*site\/hooks\/pre-receive/.test(await errors) };
}

withGit("`git serve` names and runs a hook that another host has left", async () => {
  assertEquals(await pushPastHook(), { pushed: "refused", isNamed: true });
});

withGit("`git serve --no-hooks` skips a hook that another host has left", async () => {
  assertEquals(await pushPastHook("--no-hooks"), { pushed: "accepted", isNamed: false });
});
