/** The command serves two sites with certificates from pebble, under load, through all that can change. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { delay, retry } from "@std/async";
import { Agent, request } from "node:https";
import type { TLSSocket } from "node:tls";
import { freePort } from "../../_internal/testing/free_port.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { command } from "../tests/_test_cli.ts";
import { hasPebble, PATIENTLY, Pebble } from "../../_internal/testing/pebble.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

const RELOADS = IS_SOAK ? 100 : 10;
/** The short one may run out on a busy machine, so only soak tests verify it. */
const VALIDITY_SECONDS = IS_SOAK ? 60 : 6;
const PAUSE_MS = IS_SOAK ? 0 : 100;
const PYTHON = "/usr/bin/python3";
const SITES = { "shop.test": "Django at shop.test", "docs.test": "Static files" };

const DJANGO = `
import sys
from django.conf import settings
settings.configure(ALLOWED_HOSTS=["shop.test"], ROOT_URLCONF=__name__, SECRET_KEY="test",
    SECURE_PROXY_SSL_HEADER=("HTTP_X_FORWARDED_PROTO", "https"))
from django.core.management import execute_from_command_line
from django.http import HttpResponse
from django.urls import path
urlpatterns = [path("", lambda request: HttpResponse("Django at " + request.get_host()))]
execute_from_command_line(sys.argv)
`;

async function hasDjango(): Promise<boolean> {
  try {
    return (await new Deno.Command(PYTHON, { args: ["-c", "import django"] }).output()).success;
  } catch {
    return false;
  }
}

/** One request, without any retry. Without `roots`, any certificate is accepted. */
function ask(port: number, host: string, agent: Agent | false, roots: string[] | undefined) {
  return new Promise<{ text: string; socket: TLSSocket }>((resolve, reject) => {
    const tls = { servername: host, rejectUnauthorized: roots !== undefined, ca: roots };
    request({ host: "127.0.0.1", port, agent, headers: { host }, ...tls }, (response) => {
      const socket = response.socket as TLSSocket;
      let text = "";
      response.on("data", (chunk) => text += chunk).on("error", reject)
        .on("end", () => resolve({ text, socket }));
    }).on("error", reject).end();
  });
}

const ignore = Deno.build.os === "windows" || !await hasPebble() || !await hasDjango();

ifAllowed.test({
  name: "`proxy` keeps two sites up through an authority's outage, a renewal and reloads" +
    (ignore ? " (ignored: needs pebble, Django and SIGHUP)" : ""),
  ignore,
  async fn() {
    await using cleanup = new AsyncDisposableStack();
    const { path: folder } = cleanup.use(temporaryFolder());
    const pebble = cleanup.use(new Pebble(folder));
    const djangoPort = freePort();
    Deno.writeTextFileSync(`${folder}/shop.py`, DJANGO);
    cleanup.use(
      new Deno.Command(PYTHON, {
        args: [`${folder}/shop.py`, "runserver", "--noreload", `127.0.0.1:${djangoPort}`],
        stdout: "null",
        stderr: "null",
      }).spawn(),
    );
    let roots = Promise.resolve([await pebble.start(VALIDITY_SECONDS)]);
    (await retry(() => Deno.connect({ hostname: "127.0.0.1", port: djangoPort }), PATIENTLY))
      .close();

    Deno.mkdirSync(`${folder}/docs`);
    Deno.writeTextFileSync(`${folder}/docs/index.html`, SITES["docs.test"]);
    Deno.writeTextFileSync(`${folder}/ca.pem`, pebble.ca);
    const { directoryUrl, httpPort } = pebble;
    const configure = (version: number) =>
      Deno.writeTextFileSync(
        `${folder}/proxy.json`,
        JSON.stringify({
          listen: { port: 0, httpPort },
          acme: { directoryUrl, folder: "acme", caFile: "ca.pem", agreesToTerms: true },
          responseHeaders: { "x-version": `${version}` },
          sites: [
            {
              host: "shop.test",
              upstreams: [`127.0.0.1:${djangoPort}`],
              healthCheck: { path: "/", host: "shop.test", intervalMs: 500, timeoutMs: 60_000 },
            },
            { host: "docs.test", files: "docs" },
          ],
        }),
      );
    configure(0);
    const child = cleanup.use(
      command(["proxy", "--quiet", "--config", `${folder}/proxy.json`]).spawn(),
    );
    let output = "";
    const reading = [child.stdout, child.stderr].map(async (stream) => {
      for await (const text of stream.pipeThrough(new TextDecoderStream())) output += text;
    });
    const logged = (pattern: string, count = 1) =>
      retry(() => {
        if (output.split(new RegExp(pattern)).length <= count) {
          throw new Error(`${pattern}\n${output}`);
        }
      }, PATIENTLY);
    for (const host in SITES) await logged(`new certificate is in use.*${host}`);
    const port = Number(/listening on https:\S+:(\d+)/.exec(output)![1]);

    const failures: string[] = [];
    const kept = new Set<TLSSocket>();
    let requests = 0;
    let isLoading = true;
    cleanup.defer(() => void (isLoading = false));
    const load = Object.entries(SITES).flatMap(([host, expected]) =>
      [true, true, false, false].map(async (keepAlive) => {
        const agent = keepAlive && new Agent({ keepAlive, maxSockets: 1 });
        // An agent opens another connection for other roots.
        const firstRoots = await roots;
        for (; isLoading; requests++, await delay(PAUSE_MS)) {
          const trusted = keepAlive ? firstRoots : await roots;
          await ask(port, host, agent, IS_SOAK ? trusted : undefined).then(
            ({ text, socket }) => {
              if (text !== expected) failures.push(`${host}: ${text}`);
              if (keepAlive) kept.add(socket);
            },
            (error) => failures.push(`${host}: ${error}`),
          );
        }
        if (agent) agent.destroy();
      })
    );
    let reloads = 0;
    async function reload(count: number): Promise<void> {
      for (const last = reloads + count; reloads < last;) {
        configure(++reloads);
        child.kill("SIGHUP");
        await logged("configuration reloaded", reloads);
      }
    }

    await pebble.stop();
    await reload(RELOADS / 2);
    for (const host in SITES) await logged(`certificate was not obtained.*${host}`);
    // It comes back with another root, and has forgotten the account.
    roots = Promise.all([roots, pebble.start()]).then(([[old], root]) => [old!, root]);
    const [, root] = await roots;
    await reload(RELOADS / 2);
    for (const [host, expected] of Object.entries(SITES)) {
      assertEquals((await retry(() => ask(port, host, false, [root!]), PATIENTLY)).text, expected);
    }
    isLoading = false;
    await Promise.all(load);
    assertEquals([failures, kept.size], [[], 4], `${failures} in ${requests} requests\n${output}`);
    assertEquals(output.includes("upstream is"), false, output);
    if (IS_SOAK) console.log(`${requests} requests, ${reloads} reloads`);

    const plain = await fetch(`http://127.0.0.1:${httpPort}/.well-known/acme-challenge/over`);
    assertStringIncludes(await plain.text(), "Not Found");
    child.kill();
    await Promise.all(reading);
    assertEquals((await child.status).code, 0);
  },
});
