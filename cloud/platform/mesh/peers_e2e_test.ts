/** The mesh with the real `dig`, `promtool` and pebble, Let's Encrypt's test authority. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { hasPebble, Pebble } from "../../../_internal/testing/pebble.ts";
import { succeeds } from "../../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { EtcdClient } from "../../../servers/etcd/client.ts";
import { EtcdServer } from "../../../servers/etcd/server.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { execute } from "../../container/_test_sandbox.ts";
import { portOf, Rig, routeOf } from "./_test_rig.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

function testWith(program: string, isThere: boolean, name: string, run: () => Promise<void>): void {
  ifAllowed.test(isThere ? name : `${name} (ignored: needs ${program})`, { ignore: !isThere }, run);
}

testWith("dig", succeeds("dig", "-v"), "dig finds the replicas by UDP and TCP", async () => {
  await using rig = await Rig.start(1);
  const many = Array.from({ length: 300 }, (_, i) => rig.endpoint("node-1", 1_000 + i));
  rig.update([routeOf("shop", many.slice(0, 1)), routeOf("many", many), routeOf("empty", [])]);
  const port = String(portOf(rig.mesh().addresses.dns));
  const dig = async (args: string) =>
    (await execute(["dig", "@127.0.0.1", "-p", port, ...args.split(" ")])).out;
  assertEquals(await dig("+short shop.local"), "127.0.0.1\n");
  assertEquals(await dig("+short +tcp shop.local SRV"), "0 1 1000 node-1.shop.local.\n");
  assertMatch(
    await dig("+noedns _http._tcp.shop.local SRV"),
    /ADDITIONAL SECTION:\nnode-1.shop.local.\s+1\s+IN\s+A\s+127.0.0.1/,
  );
  assertMatch(await dig("many.local SRV"), /Truncated, retrying in TCP.*ANSWER: 300,/s);
  assertMatch(await dig("empty.local"), /NOERROR.*ANSWER: 0,/s);
  assertStringIncludes(await dig("other.local"), "NXDOMAIN");
  assertStringIncludes(await dig("example.test"), "REFUSED");
});

testWith("promtool", succeeds("promtool", "--version"), "promtool accepts /metrics", async () => {
  await using rig = await Rig.start(2);
  rig.update([routeOf("app", [rig.httpReplica("node-2", () => new Response("ok"))])]);
  await rig.text("app.local");
  const input = await (await rig.metrics().handle(new Request("http://localhost/metrics")))!.text();
  assertEquals(input.match(/^# TYPE/gm)!.length, 12);
  assertEquals(await execute(["promtool", "check", "metrics"], { input }), {
    code: 0,
    out: "",
    err: "",
  });
});

testWith(
  "pebble",
  await hasPebble(),
  "nodes share challenges and certificates, and renew them",
  async () => {
    await using server = await EtcdServer.start({ port: 0, log() {} });
    await using etcd = await EtcdClient.connect(server.url);
    await using rig = new Rig();
    await using pebble = new Pebble(rig.folder.path);
    const root = await pebble.start(IS_SOAK ? 15 : undefined);
    const acme = { directoryUrl: pebble.directoryUrl, caCerts: [pebble.ca], agreesToTerms: true };
    const httpsPorts = [freePort(), freePort()];
    // The authority reaches only node-1, and only node-2 knows the domain yet.
    await rig.open("node-1", { acme, httpPort: pebble.httpPort, httpsPort: httpsPorts[0] }, {
      etcd,
    });
    await rig.open("node-2", { acme, httpsPort: httpsPorts[1] }, { etcd });
    const replica = rig.httpReplica(
      "node-2",
      ({ headers }) => new Response(headers.get("x-forwarded-proto")),
    );
    const routes = [routeOf("shop", [replica], { domains: ["shop.test", "not_valid.test"] })];
    rig.mesh("node-2").update(routes, [replica]);
    const stored = async () => (await etcd.get("/test/acme/domains/shop.test"))?.text();
    await eventually(stored);
    const first = (await stored())!;
    assertMatch(first, /^\{"version":1,"cert":"-----BEGIN CERTIFICATE/);
    assert(!first.includes("PRIVATE KEY") && !atob(JSON.parse(first).key).includes("PRIVATE KEY"));

    rig.update(routes);
    await using client = new HttpClient({ resolve: () => ["127.0.0.1"], tls: { caCerts: [root] } });
    for (const port of httpsPorts) {
      await eventually(async () =>
        await (await client.request(`https://shop.test:${port}/`)).text() === "https"
      );
    }
    const response = await rig.request("shop.test", { path: "/a?b" });
    assertEquals([response.status, response.headers.get("location")], [
      308,
      "https://shop.test/a?b",
    ]);
    assertEquals(await rig.text("shop.local"), "200 http");
    await eventually(() =>
      rig.mesh().problems()[0]?.startsWith("Cannot get a certificate for not_valid.test")
    );
    await eventually(async () =>
      (await etcd.list({ prefix: "/test/acme/challenges/" })).length === 0
    );
    if (!IS_SOAK) return;
    await eventually(async () => JSON.parse((await stored())!).cert !== JSON.parse(first).cert);
  },
);
