import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { App, type ConnectionInfo } from "../../web/mod.ts";
import { Access, type AccessOptions } from "./access.ts";
import { fileHost } from "../services/files/service.ts";
import { gitService } from "../services/git/service.ts";
import { redisService } from "../services/redis/service.ts";
import { Stack } from "./stack.ts";
import { webConsole } from "../services/console/service.ts";

type Send = (headers: Record<string, string>, method?: string, local?: string) => Promise<number>;

/** An application behind the rules; gives the status of a request. */
function guarded(options: AccessOptions): Send {
  const app = new App();
  app.use(...new Access(options).middleware());
  app.all("/*", (c) => c.text("secret"));
  return async (headers, method = "GET", local = "127.0.0.1") => {
    const request = new Request("http://127.0.0.1:8000/x", {
      method,
      headers: { host: "127.0.0.1:8000", ...headers },
    });
    const address = (hostname: string) => ({ transport: "tcp" as const, hostname, port: 8000 });
    const info: ConnectionInfo = { remoteAddr: address(local), localAddr: address(local) };
    return (await app.fetch(request, info)).status;
  };
}

ifAllowed.test("`Access` answers to names that only this machine can mean", async () => {
  const send = guarded({});
  for (const host of ["localhost", "127.0.0.1:8000", "[::1]:8000", "stack.localhost:1"]) {
    assertEquals(await send({ host }), 200, host);
  }
  const others = ["evil.example:8000", "127.0.0.1.evil.example", "localhost.evil.example:8000", ""];
  for (const host of others) {
    for (const method of ["GET", "POST", "OPTIONS", "HEAD"]) {
      assertEquals(await send({ host, "sec-fetch-site": "same-origin" }, method), 421, host);
    }
  }
});

ifAllowed.test("`Access` on all addresses refuses other names over loopback, unless there is a password", async () => {
  const open = guarded({ hostname: "0.0.0.0" });
  assertEquals(await open({ host: "evil.example:8000" }), 421);
  assertEquals(await open({ host: "evil.example:8000" }, "GET", "::ffff:127.0.0.1"), 421);
  assertEquals(await open({ host: "nas.example:8000" }, "GET", "192.0.2.7"), 200);
  const closed = guarded({ hostname: "0.0.0.0", password: "x" });
  const authorization = `Basic ${btoa(":x")}`;
  assertEquals(await closed({ host: "nas.example:8000", authorization }), 200);
  assertEquals(await closed({ host: "nas.example:8000" }), 401);
});

ifAllowed.test("`Access` answers to the public URL's name and origin", async () => {
  const send = guarded({ publicUrl: "https://Stack.example.com" });
  assertEquals(await send({ host: "stack.example.com" }), 200);
  assertEquals(await send({ host: "other.example.com" }), 421);
  const origin = "https://stack.example.com";
  assertEquals(await send({ origin }, "POST"), 200, "a proxy that replaces the name");
  assertEquals(await send({ host: "stack.example.com", origin }, "POST"), 200);
  assertEquals(await send({ origin: "https://stack.example.com.evil.example" }, "POST"), 403);
});

ifAllowed.test("`Access` refuses what browsers send for pages of other sites", async () => {
  const send = guarded({});
  const origin = "http://127.0.0.1:8000";
  assertEquals(await send({}, "POST"), 200, "a program");
  assertEquals(await send({ "sec-fetch-site": "same-origin", origin }, "POST"), 200);
  assertEquals(await send({ "sec-fetch-site": "none" }), 200, "an address that was typed");
  assertEquals(await send({ origin }, "POST"), 200, "a browser without Sec-Fetch-Site");
  for (const other of ["http://evil.example", "null", "http://127.0.0.1:3000"]) {
    assertEquals(await send({ origin: other }, "POST"), 403, other);
    assertEquals(await send({ origin: other }), 403, other);
  }
  for (const site of ["cross-site", "same-site", "a site of a later standard"]) {
    assertEquals(await send({ "sec-fetch-site": site }, "POST"), 403, site);
  }
  const link = { "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" };
  assertEquals(await send({ "sec-fetch-site": "cross-site", ...link }), 200, "a followed link");
  assertEquals(await send({ "sec-fetch-site": "cross-site", ...link }, "POST"), 403, "a form");
  const frame = { "sec-fetch-mode": "navigate", "sec-fetch-dest": "iframe" };
  assertEquals(await send({ "sec-fetch-site": "cross-site", ...frame }), 403);
  const image = { "sec-fetch-mode": "no-cors", "sec-fetch-dest": "image" };
  assertEquals(await send({ "sec-fetch-site": "cross-site", ...image }), 403);
  assertEquals(await send({ "sec-fetch-site": "same-site", ...image }), 200, "another port");
});

ifAllowed.test("`Access` asks for the password with any user name", async () => {
  const send = guarded({ password: "öffne dich" });
  const as = (text: string) =>
    send({ authorization: `Basic ${new TextEncoder().encode(text).toBase64()}` });
  assertEquals(await send({}), 401);
  assertEquals(await as("ada:öffne dich"), 200);
  assertEquals(await as(":öffne dich"), 200);
  for (const text of ["ada:", ":", "ada:öffne", "öffne dich:", "öffne dich"]) {
    assertEquals(await as(text), 401, text);
  }
  assertEquals(await send({ host: "evil.example", authorization: "" }), 421, "names come first");
});

ifAllowed.test("`Access` refuses a password and a public URL that are none", () => {
  for (const password of ["", undefined, null, 1, "a\nb"]) {
    const options = { password } as AccessOptions;
    assertThrows(() => new Access(options), TypeError, "Cannot use the password");
  }
  for (const publicUrl of ["", "stack.example.com", "ftp://a", "https://a/b", "https://u:p@a/"]) {
    assertThrows(() => new Access({ publicUrl }), TypeError, "Cannot use the public URL");
  }
  assertEquals(new Access({ publicUrl: "https://a.example" }).publicUrl, "https://a.example/");
  assertEquals(new Access().isOpen, false);
  assertEquals(new Access({ hostname: "0.0.0.0" }).isOpen, true);
  assertEquals(new Access({ hostname: "0.0.0.0", password: "x" }).isOpen, false);
});

ifAllowed.test("a stack's password guards console, files, pushes and Redis", async () => {
  const dataDir = await Deno.makeTempDir();
  const password = "pässword one";
  const services = [
    fileHost({ port: 0 }),
    redisService({ port: 0 }),
    gitService(),
    webConsole({ port: 0 }),
  ];
  await using stack = new Stack(services, { dataDir, password });
  await stack.start();
  const [files, redis, git, web] = services.map(({ endpoints }) => endpoints[0]!.url) as [
    string,
    string,
    string,
    string,
  ];
  const authorization = `Basic ${new TextEncoder().encode(`ada:${password}`).toBase64()}`;
  const statusOf = async (url: string, headers: Record<string, string>): Promise<number> => {
    const response = await fetch(url, { headers });
    await response.body?.cancel();
    return response.status;
  };
  const push = `${git}a.git/info/refs?service=git-receive-pack`;
  for (const url of [files, web, `${web}redis`, `${web}files/`, `${web}nothing`, push]) {
    assertEquals(await statusOf(url, {}), 401, url);
    const expected = url.endsWith("nothing") ? 404 : 200;
    assertEquals(await statusOf(url, { authorization }), expected, url);
  }
  assertEquals(await statusOf(`${web}healthz`, {}), 200, "load balancers have no password");
  assertEquals(await statusOf(`${web}metrics`, {}), 401);
  const page = await fetch(`${web}redis`, { headers: { authorization } });
  assertStringIncludes(await page.text(), "No keys", "the page itself has the password");

  const { port } = new URL(redis);
  assertEquals(services[1]!.endpoints[0]!.command, `redis-cli -p ${port} --askpass`);
  await assertRejects(
    () => RedisClient.connect(`redis://127.0.0.1:${port}`).then((client) => client.get("a")),
    Error,
    "NOAUTH",
  );
  await using client = await RedisClient.connect({ port: Number(port), password });
  assertEquals(await client.get("a"), null);
  await stack.stop();
  await Deno.remove(dataDir, { recursive: true });
});

ifAllowed.test("`Access` takes a password with spaces as a bearer token", () => {
  const access = new Access({ password: "open sesame" });
  assertEquals(access.authenticate("Bearer open sesame"), "");
  assertEquals(access.authenticate("Bearer open"), undefined);
});

ifAllowed.test("`Access` lets a program in a container use the host's name, but no browser", async () => {
  const app = new App();
  app.use(...new Access().middleware());
  app.get("/", (c) => c.text("hello"));
  const url = "http://host.docker.internal:8000/";
  assertEquals((await app.request(url)).status, 200);
  assertEquals((await app.request(url, { headers: { "user-agent": "Mozilla/5.0" } })).status, 421);
});
