import { assertEquals, assertMatch } from "@std/assert";
import { TestAuthority } from "../../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { eventually, until } from "../../../_internal/testing/until.ts";
import { systemClock } from "../../../_internal/time.ts";
import { EtcdClient } from "../../../servers/etcd/client.ts";
import { EtcdServer } from "../../../servers/etcd/server.ts";
import { AcmeClient } from "../../../web/http2/mod.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { memoryFolder, replace } from "../_test_stubs.ts";
import type { Member, Route } from "../contract.ts";
import { Ingress, isFromThisMachine } from "./ingress.ts";
import type { Service } from "./_service.ts";
import { routeOf } from "./_test_rig.ts";

type Options = ConstructorParameters<typeof Ingress>[0];

function open(stack: AsyncDisposableStack, more: Partial<Options>) {
  const options = {
    httpHostname: "127.0.0.1",
    httpPort: 0,
    httpsPort: 0,
    isContainer: () => false,
    admits: (_, app) => Promise.resolve(app !== "closed"),
    log() {},
    ...more,
  } as Options;
  const ingress = new Ingress(options), port = ingress.listen();
  stack.defer(() => ingress.close());
  const client = stack.adopt(new HttpClient(), (client) => client.close());
  const serviceOf = (route: Route) =>
    ({ route, fetch: () => new Response(route.app) }) as unknown as Service;
  return {
    ingress,
    options,
    port,
    route: (...routes: Route[]) =>
      ingress.setServices(new Map(routes.map((route) => [route.app, serviceOf(route)]))),
    async get(host: string, headers = {}, path = "/") {
      const response = await client.request(`http://127.0.0.1:${port}${path}`, {
        headers: { host, ...headers },
      });
      const text = await response.text();
      return response.status === 200
        ? text
        : `${response.status} ${response.headers.get("location") ?? ""}`.trim();
    },
  };
}

ifAllowed.test("Strangers reach NAME.local only if the application is open to them anyway", async () => {
  await using stack = new AsyncDisposableStack();
  const { ingress, options, port, route, get } = open(stack, {});
  // It has bound its port, and from here on takes itself to listen on all addresses.
  options.httpHostname = "0.0.0.0";
  const stranger = { "x-forwarded-for": "192.0.2.9" };
  for (
    const [more, outcome] of [
      [{}, "404"],
      [{ isPublic: true }, "a"],
      [{ domains: ["a.example"] }, "a"],
      [{ ports: [{ published: 1, target: 8_080 }] }, "a"],
      [{ ports: [{ published: 1, target: 8_080, hostname: "::" }] }, "a"],
      [{ ports: [{ published: 1, target: 8_080, hostname: "127.0.0.1" }] }, "404"],
      [{ ports: [{ published: 1, target: 81 }] }, "404"],
    ] as [Partial<Route>, string][]
  ) {
    route(routeOf("a", [], more));
    assertEquals(
      [await get("a.local"), await get("a.local", stranger)],
      ["a", outcome],
      JSON.stringify(more),
    );
  }
  route(routeOf("a", []), routeOf("closed", []));
  assertEquals([await get("a.local", { forwarded: "for=a" }), await get("closed.local")], [
    "404",
    "404",
  ]);
  const inner = { hostname: "127.0.0.1", port, app: "a", target: undefined },
    other = { ...inner, port: 1 };
  assertEquals([ingress.adopt([inner, other]), await get("any")], [[other], "a"]);
});

ifAllowed.test("One node orders a domain's certificate, all use it, and a failure is retried later", async () => {
  await using stack = new AsyncDisposableStack();
  const stubs = stack.use(new DisposableStack()), folder = stack.use(memoryFolder()).path;
  const etcd = stack.use(
    await EtcdClient.connect(stack.use(await EtcdServer.start({ port: 0 })).url),
  );
  const authority = new TestAuthority(), ordered: string[] = [];
  replace(
    stubs,
    AcmeClient.prototype,
    "keep",
    (
      [domain]: [string],
      done: (made: object) => void,
      { onError }: { onError(error: Error): void },
    ) => {
      ordered.push(domain);
      if (domain === "bad.example") onError(new Error("refused"));
      else done(authority.issue(domain, [domain]));
    },
  );
  const member = { etcd, folder, prefix: "/", secretKey: new Uint8Array(32) } as Member;
  const acme = { agreesToTerms: true, directoryUrl: "https://127.0.0.1:1/" } as const;
  const nodes = [1, 2].map(() => open(stack, { member, acme })), { get, ingress } = nodes[1]!;
  const domains = ["a.example", "bad.example", "*.b.example", "a.localhost", "bare"];
  const stored = async (domain: string) =>
    (await etcd.get(`/acme/domains/${domain}`))?.json() as {
      failure: { count: number; retryMs: number };
    };
  const { now } = systemClock, startMs = now();
  let nowMs = startMs;
  replace(stubs, systemClock, "now", () => nowMs);
  const tickUntil = (look: () => unknown) =>
    until(() => {
      for (const node of nodes) node.ingress.tick();
      return look();
    });
  for (const { route } of nodes) route(routeOf("a", [], { domains }));
  await tickUntil(() => ingress.problems().length > 0);
  assertEquals([ordered, ingress.problems()], [domains.slice(0, 2), [
    "Cannot get a certificate for bad.example: refused",
  ]]);
  await eventually(async () => await get("a.example") === "308 https://a.example/");
  assertMatch(await get("a.example:81"), /^308 https:\/\/a\.example:\d{4,5}\/$/);
  await etcd.put("/acme/challenges/t", "proof");
  const challenge = (token: string) =>
    get("bad.example", {}, `/.well-known/acme-challenge/${token}`);
  assertEquals([await challenge("t"), await challenge("u"), await get("x.b.example")], [
    "proof",
    "a",
    "a",
  ]);
  nowMs = (await stored("bad.example")).failure.retryMs;
  await tickUntil(async () => (await stored("bad.example")).failure.count === 2);
  await etcd.delete("/acme/domains/a.example");
  await tickUntil(() => stored("a.example"));
  assertEquals(ordered.slice(2), ["bad.example", "a.example"]);
});

ifAllowed.test("A certificate's file is read again every tenth tick, and one that is damaged stays in use", async () => {
  await using stack = new AsyncDisposableStack();
  const path = `${stack.use(memoryFolder()).path}/own.pem`, authority = new TestAuthority();
  const write = (domain: string) => {
    const { cert, key } = authority.issue(domain, [domain]);
    Deno.writeTextFileSync(path, cert + key);
  };
  write("a.example");
  const { ingress, options, route, get } = open(stack, { certificates: [path] });
  const tick = (count: number) => Array.from({ length: count }, () => ingress.tick());
  route(routeOf("a", [], { domains: ["a.example", "b.example"] }));
  await until(async () => await get("a.example") === "308 https://a.example/");
  write("b.example");
  tick(9);
  assertEquals(await get("b.example"), "a");
  tick(1);
  Deno.writeTextFileSync(path, "");
  tick(10);
  assertEquals([await get("b.example"), ingress.problems().length], ["308 https://b.example/", 1]);
  assertEquals(await get("a.example", {}, "/.well-known/acme-challenge/t"), "a");
  // By NAME.local, strangers would get without TLS what the domain gives only with it.
  options.httpHostname = "0.0.0.0";
  route(routeOf("a", [], { domains: ["b.example"] }));
  assertEquals(await get("a.local", { forwarded: "for=a" }), "404");
});

Deno.test("`isFromThisMachine()` takes loopback, containers, and the one address that the proxy listens on", () => {
  const own = "192.0.2.1", isContainer = (address: string) => address === "198.18.0.2";
  for (
    const [httpHostname, peer, expected] of [
      ["0.0.0.0", "127.0.0.1", true],
      ["::", "::ffff:198.18.0.2", true],
      [own, own, true],
      [own, "192.0.2.9", false],
      ["0.0.0.0", own, false],
    ] as const
  ) {
    const info = { remoteAddr: { hostname: peer }, localAddr: { hostname: own } } as never;
    assertEquals(
      isFromThisMachine({ httpHostname, isContainer }, new Request("http://a/"), info),
      expected,
      peer,
    );
  }
});
