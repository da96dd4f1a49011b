import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { GrpcChannel } from "../../../rpc/grpc/mod.ts";
import { Http2Client } from "../../../web/http2/mod.ts";
import { PlatformError } from "../platform_error.ts";
import { connectNode } from "./dial.ts";
import { TestMembers } from "./_test_members.ts";
import { connection } from "./connection.ts";

ifAllowed.test("the API port", async (t) => {
  await using members = new TestMembers();
  const [member, stranger] = await Promise.all([members.open(), members.open()]);
  const { address, token, joinToken } = member;
  member.handle("/logs/", () => new Response("for nodes"));
  member.serve({
    grpc: { onStream: (stream) => (stream.respond(200, [["grpc-status", "0"]], true), true) },
    http: () => new Response("for admins"),
  });
  const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
  const wrongTokens = ["x", joinToken, stranger.token, token.slice(0, -1), `${token}x`];
  await using plain = await Http2Client.connect(`http://${address}`);
  await using secure = (await connectNode(address, { authorities: [member.tls.ca] })).client;
  const get = async (path: string, headers = {}, client = plain, method = "GET") => {
    const response = await client.fetch(path, { headers, method });
    const text = await response.text();
    return response.ok ? text : response.status;
  };

  await t.step("needs the admin token, with and without TLS", async () => {
    for (const client of [plain, secure]) {
      assertEquals(await get("/metrics", bearer(token), client), "for admins");
      const basic = { authorization: `Basic ${btoa(`git:${token}`)}` };
      assertEquals(await get("/logs/", basic, client), "for admins");
      for (const path of ["/metrics", "/logs/", "/cluster/backup", "/cluster/join-token"]) {
        assertEquals(await get(path, {}, client), 401);
        for (const wrong of wrongTokens) assertEquals(await get(path, bearer(wrong), client), 401);
      }
    }
    const response = await fetch(`http://${address}/shop.git/info/refs`);
    await response.body!.cancel();
    assertEquals(response.headers.get("www-authenticate"), 'Basic realm="groundwork"');
  });

  await t.step("needs it for gRPC", async () => {
    const call = async (client: Http2Client, headers: object) => {
      const fields = Object.entries({ "content-type": "application/grpc", ...headers });
      const stream = client.request({ method: "POST", path: "/a.B/C", fields, end: true });
      return new Map((await stream.response).fields).get("grpc-status");
    };
    for (const destination of [{ data: member.folder }, { server: address, token }]) {
      const { target, channelOptions, ...rest } = await connection(destination);
      assertEquals(rest, { token, url: `http://${address}` });
      await using channel = new GrpcChannel(target, channelOptions);
      assertEquals(await call(await channel.connect(), bearer(token)), "0");
    }
    assertEquals(await call(plain, bearer(token)), "0");
    assertEquals(await call(plain, {}), "16");
    for (const wrong of wrongTokens) assertEquals(await call(secure, bearer(wrong)), "16");
  });

  await t.step("gives away only the console's static files", async () => {
    assertEquals(await get("/console/"), "for admins");
    assertEquals(await get("/console/app.js"), "for admins");
    assertEquals(await get("/console/", {}, plain, "POST"), 401);
    for (const path of ["/console-api/status", "/console/../metrics", "/console/..%2fmetrics"]) {
      assertEquals(await get(path), 401);
    }
  });

  await t.step("refuses other sites and rebound names", async () => {
    const from = (headers: object) => get("/metrics", { ...bearer(token), ...headers });
    assertEquals(await from({ origin: `http://${address}` }), "for admins");
    assertEquals(await from({ origin: "http://127.0.0.1:1" }), 403);
    assertEquals(await from({ origin: "null" }), 403);
    assertEquals(await from({ "sec-fetch-site": "cross-site", "sec-fetch-dest": "script" }), 403);
    const { status } = await plain.request({ path: "/console/", authority: "a.example", end: true })
      .response;
    assertEquals(status, 421);
  });

  await t.step("serves nodes by their certificates alone", async () => {
    assertEquals(await (await member.fetch(member.name, address, "/logs/")).text(), "for nodes");
    const { DISCOVERY_CERT: cert, DISCOVERY_KEY: key } = member.discoveryEnv;
    const asClient = async (identity: object, path: string) => {
      const tls = { ...identity, authorities: [member.tls.ca] };
      await using client = (await connectNode(address, tls)).client;
      return await get(path, {}, client);
    };
    assertEquals(await asClient({ cert, key }, "/logs/"), 403);
    assertEquals(await asClient(member.tls, "/metrics"), 404);
    // The handshake may fail, or go on without the certificate.
    assertEquals(await asClient(stranger.tls, "/logs/").catch(() => 401), 401);
    await assertRejects(() => stranger.fetch(member.name, address, "/logs/"), PlatformError);
  });

  await t.step("admits a node only with the join token, and only over TLS", async () => {
    assertEquals(await get("/cluster/join", bearer(token), secure, "POST"), 401);
    assertEquals(await get("/cluster/join", bearer(joinToken), plain, "POST"), 401);
    const join = (token: string) => members.open({ join: { url: address, token } });
    const forged = joinToken.slice(0, -43) + "A".repeat(43);
    await assertRejects(() => join(forged), PlatformError, "join token is wrong");
    await assertRejects(() => join(token), PlatformError, 'it is the admin token. "token --join"');
    await assertRejects(() => join(stranger.joinToken), PlatformError, "the token was not sent");
  });

  await t.step("connection() verifies the server, and passes over a dead node", async () => {
    const to = (token: string) => connection({ server: address, token });
    await assertRejects(() => to(stranger.token), PlatformError, "the token was not sent");
    await assertRejects(() => to(joinToken), PlatformError, "it is the join token");
    await assertRejects(() => to(""), PlatformError, "it is empty");
    await assertRejects(() => connection({ data: members.newFolder() }), Error, "There is no node");
    await stranger.close();
    const data = stranger.folder;
    await assertRejects(() => connection({ data }), PlatformError, 'platform init"');
    fs.mkdirSync(`${data}/node-2`);
    fs.copyFileSync(`${member.folder}/node.json`, `${data}/node-2/node.json`);
    assertEquals((await connection({ data })).target, `https://${address}`);
  });
});
