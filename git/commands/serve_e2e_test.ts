// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { fromFileUrl, join } from "@std/path";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isOpenToNetwork } from "./serve.ts";

fixEnvironment();

Deno.test("`git serve` takes pushes from beyond loopback only with a login or rules", () => {
  for (const hostname of ["0.0.0.0", "::", "192.0.2.1", "git.example", "127.0.0.1.example"]) {
    assertEquals(isOpenToNetwork(hostname, {}), true, hostname);
    assertEquals(isOpenToNetwork(hostname, { auth: "" }), true, hostname);
    assertEquals(isOpenToNetwork(hostname, { auth: "access.txt" }), false, hostname);
    assertEquals(isOpenToNetwork(hostname, { password: "s3cret" }), false, hostname);
  }
  for (const hostname of ["127.0.0.1", "localhost", "::1"]) {
    assertEquals(isOpenToNetwork(hostname, {}), false, hostname);
  }
});

async function git(cwd: string, ...args: string[]): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command("git", {
    args,
    cwd,
    env: { GIT_CONFIG_GLOBAL: "/dev/null", GIT_TERMINAL_PROMPT: "0" },
  }).output();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`git ${args.join(" ")}: ${decoder.decode(stderr)}`);
  return decoder.decode(stdout);
}

async function hasGit(): Promise<boolean> {
  try {
    return (await new Deno.Command("git", { args: ["--version"] }).output()).success;
  } catch {
    return false;
  }
}

const ignore = !await hasGit();

ifAllowed.test({
  name: "`git serve` is pushed to and cloned from by plain git" +
    (ignore ? " (ignored: git is not installed)" : ""),
  ignore,
  async fn() {
    const folder = await Deno.makeTempDir();
    // As editors on Windows write it.
    await Deno.writeTextFile(
      join(folder, "access"),
      "\ufeffada s3cret write *\r\n* - read team/*\r\n",
    );
    const map = fromFileUrl(new URL("../../import_map.json", import.meta.url));
    const server = new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "-A",
        "--no-check",
        `--import-map=${map}`,
        fromFileUrl(new URL("../cli.ts", import.meta.url)),
        "serve",
        "--data",
        join(folder, "repositories"),
        "--port",
        "0",
        "--auth",
        join(folder, "access"),
      ],
      stdin: "null",
      stdout: "piped",
      stderr: "inherit",
    }).spawn();
    const reader = server.stdout.pipeThrough(new TextDecoderStream()).getReader();
    try {
      const { value } = await reader.read();
      assertMatch(value!, /^Hosting .* on http:\/\/127\.0\.0\.1:\d+\//);
      const url = /http:\/\/127\.0\.0\.1:\d+/.exec(value!)![0];
      await git(folder, "init", "-q", "one");
      const one = join(folder, "one");
      const author = ["-c", "user.name=A", "-c", "user.email=a@b"];
      for (const name of ["first", "second"]) {
        await Deno.writeTextFile(join(one, name), `${name}\n`);
        await git(one, "add", name);
        await git(one, ...author, "commit", "-qm", name);
      }
      const remote = `${url}/team/my%20project.git`;
      const push = (to: string) => git(one, "push", "-q", to, "HEAD:refs/heads/main");
      await assertRejects(() => push(remote), Error, "could not read Username");
      await assertRejects(
        () => push(remote.replace("//", "//ada:wrong@")),
        Error,
        "Authentication failed",
      );
      await push(remote.replace("//", "//ada:s3cret@"));
      assertStringIncludes(await (await fetch(url)).text(), "team/my project.git");
      for (const [agent, status] of [["Mozilla/5.0", 403], ["git/2.39", 200]]) {
        const headers = { "user-agent": agent, origin: "https://other.example" };
        const response = await fetch(url, { headers });
        await response.body.cancel();
        assertEquals(response.status, status);
      }
      await git(folder, "clone", "-q", remote, "two");
      const two = join(folder, "two");
      assertEquals(await git(two, "log", "--format=%s"), "second\nfirst\n");
      assertEquals(await git(two, "fsck", "--strict"), "");

      const hooks = join(folder, "repositories/team/my project.git/hooks");
      await Deno.mkdir(hooks, { recursive: true });
      await Deno.writeTextFile(join(hooks, "pre-receive"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
      await assertRejects(
        () => git(one, "push", remote.replace("//", "//ada:s3cret@"), "+HEAD~:main"),
        Error,
        "pre-receive hook declined",
      );
    } finally {
      server.kill();
      await reader.cancel();
      await server.status;
      await Deno.remove(folder, { recursive: true });
    }
  },
});
