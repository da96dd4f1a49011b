/** Connections to Deno KV, for the tests of the stores on it. */
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { KvConnectServer } from "../../servers/kv_connect/mod.ts";

const TOKEN_VARIABLE = "DENO_KV_ACCESS_TOKEN";

/** Runs a test on Deno's own KV, then on our server. Each `connect()` is another replica's. */
export async function onEachDenoKv(
  test: Deno.TestContext,
  run: (connect: () => Promise<Deno.Kv>) => Promise<void>,
): Promise<void> {
  const runAt = async (location: string) => {
    using connections = new DisposableStack();
    await run(async () => connections.use(await Deno.openKv(location)));
  };

  await test.step("on Deno's own", async () => {
    using folder = temporaryFolder();
    await runAt(`${folder.path}/kv.sqlite`);
  });
  await test.step("on `KvConnectServer`", async () => {
    await using server = await KvConnectServer.start({ port: 0, password: "secret" });
    const before = Deno.env.get(TOKEN_VARIABLE);
    Deno.env.set(TOKEN_VARIABLE, "secret");
    try {
      await runAt(server.url);
    } finally {
      if (before === undefined) Deno.env.delete(TOKEN_VARIABLE);
      else Deno.env.set(TOKEN_VARIABLE, before);
    }
  });
}

/** Lists the keys of a database. */
export function keysIn(kv: Deno.Kv): Promise<Deno.KvKey[]> {
  return Array.fromAsync(kv.list({ prefix: [] }), ({ key }) => key);
}
