// @ts-nocheck: tests need no type annotations
/** HTTP/3 with other implementations. Bodies are 5 MB, and 100 MB with `GROUNDWORK_SOAK=1`. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { delay } from "@std/async";
import { join } from "@std/path";
import { createHash, randomBytes, X509Certificate } from "node:crypto";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { succeeds } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { command } from "../tests/_test_cli.ts";
import { createShop } from "../examples/shop.ts";
import { serve } from "../server/http1.ts";
import { gtlsclient, startCaddy } from "./_test_peers.ts";
import { ca, encode, start, tls } from "./_test_rig.ts";
import { Http3Client } from "./mod.ts";

const large = randomBytes(IS_SOAK ? 100_000_000 : 5_000_000);
const digest = (bytes) => createHash("sha256").update(bytes).digest("base64");
const chromium = findChromium();

function testWith(program, isThere, name, fn) {
  ifAllowed.test({ name: isThere ? name : `${name} (needs ${program})`, ignore: !isThere, fn });
}

async function transfers(request) {
  if (request.url.endsWith("/large")) return new Response(large);
  if (request.url.endsWith("/broken")) {
    return new Response(ReadableStream.from((async function* () {
      yield encode("half");
      await delay(50);
      throw new Error("disk");
    })()));
  }
  const hash = createHash("sha256");
  for await (const chunk of request.body ?? []) hash.update(chunk);
  return new Response(hash.digest("base64"));
}

async function assertTransfers(client) {
  assertEquals(digest(await (await client.fetch("/large")).bytes()), digest(large));
  assertEquals(
    await (await client.fetch("/up", { method: "PUT", body: large })).text(),
    digest(large),
  );
}

ifAllowed.test("`Http3Client` fetches and uploads a large body", async () => {
  await using rig = await start(transfers);
  await assertTransfers(rig.client);
});

testWith("Caddy", succeeds("caddy", "version"), "`Http3Client` talks to Caddy", async () => {
  using folder = temporaryFolder();
  await using upstream = serve({ port: 0, log() {} }, transfers);
  await using caddy = await startCaddy(
    folder.path,
    tls,
    `reverse_proxy 127.0.0.1:${upstream.port}`,
  );
  await using client = await Http3Client.connect(`https://localhost:${caddy.port}`, {
    tls: { caCerts: [ca] },
  });
  const texts = Array.from({ length: 300 }, async () => await (await client.fetch("/")).text());
  assertEquals(new Set(await Promise.all(texts)), new Set([digest("")]));
  await assertTransfers(client);
});

testWith(
  "gtlsclient",
  succeeds("gtlsclient", "--help"),
  "gtlsclient fetches and uploads, and sees a failure",
  async () => {
    using folder = temporaryFolder();
    await using rig = await start(transfers);
    const { port } = rig.server;
    const [download, source] = [`--download=${folder.path}`, join(folder.path, "source")];
    await gtlsclient(port, "/large", "-q", download);
    assertEquals(digest(await Deno.readFile(join(folder.path, "large"))), digest(large));
    await Deno.writeFile(source, large);
    await gtlsclient(port, "/up", "-q", download, "-mPUT", `--data=${source}`);
    assertEquals(await Deno.readTextFile(join(folder.path, "up")), digest(large));
    const lossy = await gtlsclient(
      port,
      "/",
      "-n300",
      "--tx-loss=0.03",
      "--rx-loss=0.03",
      "--no-quic-dump",
    );
    assertEquals(lossy.match(/\[:status: 200\]/g).length, 300);
    const broken = await gtlsclient(port, "/broken");
    assertMatch(broken, /rx \d+ 1RTT CONNECTION_CLOSE\(0x1d\) error_code=\S*\(0x102\)/);
    assertEquals(broken.match(/rx .* STREAM.* id=0x0 fin=1/), null);
  },
);

testWith(
  "Chromium",
  chromium !== undefined,
  "Chromium loads the example shop over HTTP/3",
  async () => {
    using folder = temporaryFolder();
    const shop = createShop({ users: { ada: "pw" }, pictures: folder.path });
    const transports = new Set();
    await using rig = await start((request, info) => {
      transports.add(info.remoteAddr.transport);
      return request.url.includes("/test/") ? transfers(request) : shop.fetch(request, info);
    }, { limits: { failureGraceMs: 500, bodyBytes: 1_000_000 } });
    const key = new X509Certificate(tls.cert).publicKey.export({ type: "spki", format: "der" });
    await using browser = await Chromium.launch(chromium, "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", [
      `--origin-to-force-quic-on=127.0.0.1:${rig.server.port}`,
      `--ignore-certificate-errors-spki-list=${digest(key)}`,
    ]);
    const page = await browser.open(rig.server.url, 1_000, 700);
    const [{ name }] = await (await rig.client.fetch("/api/products")).json().then((found) =>
      found.items ?? found
    );
    await page.waitFor(`document.body.innerText.includes(${JSON.stringify(name)})`);
    const protocols =
      "performance.getEntries().map((entry) => entry.nextHopProtocol).filter(Boolean)";
    assertEquals([new Set(await page.evaluate(protocols)), transports], [
      new Set(["h3"]),
      new Set(["udp"]),
    ]);
    const put = (size) =>
      page.evaluate(
        `fetch("/test/up", { method: "PUT", body: "x".repeat(${size}) }).then((r) => r.text())`,
      );
    assertEquals([await put(500_000), await put(8_000_000)], [
      digest("x".repeat(500_000)),
      "Request body too large\n",
    ]);
    assertEquals(
      await page.evaluate('fetch("/test/broken").then((r) => r.text()).catch((e) => e.name)'),
      "TypeError",
    );
    assertEquals(await put(1), digest("x"));
  },
);

for (const name of ["files", "proxy"]) {
  ifAllowed.test(`\`web ${name} serve --http3\` serves HTTP/3, and exits after a signal`, async () => {
    using folder = temporaryFolder();
    await using upstream = serve({ port: 0 }, () => new Response("hello"));
    const pem = join(folder.path, ".tls.pem");
    await Deno.writeTextFile(pem, tls.cert + tls.key);
    await Deno.writeTextFile(join(folder.path, "index.html"), "hello");
    const source = name === "files" ? ["--data", folder.path] : ["--upstream", upstream.url];
    const flags = [name, "serve", ...source, "--port", "0", "--http3", "--quiet"];
    assertEquals((await command(flags).output()).code, 2);
    await using child = command([...flags, "--tls-cert", pem, "--tls-key", pem]).spawn();
    const reader = child.stdout.getReader();
    const [, port] = /:(\d+)/.exec(new TextDecoder().decode((await reader.read()).value));
    reader.releaseLock();
    await using client = await Http3Client.connect(`https://127.0.0.1:${port}`, {
      tls: { caCerts: [ca] },
    });
    assertEquals(await (await client.fetch("/")).text(), "hello");
    child.kill("SIGTERM");
    assertEquals((await child.output()).code, 0);
  });
}

ifAllowed.test("without --unstable-net, `http3()` names the flag", async () => {
  const source = `import { http3 } from "${import.meta.resolve("./mod.ts")}"; http3();`;
  const args = ["eval", "--no-config", ...STD_FLAGS, source];
  const { stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assertStringIncludes(new TextDecoder().decode(stderr), "run Deno with --unstable-net");
});
