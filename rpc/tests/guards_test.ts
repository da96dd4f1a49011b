import { assertEquals, assertRejects } from "@std/assert";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, serve } from "../../web/mod.ts";
import {
  BalancedClient,
  logCalls,
  type RpcCallEntry,
  RpcClient,
  RpcError,
  RpcServer,
  RpcTarget,
} from "../mod.ts";

class Session extends RpcTarget {
  constructor() {
    super({ schemas: { double: ([value]) => [Number(value)] }, methods: ["double"] });
  }
  double(value: unknown) {
    return (value as number) + (value as number);
  }
  hidden() {}
}

class Shop {
  ping() {
    return "pong";
  }
  login() {
    return new Session();
  }
  fail(): void {
    throw Object.assign(new Error("secret"), { status: 404, issues: [{ at: 1 }], token: "t" });
  }
  relay(): void {
    throw new RpcError("timeout", "Another service took too long");
  }
  *list() {
    yield 1;
    throw new Error("secret");
  }
}

const services = { Shop: new Shop() };

ifAllowed.test("`RpcClient` sends `headers` through the middleware of an app", async () => {
  await using server = new RpcServer({ services });
  const app = new App();
  app.use((c, next) => c.req.headers.get("x-key") === "open" ? next() : c.text("no", 401));
  app.get("/_rpc_", ({ req, info }) => server.fetch(req, info));
  await using web = serve({ port: 0 }, app.fetch);
  const headers = { "x-key": "open" };
  for (const scheme of ["http", "ws"]) {
    const url = `${scheme}://127.0.0.1:${web.addr.port}/_rpc_`;
    await assertRejects(() => RpcClient.connect(url), RpcError, "401");
    await using client = await RpcClient.connect(url, { headers });
    assertEquals(await client.call("Shop.ping"), "pong");
  }
  await assertRejects(() => RpcClient.connect(server, { headers }), TypeError, '"headers"');
});

ifAllowed.test("`RpcClient` checks the certificate against `serverName`", async () => {
  const { ca, cert, key } = makeCertificates();
  await using server = await RpcServer.start({ tls: { cert, key }, services });
  const connect = (serverName: string) =>
    RpcClient.connect(server.url, { caCerts: [ca], serverName });
  await assertRejects(() => connect("other.test"), RpcError);
  await using client = await connect("localhost");
  assertEquals(await client.call("Shop.ping"), "pong");
});

Deno.test("The error of a stream reaches `mapError`, `logCalls()` and `stats()`", async () => {
  const entries: RpcCallEntry[] = [];
  const interceptors = [logCalls((entry) => entries.push(entry))];
  const mapError = () => new Error("Internal error");
  await using server = new RpcServer({ services, interceptors, mapError });
  await using client = await RpcClient.connect(server, { interceptors });
  const shop = client.service<Shop>("Shop");
  await assertRejects(() => Array.fromAsync(shop.list()), Error, "Internal error");
  assertEquals(entries.map(({ side, error }) => [side, (error as Error).message]), [
    ["server", "secret"],
    ["client", "Internal error"],
  ]);
  assertEquals(server.stats().methods["Shop.list"]!.errors, 1);
  await assertRejects(() => shop.fail(), Error, "Internal error");
});

Deno.test("An `RpcTarget` has a service name, schemas and a list of methods", async () => {
  const names: string[] = [];
  const interceptors = [logCalls(({ service }) => names.push(service))];
  await using server = new RpcServer({ services, interceptors });
  await using client = await RpcClient.connect(server);
  using session = await client.service<Shop>("Shop").login();
  assertEquals(await session.double("4"), 8);
  assertEquals(names, ["Shop", "Session"]);
  await assertRejects(() => session.hidden(), RpcError, "no method hidden");
});

Deno.test("An error keeps the properties that `errorFields` names, and no others", async () => {
  await using server = new RpcServer({ services, errorFields: ["status", "issues"] });
  await using client = await RpcClient.connect(server);
  const error = await assertRejects(() => client.call("Shop.fail"));
  const { status, issues, token } = error as Record<string, unknown>;
  assertEquals([status, issues, token], [404, [{ at: 1 }], undefined]);
});

ifAllowed.test("`BalancedClient` does not count what a method throws against its server", async () => {
  await using server = await RpcServer.start({ services });
  await using client = await BalancedClient.connect([server.url]);
  for (let count = 0; count < 15; count++) {
    await assertRejects(() => client.call("Shop.relay"), RpcError, "took too long");
  }
  assertEquals(await client.call("Shop.ping"), "pong");
});

Deno.test("A public error keeps all its own properties with `errorFields: true`", async () => {
  const fail = () => {
    const fields = { status: 422, issues: [{ path: "a" }], retry: fail };
    throw Object.assign(new Error("No"), { ...fields, expose: true });
  };
  await using server = new RpcServer({ services: { Form: { fail } }, errorFields: true });
  await using client = await RpcClient.connect(server);
  const error = await client.call("Form.fail").catch((error) => error) as Record<string, unknown>;
  assertEquals([error.status, error.issues, error.retry], [422, [{ path: "a" }], undefined]);
});

Deno.test("A schema may be asynchronous", async () => {
  const double = async (args: unknown[]) => {
    const [value] = await Promise.resolve(args);
    if (typeof value !== "string") {
      throw Object.assign(new Error("a text, please"), { expose: true });
    }
    return [Number(value)];
  };
  await using server = new RpcServer();
  server.register("Arith", { double: (value: number) => value + value }, { schemas: { double } });
  await using client = await RpcClient.connect(server);
  assertEquals(await client.call("Arith.double", ["2"]), 4);
  const error = await assertRejects(() => client.call("Arith.double", [2]), RpcError, "a text");
  assertEquals([error.code, error.notStarted], ["invalid_argument", true]);
});
