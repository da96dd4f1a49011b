// @ts-nocheck: tests need no type annotations
/** Stores on real sockets and folders. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { bytes, LISTS, read, write } from "./_test_lists.ts";
import { Router } from "./router.ts";
import { ShardedError } from "./sharded_error.ts";
import { Store, type StoreOptions } from "./store.ts";

const token = "secret";

async function serve(options: Partial<StoreOptions> = {}) {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const address = `127.0.0.1:${listener.addr.port}`;
  const settings = { tickMs: 20, reserveBytes: 0, ...options.settings };
  const store = await Store.open({ address, token, commands: LISTS, ...options, settings })
    .catch((error) => {
      listener.close();
      throw error;
    });
  const accepting = (async () => {
    for await (const connection of listener) store.accept(connection);
  })();
  let closed: Promise<unknown> | undefined;
  const close = () => closed ??= (listener.close(), Promise.all([accepting, store.close()]));
  await store.ready.catch(async (error) => {
    await close();
    throw error;
  });
  return { store, address, close, [Symbol.asyncDispose]: async () => void await close() };
}

function folder() {
  const path = Deno.makeTempDirSync();
  return { path, [Symbol.dispose]: () => Deno.removeSync(path, { recursive: true }) };
}

ifAllowed.test("a large region reaches new stores as a snapshot, and outlives the first store", async () => {
  using second = folder();
  await using a = await serve();
  const value = "x".repeat(30_000);
  for (let i = 0; i < 50; i++) await write(a.store.router, `put k${i} ${value}${i}`);
  await using b = await serve({ join: [a.address], path: second.path });
  await using c = await serve({ join: [b.address] });
  await using router = await Router.connect([c.address], { token });
  await until(async () => {
    const { regions, schedulerVoters } = await router.status();
    return regions[0]?.voters.length === 3 && schedulerVoters.length === 3;
  });
  await write(router, "put last 1", { stamp: true });
  await a.close();
  assertEquals(await read(router, "k49"), `${value}49`);

  // It comes back at another address.
  await b.close();
  await using again = await serve({ path: second.path });
  assertEquals(again.store.id, 2);
  await write(router, "put last 2", { stamp: true, idempotent: true });
  await until(async () => (await router.status()).stores[1].address === again.address);
});

ifAllowed.test("stores that have all moved find each other through their seeds", async () => {
  using stack = new DisposableStack();
  const paths = [0, 1, 2].map(() => stack.use(folder()).path);
  {
    await using a = await serve({ path: paths[0] });
    await using b = await serve({ path: paths[1], join: [a.address] });
    await using c = await serve({ path: paths[2], join: [a.address] });
    await until(async () => {
      const { regions, schedulerVoters } = await a.store.router.status();
      return regions[0]?.voters.length === 3 && schedulerVoters.length === 3;
    });
    await write(a.store.router, "put k 1");
    await Promise.all([a.close(), b.close(), c.close()]);
  }
  const warnings: string[] = [];
  await using a = await serve({ path: paths[0], log: ({ message }) => warnings.push(message) });
  await until(() => warnings.some((message) => message.includes("finds no majority")));
  await using b = await serve({ path: paths[1], join: [a.address] });
  await using c = await serve({ path: paths[2], join: [a.address, b.address] });
  await using router = await Router.connect([c.address], { token });
  const expected = [a, b, c].map(({ address }) => address).join();
  await until(async () =>
    (await router.status()).stores.map(({ address }) => address).join() === expected
  );
  await using client = await Router.connect([c.address], { token });
  assertEquals(await read(client, "k"), "1");
});

ifAllowed.test("clients need the token, and stores the cluster's secret", async () => {
  await using a = await serve({ clusterSecret: "inner" });
  const refused = async (attempt: Promise<unknown>, message: string) =>
    assertEquals((await assertRejects(() => attempt, ShardedError, message)).code, "unauthorized");
  await refused(Router.connect([a.address], { token: "wrong" }), "another access token");
  await refused(serve({ join: [a.address] }), "another cluster secret");
  await using router = await Router.connect([a.address], { token });
  await refused(router.ask({ kind: "newRegionId" }), "Only the stores");
  await assertRejects(() => serve({ token: "" }), Error, "cannot be empty");
  assertEquals((await router.status()).stores.length, 1);
});

ifAllowed.test("a connection that speaks another protocol is closed", async () => {
  await using a = await serve();
  for (
    const start of [bytes("GET / HTTP/1.1\r\n\r\n"), Uint8Array.of(0xf7, 1, 255, 255, 255, 127)]
  ) {
    using connection = await Deno.connect({
      hostname: "127.0.0.1",
      port: +a.address.split(":")[1],
    });
    await connection.write(start);
    assertEquals(await connection.read(new Uint8Array(1)), null);
  }
});

ifAllowed.test("a client never goes on with another cluster", async () => {
  await using a = await serve();
  await using other = await serve();
  await using router = await Router.connect([a.address, other.address], {
    token,
    timeoutMs: 1_000,
  });
  await a.close();
  await assertRejects(() => router.timestamp(), ShardedError, "cannot serve");
});

ifAllowed.test("a folder is refused if it is in use, foreign, or has lost a part", async () => {
  const refusal = async (path: string) => {
    const { code, message } = await assertRejects(() => serve({ path }), ShardedError);
    return `${code}: ${message}`;
  };
  using foreign = folder();
  Deno.writeTextFileSync(`${foreign.path}/notes.txt`, "");
  assert(/^invalid_argument.*notes.txt/.test(await refusal(foreign.path)));

  using own = folder();
  const { path } = own;
  await using a = await serve({ path });
  for (let i = 0; i < 3; i++) await write(a.store.router, `put a ${i}`);
  assert((await refusal(path)).startsWith("in_use"));
  await a.close();
  for (const part of ["log", "rows"]) {
    Deno.renameSync(`${path}/${part}`, `${path}/.away`);
    assert(new RegExp(`^corrupted.*${part}/ is missing`).test(await refusal(path)));
    Deno.renameSync(`${path}/.away`, `${path}/${part}`);
  }
  const log = Deno.readFileSync(`${path}/log/000001.log`);
  Deno.writeFileSync(`${path}/log/000001.log`, log.with(40, log[40] ^ 1));
  assert(/^corrupted.*000001.log is damaged/.test(await refusal(path)));
  Deno.writeFileSync(`${path}/log/000001.log`, log);
  await using again = await serve({ path });
  assertEquals(await read(again.store.router, "a"), "2");
});
