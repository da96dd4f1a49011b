/** Each step of a shutdown on its own, and the order of a login and a schema. */
import { assertEquals, assertRejects } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { sleep } from "../../_internal/time.ts";
import { serve } from "../../web/mod.ts";
import { BrowserRpcClient } from "../browser.ts";
import {
  BalancedClient,
  HttpRpcClient,
  RemoteError,
  RpcClient,
  RpcError,
  RpcServer,
  type RpcServerInterceptor,
  type RpcStream,
} from "../mod.ts";

const services = { Text: { echo: (text: string) => text } };

/** A connection whose client can be kept from reading, and whose writes can fail. */
class Line {
  reading: Promise<void> = Promise.resolve();
  failsWrites = false;
  isClosedByServer = false;

  open(server: RpcServer): RpcStream {
    const [near, far] = streamPair();
    void server.serve({
      read: (buffer) => far.read(buffer),
      write: (bytes) => far.write(bytes),
      close: () => {
        this.isClosedByServer = true;
        far.close();
      },
    });
    return {
      read: async (buffer) => {
        const count = await near.read(buffer);
        await this.reading;
        return count;
      },
      write: (bytes) => this.failsWrites ? Promise.reject(new Error("EPIPE")) : near.write(bytes),
      close: () => near.close(),
    };
  }

  /** Returns the function that lets the client read again. */
  pause(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.reading = promise;
    return resolve;
  }
}

Deno.test("A closing server waits until its client has read the last result", async () => {
  const server = new RpcServer({ services });
  const line = new Line();
  await using client = await RpcClient.over(() => line.open(server));
  const resume = line.pause();
  const result = client.call("Text.echo", ["a"]);
  await sleep(0);

  const closed = server.close();
  await sleep(0);
  assertEquals(line.isClosedByServer, false);
  resume();
  await closed;
  assertEquals([await result, line.isClosedByServer], ["a", true]);
});

Deno.test("A client reads to the end after a failed write", async () => {
  const server = new RpcServer({ services });
  const line = new Line();
  await using client = await RpcClient.over(() => line.open(server));
  const resume = line.pause();
  const result = client.call("Text.echo", ["a"]);
  await sleep(0);
  await server.close({ timeoutMs: 1 });

  line.failsWrites = true;
  const late = assertRejects(() => client.call("Text.echo", ["b"]), RpcError);
  await sleep(0);
  resume();
  assertEquals([await result, (await late).notStarted], ["a", true]);
});

Deno.test("A call has not started if its connection is refused or lost in the handshake", async () => {
  const server = new RpcServer({ services });
  await server.close();
  const dropped = () => {
    const [near, far] = streamPair();
    far.close();
    return near;
  };

  for (const connect of [() => RpcClient.connect(server), () => RpcClient.over(dropped)]) {
    const { code, notStarted } = await assertRejects(connect, RpcError);
    assertEquals([code, notStarted], ["unavailable", true]);
  }
});

ifAllowed.test("`BalancedClient` gives up a server that is silent for 25 s", async () => {
  using time = new FakeTime();
  const { promise: called, resolve } = Promise.withResolvers<void>();
  await using server = new RpcServer({ services });
  // It passes on the handshake, and then nothing.
  const web = serve({
    port: 0,
    connect: (_request, info) =>
      info.upgrade!({}, (connection) => {
        let reads = 0;
        return server.serve({
          async read(buffer) {
            if (reads++ === 0) return await connection.read(buffer);
            while (await connection.read(buffer) !== null) resolve();
            return null;
          },
          write: (bytes) => connection.write(bytes),
          close: () => connection.close(),
        });
      }),
  }, server.fetch);
  await using client = await BalancedClient.connect([web.url]);

  const failed = assertRejects(() => client.call("Text.echo", ["a"]), RpcError, "does not reply");
  await called;
  await time.tickAsync(25_000);
  assertEquals((await failed).kind, "outcome_unknown");
  time.restore();
  await web.close();
});

Deno.test("A login is checked before a schema", async () => {
  let checks = 0;
  const isFree = ([name]: unknown[]) => {
    checks++;
    if (name === "ada") throw Object.assign(new Error("name is taken"), { expose: true });
    return [`${name}!`];
  };
  const login: RpcServerInterceptor = ({ metadata }, next) => {
    if (metadata.authorization === "Bearer secret") return next();
    throw Object.assign(new Error("Please log in"), { code: "unauthenticated" });
  };
  const twice: RpcServerInterceptor = async (_context, next) => {
    await next();
    return next();
  };

  for (const guard of [{ password: "secret" }, { interceptors: [login, twice] }]) {
    for (const echo of [isFree, (args: unknown[]) => Promise.resolve(args).then(isFree)]) {
      await using server = new RpcServer(guard)
        .register("Text", services.Text, { schemas: { echo: echo as () => [string] } });
      await using connected = await RpcClient.connect(server);
      const overHttp = new HttpRpcClient("http://localhost/", { fetch: server.post });

      for (const client of [connected, overHttp]) {
        checks = 0;
        const error = await assertRejects(() => client.call("Text.echo", ["ada"]), RemoteError);
        assertEquals([error.code, error.kind, checks], ["unauthenticated", "denied", 0]);

        const user = { metadata: { authorization: "Bearer secret" } };
        await assertRejects(() => client.call("Text.echo", ["ada"], user), RpcError, "is taken");
        assertEquals(await client.call("Text.echo", ["bob"], user), "bob!");
      }
    }
  }
});

ifAllowed.test("A login that HTTP middleware refuses has the kind `denied`", async () => {
  for (const [status, kind] of [[401, "denied"], [403, "denied"], [404, "unavailable"]] as const) {
    await using web = serve({ port: 0 }, () => new Response(null, { status }));
    const tries = [
      () => new HttpRpcClient(web.url).call("Text.echo"),
      () => RpcClient.connect(web.url),
      () => RpcClient.connect(web.url.replace("http", "ws")),
      () => BrowserRpcClient.connect(web.url, { transport: "fetch" }),
    ];
    for (const run of tries) {
      assertEquals((await assertRejects(run, RpcError)).kind, kind, `${run}`);
    }
  }
});
