import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { env, scene } from "../methods/_test_repositories.ts";
import { createGitHost, type GitHostOptions } from "./host.ts";

function startHost(root: string, options: Partial<GitHostOptions>) {
  Deno.mkdirSync(root, { recursive: true });
  const host = createGitHost({ root, create: true, authorize: () => true, ...options });
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
  return {
    url: `http://127.0.0.1:${server.addr.port}`,
    [Symbol.asyncDispose]: () => server.shutdown(),
  };
}

function list(folder: string): string[] {
  return Array.from(Deno.readDirSync(folder), ({ name }) => name);
}

ifAllowed.test("a refused first push leaves the host's folder as it was", async () => {
  using place = await scene();
  const root = `${place.root}/host`;
  await Git.init(`${root}/team/old.git`, { env, bare: true });

  for (const rule of [{ preReceive: () => "no" }, { update: () => "no" }, { maxObjects: 1 }]) {
    await using host = startHost(root, rule);
    for (const name of ["new.git", "deep/er/new.git", "team", "team/new.git", "team/old.git"]) {
      await assertRejects(() => place.git.push(`${host.url}/${name}`, ["main"]), GitError);
      assertEquals(list(root), ["team"], name);
      assertEquals(list(`${root}/team`), ["old.git"], name);
    }
  }
});

ifAllowed.test("a question about LFS locks leaves no repository", async () => {
  using place = await scene();
  await using host = startHost(`${place.root}/host`, {});
  const url = `${host.url}/new.git/info/lfs/locks/verify`;
  const headers = { "content-type": "application/vnd.git-lfs+json" };
  const response = await fetch(url, { method: "POST", headers, body: "{}" });

  assertEquals(await response.json(), { ours: [], theirs: [] });
  assertEquals(list(`${place.root}/host`), []);
});

ifAllowed.test("a refused first push does not disturb another that is under way", async () => {
  using place = await scene();
  const other = await Git.open(place.git.directory, { env });
  const firstArrived = Promise.withResolvers<void>();
  const secondArrived = Promise.withResolvers<void>();
  const firstEnded = Promise.withResolvers<void>();
  await using host = startHost(`${place.root}/host`, {
    async preReceive(_, [command]) {
      const isFirst = command!.name === "refs/heads/side";
      (isFirst ? firstArrived : secondArrived).resolve();
      await (isFirst ? secondArrived : firstEnded).promise;
      return isFirst ? "no" : undefined;
    },
  });

  const first = assertRejects(() => other.push(`${host.url}/new.git`, ["side"]), GitError);
  await firstArrived.promise;
  const second = place.git.push(`${host.url}/new.git`, ["main"]);
  await first;
  firstEnded.resolve();
  await second;

  const hosted = await Git.open(`${place.root}/host/new.git`, { env });
  assertEquals(await hosted.readTextFile("main", "a"), "two");
});
