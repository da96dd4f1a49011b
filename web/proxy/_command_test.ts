import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { HttpClient } from "../http_client/mod.ts";
import { command } from "../tests/_test_cli.ts";
import { readCommand } from "../../_internal/cli/run_commands.ts";
import { SERVE } from "./_command.ts";
import { startServer } from "./_test_rig.ts";

const proxyCommand = async (args: string[]) => await SERVE.run(readCommand(SERVE, args) as never);

Deno.test("`proxy` names what is wrong with its arguments", async () => {
  await assertRejects(() => proxyCommand([]), UsageError, "--upstream or --config");
  await assertRejects(
    () => proxyCommand(["--upstream=localhost:1", "--balance=x"]),
    UsageError,
    "sticky",
  );
  await assertRejects(
    () => proxyCommand(["--upstream=localhost:1,weight=x"]),
    UsageError,
    "weight",
  );
});

ifAllowed.test("`proxy --check` tells whether a configuration is valid, and starts nothing", async () => {
  const args = ["--check", "--upstream=unresolved.invalid:80"];
  assertEquals(await proxyCommand(args), 0);
  await assertRejects(
    () => proxyCommand([...args, "--tls-cert=missing.pem", "--tls-key=missing.pem"]),
    Error,
    "missing.pem",
  );
});

ifAllowed.test("`proxy --check` refuses a login that would guard nothing", async () => {
  using folder = temporaryFolder();
  const file = `${folder.path}/proxy.json`;
  const mistakes = [
    ["/users/:id/keys", "secret", "looks like a parameter"],
    ["/admin", "${ADMIN_PASSWORD}", "not expanded"],
    ["/admin", `$6$abcdefgh$${"a".repeat(86)}`, "must be bcrypt"],
  ];
  for (const [path, ada, message] of mistakes) {
    const routes = [{ path, basicAuth: { users: { ada } } }];
    await Deno.writeTextFile(file, JSON.stringify({ upstreams: ["unix:unused"], routes }));
    await assertRejects(() => proxyCommand(["--check", "--config", file]), UsageError, message);
  }
});

ifAllowed.test("`proxy` reloads on SIGHUP and drops no request (not on Windows) (e2e)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  await using cleanup = new AsyncDisposableStack();
  const held = Promise.withResolvers<Response>();
  const old = cleanup.use(
    startServer(({ url }) => url.endsWith("held") ? held.promise : new Response("old")),
  );
  const next = cleanup.use(startServer(() => new Response("new")));
  const file = cleanup.adopt(await Deno.makeTempFile(), (path) => Deno.remove(path));
  await Deno.writeTextFile(file, `\ufeff{"upstreams":["${old.url}"]}`);
  const child = cleanup.use(command(["proxy", "--port=0", "--config", file]).spawn());
  let output = "";
  const reading = [child.stdout, child.stderr].map(async (stream) => {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) output += text;
  });
  await until(() => output.includes("listening"));
  const client = cleanup.use(new HttpClient());
  const [url] = /http:\S+/.exec(output)!;
  const post = async (path = "/") =>
    await (await client.request(url + path, { method: "POST" })).text();
  const slow = post("/held");
  await until(() => old.stats().active === 1);

  const seen = new Set<string>();
  for (const [config, line] of [["{", "kept"], [`{"upstreams":["${next.url}"]}`, "reloaded"]]) {
    await Deno.writeTextFile(file, config!);
    child.kill("SIGHUP");
    for (let turn = 0; turn < 10_000 && !output.includes(`configuration ${line}`); turn++) {
      for (const text of await Promise.all([post(), post(), post()])) seen.add(text);
    }
    seen.add(await post());
  }
  held.resolve(new Response("held"));
  assertEquals([await slow, ...seen], ["held", "old", "new"]);
  child.kill();
  await Promise.all(reading);
  assertEquals((await child.status).code, 0);
  assertMatch(output, /\] 127\.0\.0\.1:\d+ - POST \/held - 200 - \d+ms/);
});

ifAllowed.test("`proxy` refuses no connection while it changes its certificate (e2e)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  await using cleanup = new AsyncDisposableStack();
  const upstream = cleanup.use(startServer(() => new Response("up")));
  const file = cleanup.adopt(await Deno.makeTempFile(), (path) => Deno.remove(path));
  const [old, next] = [new TestAuthority(), new TestAuthority()];
  const renew = (authority: TestAuthority) => {
    const { cert, key } = authority.issue("proxy", ["127.0.0.1"]);
    Deno.writeTextFileSync(file, cert + key);
  };
  renew(old);
  const tls = ["--tls-cert", file, "--tls-key", file];
  const child = cleanup.use(
    command(["proxy", "--port=0", "--quiet", "--upstream", upstream.url, ...tls]).spawn(),
  );
  let output = "";
  const reading = [child.stdout, child.stderr].map(async (stream) => {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) output += text;
  });
  await until(() => output.includes("listening"));
  const [url] = /https:\S+/.exec(output)!;
  async function ask(...trusted: TestAuthority[]): Promise<string> {
    await using client = new HttpClient({ tls: { caCerts: trusted.map(({ cert }) => cert) } });
    return await (await client.request(url)).text();
  }
  for (let round = 1; round <= 10; round++) {
    renew(next);
    const asking = Array.from({ length: 8 }, () => ask(old, next));
    child.kill("SIGHUP");
    assertEquals(await Promise.all(asking), Array(8).fill("up"));
    await until(() => output.split("configuration reloaded").length > round);
  }
  assertEquals(await ask(next), "up");
  child.kill();
  await Promise.all(reading);
  assertEquals((await child.status).code, 0);
});
