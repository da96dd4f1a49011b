// @ts-nocheck: tests need no type annotations.
import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { StartedStack } from "./_test_cli.ts";

/** Runs a stack in a folder while `visit` gets what it has printed. */
async function withStack(folder, visit) {
  const stack = new StartedStack(`${folder}/data`, ["--config", `${folder}/groundwork.yaml`]);
  try {
    await stack.until(/stops everything/);
    await visit(stack.output);
  } finally {
    stack.process.kill();
    await stack.end();
  }
}

async function statusOf(url, init) {
  const response = await fetch(url, init);
  await response.body?.cancel();
  return response.status;
}

/** For each service: its page, and how a client makes it ask for a password. */
const SERVICES = {
  etcd: ["raft", async (output) => {
    const [url] = /(?<=--endpoints )\S+/.exec(output);
    const call = (path, body) =>
      statusOf(`${url}/v3/auth/${path}`, { method: "POST", body: JSON.stringify(body) });
    await call("user/add", { name: "root", password: "sesame" });
    await call("user/grant", { user: "root", role: "root" });
    assertEquals(await call("enable", {}), 200);
  }],
  redis: ["redis", async (output) => {
    await using client = await RedisClient.connect(/redis:\/\/\S+/.exec(output)[0]);
    await client.command("ACL", "SETUSER", "default", ">sesame");
    await client.command("CONFIG", "REWRITE");
  }],
  postgres: ["sql", async (output) => {
    await using client = await PostgresConnection.connect(
      /postgres:\/\/\w+:\w+@[\d.:]+/.exec(output)[0],
    );
    await client.query("ALTER ROLE postgres PASSWORD 'sesame'");
  }],
  broker: ["broker", async (output) => {
    const [, url] = /(http:\S+).*\n?.*management API/.exec(output) ?? [];
    const headers = { authorization: `Basic ${btoa("guest:guest")}` };
    const body = JSON.stringify({ password: "sesame", tags: "administrator" });
    assertEquals(await statusOf(`${url}/api/users/guest`, { method: "PUT", headers, body }), 204);
  }],
};

for (const [name, [page, close]] of Object.entries(SERVICES)) {
  ifAllowed.test(`the console has a password once the data of ${name} has a login`, async () => {
    using folder = folderWith({ "groundwork.yaml": `services:\n  console:\n  ${name}:\n` });
    const consoleOf = (output) => new URL(/console +running +(\S+)/.exec(output)[1]);
    await withStack(folder.path, async (output) => {
      const url = `${consoleOf(output).origin}/${page}`;
      assertEquals(await statusOf(url), 200);
      await close(output);
      assertEquals(await statusOf(url), 401);
    });

    // The data alone must be enough, as after a restore.
    Deno.removeSync(`${folder.path}/data/console.json`);
    await withStack(folder.path, async (output) => {
      const { origin } = consoleOf(output);
      assertEquals(await statusOf(`${origin}/${page}`), 401);
      const { password } = JSON.parse(Deno.readTextFileSync(`${folder.path}/data/console.json`));
      const headers = { authorization: `Bearer ${password}` };
      assertEquals(await statusOf(`${origin}/${page}`, { headers }), 200);
      // The broker opens its data after the start.
      if (name !== "broker") assertEquals(consoleOf(output).password, password);
      if (name === "etcd") assertMatch(output, /etcdctl .* --user root/);
    });
  });
}
