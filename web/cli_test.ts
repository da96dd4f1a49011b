import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { HttpClient } from "./http_client/http_client.ts";
import { command } from "./tests/_test_cli.ts";
import { createServeHandler, parseServeArguments, UsageError } from "./cli.ts";
import { App, serve } from "./mod.ts";

const LINE = /^\[\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\] [\d.]+:\d+ - [A-Z]+ \S+ - \d{3} - \d+ms$/;

async function run(args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const { code, stdout, stderr } = await command(args).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

async function withFolder(use: (root: string) => Promise<void>): Promise<void> {
  const root = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(join(root, "index.html"), "<!DOCTYPE html>\n<html>");
    await use(root);
  } finally {
    await Deno.remove(root, { recursive: true });
  }
}

const INFO = { remoteAddr: { transport: "tcp", hostname: "192.168.1.5", port: 52341 } } as const;
const PLAIN = { echo: true, listing: false, dotfiles: false, precompressed: false, quiet: false };

Deno.test("`parseServeArguments()` reads options and refuses others", () => {
  assertEquals(parseServeArguments([]), {
    port: 8080,
    portIsAsked: false,
    root: ".",
    host: undefined,
    tls: undefined,
    echo: false,
    listing: false,
    dotfiles: false,
    precompressed: false,
    quiet: false,
  });
  const parsed = parseServeArguments(
    "--port 81 --data ./public --host ::1 --tls-cert c --tls-key k --echo --listing".split(" "),
  );
  assert(parsed !== "help");
  assertEquals([parsed.port, parsed.portIsAsked, parsed.root, parsed.host], [
    81,
    true,
    "./public",
    "::1",
  ]);
  assertEquals([parsed.tls, parsed.echo, parsed.listing], [{ cert: "c", key: "k" }, true, true]);
  assertEquals(parseServeArguments(["--help"]), "help");
  for (
    const args of [["--port", "x"], ["--port", "70000"], ["--tls-cert", "c"], ["--nope"], ["x"], [
      "--data=",
    ]]
  ) assertThrows(() => parseServeArguments(args), UsageError);
});

ifAllowed.test("`createServeHandler()` answers and logs as a file server does", async () => {
  await withFolder(async (root) => {
    const lines: string[] = [];
    const handler = createServeHandler({ ...PLAIN, root }, (line) => lines.push(line));
    const ask = async (path: string, init?: RequestInit) => {
      const response = await handler(new Request(`http://localhost${path}`, init), INFO);
      return [response.status, await response.text(), response.headers.get("content-type")];
    };
    assertEquals(await ask("/index.html"), [
      200,
      "<!DOCTYPE html>\n<html>",
      "text/html; charset=UTF-8",
    ]);
    assertEquals((await ask("/"))[0], 200);
    const echo = (body: string) => ask("/echo", { method: "POST", body });
    assertEquals(await echo('{"message": "hello"}'), [
      200,
      '{"received": {"message": "hello"}}\n',
      "application/json",
    ]);
    assertEquals((await echo("12345678901234567890"))[1], '{"received": 12345678901234567890}\n');
    assertEquals((await echo('not "json'))[1], '{"received": "not \\"json"}\n');
    assertEquals((await ask("/not-found")).slice(0, 2), [404, "HTTP/1.1 404 Not Found\n"]);
    assertEquals((await ask("/index.html", { method: "DELETE" }))[0], 405);
    assertEquals((await ask("/index.html", { method: "HEAD" })).slice(0, 2), [200, ""]);
    assertEquals(lines.length, 8);
    for (const line of lines) assertMatch(line, LINE);
    assertStringIncludes(lines[0]!, "] 192.168.1.5:52341 - GET /index.html - 200 - ");
    assertStringIncludes(lines[5]!, "] 192.168.1.5:52341 - GET /not-found - 404 - ");
  });
});

ifAllowed.test("`createServeHandler()` has no echo unless it is asked for", async () => {
  await withFolder(async (root) => {
    const handler = createServeHandler({ ...PLAIN, root, echo: false, quiet: true }, () => {
      throw new Error("nothing is to be logged");
    });
    const post = new Request("http://localhost/echo", { method: "POST", body: "1" });
    assertEquals((await handler(post, INFO)).status, 405);
  });
});

ifAllowed.test("the command line says what is wrong (e2e)", async () => {
  const [help, none, unknown, missing] = await Promise.all([
    run(["files", "serve", "--help"]),
    run([]),
    run(["files", "serve", "--nope"]),
    run(["files", "serve", "--data", "/does/not/exist"]),
  ]);
  assertEquals(help.code, 0);
  assertStringIncludes(help.stdout, "Permissions: --allow-net --allow-read");
  assertEquals(none.code, 2);
  assertMatch(none.stderr, /^A command is missing: files, .* web --help\n$/);
  assertEquals(unknown.code, 2);
  assertMatch(unknown.stderr, /^Unknown option "--nope". See .* serve --help\n$/);
  assertEquals(missing.code, 1);
  assertMatch(missing.stderr, /^Cannot serve "\/does\/not\/exist": /);
});

ifAllowed.test("`files serve` fails in one line when its port is taken (e2e)", async () => {
  await withFolder(async (root) => {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const { port } = listener.addr as Deno.NetAddr;
    const { code, stderr } = await run(["files", "serve", "--port", String(port), "--data", root]);
    assertEquals(code, 1);
    assertEquals(
      stderr,
      `Cannot serve "${root}": port ${port} is taken; choose another with --port\n`,
    );
  });
});

ifAllowed.test("`files serve` listens, logs, and stops on a signal (e2e)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  await withFolder(async (root) => {
    const args = ["files", "serve", "--port", "0", "--data", root, "--echo"];
    const process = command(args).spawn();
    const reader = process.stdout.pipeThrough(new TextDecoderStream()).getReader();
    let output = "";
    const until = async (text: string) => {
      while (!output.includes(text)) {
        const { done, value } = await reader.read();
        assert(!done, output);
        output += value;
      }
    };
    await until("\n");
    const port = /^Listening on http:\/\/127\.0\.0\.1:(\d+), /.exec(output)![1]!;
    const response = await fetch(`http://127.0.0.1:${port}/echo`, { method: "POST", body: "[1]" });
    assertEquals(await response.text(), '{"received": [1]}\n');
    await until("ms\n");
    assertMatch(output.split("\n")[1]!, LINE);
    {
      await using client = new HttpClient({ http2: true });
      const init = { method: "POST", body: "2" };
      const echoed = await client.request(`http://127.0.0.1:${port}/echo`, init);
      assertEquals(await echoed.text(), '{"received": 2}\n');
    }
    process.kill("SIGTERM");
    while (!(await reader.read()).done);
    const { code } = await process.status;
    assertEquals([code, await new Response(process.stderr).text()], [0, ""]);
  });
});

for (const name of ["files", "proxy"]) {
  ifAllowed.test(`\`${name} serve\` requires its password, and logs JSON (e2e)`, {
    ignore: Deno.build.os === "windows",
  }, async () => {
    await using upstream = serve({ port: 0, hostname: "127.0.0.1" }, () => new Response("<html>"));
    await withFolder(async (root) => {
      await Deno.writeTextFile(join(root, ".password"), "s3cret\n");
      const child = command([
        ...[name, "serve", "--port", "0", "--log-format", "json"],
        ...["--password-file", join(root, ".password")],
        ...name === "files" ? ["--data", root] : ["--upstream", upstream.url],
      ]).spawn();
      const seen: unknown[] = [];
      let output = "";
      for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
        output += text;
        const url = /http:\/\/127\.0\.0\.1:\d+\b/.exec(output)?.[0];
        if (url === undefined || seen.length > 0) continue;
        for (
          const authorization of ["", "Bearer s3", "Bearer s3cret", `Basic ${btoa("a:s3cret")}`]
        ) {
          const response = await fetch(url, { headers: { authorization } });
          seen.push((await response.text()).includes("<html>"));
        }
        child.kill("SIGTERM");
      }
      assertEquals([await new Response(child.stderr).text(), (await child.status).code], ["", 0]);
      assertEquals(seen, [false, false, true, true]);
      const entries = output.trim().split("\n").slice(1).map((line) => JSON.parse(line));
      assertEquals(entries.flatMap(({ status }) => status ?? []), [401, 401, 200, 200]);
    });
  });
}

ifAllowed.test("`limit` prints its transcript (e2e)", async () => {
  const { stdout } = await run("limit --algorithm token-bucket --rate 10 --burst 5".split(" "));
  assertEquals(
    stdout,
    `
Sending requests...
Request 1: ✓ Allowed (tokens: 4)
Request 2: ✓ Allowed (tokens: 3)
Request 3: ✓ Allowed (tokens: 2)
Request 4: ✓ Allowed (tokens: 1)
Request 5: ✓ Allowed (tokens: 0)
Request 6: ✗ Denied (waiting 100ms)
[100ms passes]
Request 7: ✓ Allowed (tokens: 0)
`,
  );
});

ifAllowed.test("`crawl` prints its transcript, and saves what it has on Ctrl-C (e2e)", async () => {
  const hanging = Promise.withResolvers<void>();
  const site = new App()
    .get("/", (c) => c.html("<title>Home</title><a href=/></a><a href=/gone></a>"))
    .get("/shop", (c) => c.html("<a class=price href=/hang>4.50</a>"))
    .get("/hang", (c) => (hanging.resolve(), c.body(new ReadableStream())));
  await using server = serve({ port: 0, shutdownTimeoutMs: 1 }, site);
  const { url } = server;
  await withFolder(async (root) => {
    const output = join(root, "results.json");
    const crawl = (args: string) => ["crawl", "--output", output, ...args.split(" ")];
    const { stdout } = await run(crawl(`--url ${url} --depth 3 --workers 10 --delay 100ms`));
    assertEquals(
      stdout.replace(/\d+\.\ds/, "12.3s"),
      `Starting crawl of ${url}
  Max depth: 3
  Workers: 10
  Delay between requests: 100ms

[Worker 1] Fetching: ${url}/
[Worker 1] Found 2 links on /
[Worker 2] Fetching: ${url}/gone
[Worker 2] Error: ${url}/gone (404 not found)

Crawl complete!
  Pages fetched: 1
  Time elapsed: 12.3s
  Errors: 1 (404 not found)

Results saved to: ${output}
`,
    );
    const [{ fetched_at, ...page }] = JSON.parse(await Deno.readTextFile(output)).pages;
    assertEquals(page, { url: `${url}/`, title: "Home", links: [`${url}/`, `${url}/gone`] });
    assertMatch(fetched_at, /^[\d-]{10}T[\d:]{8}Z$/);

    const child = command(crawl(`--url ${url}/shop --live --select price=.price`)).spawn();
    await hanging.promise;
    child.kill("SIGINT");
    const live = new TextDecoder().decode((await child.output()).stdout);
    assertMatch(live, /^┌─{57}┐\n│ Active: 0\/10 workers \| Queue: 1 \| Done: 1 \| Err: 0 +│\n/);
    assertMatch(live, /\n│ █{23}░{24} 50% +│\n└─{57}┘\n\nCrawl interrupted\.\n/);
    const { pages, status } = JSON.parse(await Deno.readTextFile(output));
    assertEquals([pages[0].data, status], [{ price: ["4.50"] }, "interrupted"]);
  });
});
