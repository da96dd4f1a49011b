import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { serve } from "../../web/mod.ts";
import { defaultServices } from "../services/default_services.ts";
import { redisService } from "../services/redis/service.ts";
import { Stack } from "./stack.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { webConsole } from "../services/console/service.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

ifAllowed.test(`a page under another name reaches no port of the stack${reason}`, {
  ignore: executable === undefined,
}, async (t) => {
  const dataDir = await Deno.makeTempDir();
  await Deno.mkdir(`${dataDir}/files`);
  await Deno.writeTextFile(`${dataDir}/files/secret.txt`, "a secret");
  const services = defaultServices({ port: 0, filesPort: 0, redisPort: 0 });
  await using stack = new Stack(services, { dataDir });
  await stack.start();
  const files = new URL(stack.services[0]!.endpoints[0]!.url);
  const console = new URL(stack.services.at(-1)!.endpoints[0]!.url);
  const denoKv = services.find(({ name }) => name === "sharded")!;
  const s3 = services.find(({ name }) => name === "s3")!;
  const management = services.flatMap(({ endpoints }) =>
    endpoints
  ).find(({ label }) => label === "Management")!.url;
  const urls = services.filter((service) => service !== denoKv && service !== s3)
    .flatMap(({ endpoints }) => endpoints.map(({ url }) => url)).filter((url) =>
      url !== management
    );
  const ports = [
    ...new Set(urls.filter((url) => url.startsWith("http:")).map((url) => new URL(url).port)),
  ];
  // The other site's own server, on this machine too.
  await using site = serve(
    { port: 0 },
    () => new Response("<title>Other site</title>", { headers: { "content-type": "text/html" } }),
  );
  await using browser = await Chromium.launch(executable!, "MAP other.example 127.0.0.1");
  const page = await browser.open("about:blank", 800, 600);

  await t.step("as the same origin, once its name points here", async () => {
    for (
      const [port, path] of [
        [files.port, "/secret.txt"],
        ...ports.map((port) => [port, "/"]),
        [console.port, "/files/secret.txt"],
        [console.port, "/api/status"],
        [console.port, "/git/a.git/info/refs?service=git-upload-pack"],
      ]
    ) {
      await page.navigate(`http://other.example:${port}${path}`);
      const text = await page.evaluate("document.body.textContent");
      assertStringIncludes(text, "This server answers to names of this machine only", path);
      const status = await page.evaluate(
        `fetch("/kv", { method: "POST", body: "a" }).then((response) => response.status)`,
      );
      assertEquals(status, 421, path);
    }
  });

  await t.step("from its own origin", async () => {
    await page.navigate(`http://other.example:${site.addr.port}/`);
    const paths = ["", "kv", "git/", "services", "v3/kv/put", "grpc.health.v1.Health/Check"];
    const targets = ports.flatMap((port) =>
      paths.map((path) => `http://127.0.0.1:${port}/${path}`)
    );
    for (const target of targets) {
      const before = stack.metrics.sequence;
      for (const method of ["GET", "POST"]) {
        const options = `{ method: "${method}", mode: "no-cors" }`;
        await page.evaluate(`fetch("${target}", ${options}).catch(() => {})`);
        await page.evaluate(`fetch("${target}", { method: "${method}" }).catch(() => {})`);
      }
      const statuses = stack.metrics.recent(before).map(({ status }) => status);
      assert(statuses.length >= 2, `the browser sends them to ${target}`);
      assertEquals(statuses.filter((status) => status !== 403), [], target);
    }
  });

  await t.step("nor Deno KV, whose token is no secret without a password", async () => {
    const { port } = new URL(denoKv.endpoints[0]!.url);
    await page.navigate(`http://other.example:${port}/`);
    const options = `{ method: "POST", headers: { authorization: "Bearer groundwork" } }`;
    assertEquals(await page.evaluate(`fetch("/", ${options}).then(({ status }) => status)`), 403);
  });

  await t.step("nor S3, whose objects it may embed, but neither read nor write", async () => {
    const { port, origin } = new URL(s3.endpoints[0]!.url);
    await page.navigate(`http://other.example:${port}/`);
    assertEquals(await page.evaluate(`fetch("/").then(({ status }) => status)`), 421);

    await page.navigate(`http://other.example:${site.addr.port}/`);
    const read = `fetch("${origin}/").then(() => "read", () => "refused")`;
    assertEquals(await page.evaluate(read), "refused");
    const before = stack.metrics.sequence;
    await page.evaluate(
      `fetch("${origin}/box", { method: "POST", mode: "no-cors" }).then(() => {}, () => {})`,
    );
    const posts = stack.metrics.recent(before).filter(({ method }) => method === "POST");
    assertEquals(posts.map(({ status }) => status), [403]);
  });

  await t.step("nor RabbitMQ's management API, whose guest is no secret either", async () => {
    const headers = { authorization: `Basic ${btoa("guest:guest")}` };
    await page.navigate(`http://other.example:${new URL(management).port}/`);
    const request = `fetch("/api/overview", ${JSON.stringify({ headers })})`;
    assertEquals(await page.evaluate(`${request}.then(({ status }) => status)`), 421);
    for (const [more, status] of [[{}, 200], [{ origin: "http://other.example" }, 403]] as const) {
      const response = await fetch(`${management}/api/overview`, {
        headers: { ...headers, ...more },
      });
      await response.body?.cancel();
      assertEquals(response.status, status);
    }
  });

  await t.step("nor Redis, whose port takes no command from a request", async () => {
    const port = Number(new URL(stack.services[1]!.endpoints[0]!.url).port);
    await page.navigate(`http://other.example:${site.addr.port}/`);
    const body = JSON.stringify("\r\nSET planted 1\r\nCONFIG SET dir /\r\n".repeat(3));
    for (const host of ["127.0.0.1", "other.example"]) {
      const options = `{ method: "POST", mode: "no-cors", body: ${body} }`;
      const outcome = await page.evaluate(
        `fetch("http://${host}:${port}/", ${options}).then(() => "sent", () => "refused")`,
      );
      assertEquals(outcome, "refused");
    }
    await using client = await RedisClient.connect({ port });
    assertEquals(await client.get("planted"), null);
    await assertRejects(() => client.configSet({ dir: dataDir }), Error, "protected config");
  });

  await t.step("while a page of the stack does", async () => {
    await page.navigate(console.href);
    const secret = await page.evaluate(`fetch("/files/secret.txt").then((r) => r.text())`);
    assertEquals(secret, "a secret");
  });
  await stack.stop();
  await Deno.remove(dataDir, { recursive: true });
});

ifAllowed.test(`forms work under the public URL without TLS, where browsers say less${reason}`, {
  ignore: executable === undefined,
}, async () => {
  const dataDir = await Deno.makeTempDir();
  const services = [redisService({ port: 0 }), webConsole({ port: 0 })];
  const publicUrl = "http://stack.example";
  await using stack = new Stack(services, { dataDir, publicUrl });
  await stack.start();
  const [shown, own] = stack.services[1]!.endpoints;
  assertEquals(shown!.url, `${publicUrl}/`);
  await using browser = await Chromium.launch(executable!, "MAP stack.example 127.0.0.1");
  const page = await browser.open(`${publicUrl}:${new URL(own!.url).port}/redis`, 800, 600);
  await page.evaluate(`(() => {
    const input = document.getElementById("command");
    input.value = "SET greeting hello";
    input.form.submit();
  })()`);
  await page.waitFor(`document.getElementById("reply")?.textContent === "OK"`);
  await stack.stop();
  await Deno.remove(dataDir, { recursive: true });
});
