import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { serve } from "../../../web/server/mod.ts";
import { Rig } from "../mesh/_test_rig.ts";
import { DEFAULT_SETTINGS, type ReleaseSettings } from "../spec.ts";
import type { Run } from "./driver.ts";
import { checkHealth, originOf } from "./health.ts";

ifAllowed.test("`checkHealth()` asks as clients do, so that a framework's guards hide no failure", async () => {
  const seen: string[] = [];
  // Django with ALLOWED_HOSTS, SECURE_SSL_REDIRECT and SECURE_PROXY_SSL_HEADER.
  await using django = serve({ port: 0, log() {} }, ({ url, headers }) => {
    const { host, pathname } = new URL(url), scheme = headers.get("x-forwarded-proto");
    seen.push(`${scheme}://${host}`);
    if (!host.endsWith("shop.example")) return new Response(null, { status: 400 });
    if (scheme !== "https") return Response.redirect(`https://${host}${pathname}`, 301);
    if (pathname === "/moved") return Response.redirect(`https://${host}/login`, 302);
    return new Response(null, { status: pathname === "/up" ? 200 : 500 });
  });
  const run = { listeners: [{ local: `127.0.0.1:${django.port}` }] } as Run;
  const check = async (path: string, settings: Partial<ReleaseSettings>, hasTls = false) => {
    const origin = originOf({ ...DEFAULT_SETTINGS, ...settings }, hasTls);
    const problem = await checkHealth(
      run,
      { path, timeoutMs: 60_000 },
      origin,
      new AbortController().signal,
    );
    return [problem, ...seen.splice(0)];
  };
  const domains = ["*.shop.example", "shop.example"];
  assertEquals(await check("/up", { domains }, true), [undefined, "https://shop.example"]);
  assertEquals(await check("/broken", { domains }), [
    "GET /broken returned 500",
    "http://shop.example",
    "https://shop.example",
  ]);
  assertEquals(await check("/moved", { domains }, true), [undefined, "https://shop.example"]);
  assertEquals(
    (await check("/up", { domains: ["*.shop.example"] }, true))[1],
    "http://www.shop.example",
  );
  assertEquals(
    (await check("/up", { domains, health: { host: "a.shop.example" } }))[1],
    "http://a.shop.example",
  );
  assertEquals(await check("/up", {}), ["GET /up returned 400", `http://127.0.0.1:${django.port}`]);
});

ifAllowed.test("`checkHealth()` takes another of the image's ports for one that was guessed, but not for a path", async () => {
  await using server = serve({ port: 0, log() {} }, () => new Response());
  await using rig = new Rig();
  const local = `127.0.0.1:${await rig.deadPort()}`;
  const run = { listeners: [{ local }] } as Run;
  const check = (others: number[], health = {}) =>
    checkHealth(
      run,
      { ...health, timeoutMs: 60_000 },
      originOf(DEFAULT_SETTINGS, false),
      new AbortController().signal,
      others,
    );
  const refusal = `nothing accepts connections at ${local}`;
  assertEquals(await check([]), refusal);
  assertEquals(await check([await rig.deadPort()]), refusal);
  assertEquals(await check([await rig.deadPort(), server.port]), undefined);
  assertEquals(await check([server.port], { path: "/" }), refusal);
});

ifAllowed.test("`checkHealth()` asks no port of a replica that has a command, or no port", async () => {
  await using rig = new Rig();
  const listeners = [{ local: `127.0.0.1:${await rig.deadPort()}` }];
  const check = (health: object, run: object) =>
    checkHealth(
      { check: () => Promise.resolve(0), ...run } as unknown as Run,
      { ...health, timeoutMs: 60_000 },
      originOf(DEFAULT_SETTINGS, false),
      new AbortController().signal,
    );
  assertEquals(
    [await check({ command: ["a"] }, { listeners }), await check({}, { listeners: [] })],
    [undefined, undefined],
  );
});
