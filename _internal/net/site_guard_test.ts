import { assertEquals } from "@std/assert";
import { type Arrival, SiteGuard, type SiteGuardOptions } from "./site_guard.ts";

const at = (hostname: string): Arrival => ({ localAddr: { transport: "tcp", hostname, port: 80 } });
const LOCAL = at("127.0.0.1");
const NETWORK = at("192.0.2.7");
const TLS = { ...LOCAL, secure: true };

const BROWSER = { "user-agent": "Mozilla/5.0" };
const LINK = { "sec-fetch-site": "cross-site", "sec-fetch-dest": "document" };
const REBOUND = { origin: "http://page.example" };

/** The options of the columns of {@linkcode CASES}. */
const GUARDS: SiteGuardOptions[] = [
  {},
  { hasSecret: true, refusesLinks: true },
  { browsers: "refused" },
  { browsers: "expected" },
];
const CASES: [request: string, Record<string, string>, Arrival | undefined, statuses: number[]][] =
  [
    ["GET 127.0.0.1:8", BROWSER, LOCAL, [200, 200, 200, 200]],
    ["GET [::1]:8", BROWSER, LOCAL, [200, 200, 200, 200]],
    ["GET app.localhost", BROWSER, LOCAL, [200, 200, 200, 200]],
    ["GET host.docker.internal:8", {}, LOCAL, [200, 200, 200, 200]],
    ["GET host.docker.internal:8", BROWSER, LOCAL, [200, 200, 200, 421]],
    ["GET 0.0.0.0", {}, LOCAL, [200, 200, 200, 200]],
    ["GET 0.0.0.0", BROWSER, LOCAL, [200, 200, 200, 421]],
    ["GET page.example", {}, LOCAL, [421, 200, 421, 421]],
    ["GET page.example", {}, at("::ffff:127.0.0.1"), [421, 200, 421, 421]],
    ["GET localhost.page.example", {}, LOCAL, [421, 200, 421, 421]],
    ["GET 127.0.0.1.page.example", {}, LOCAL, [421, 200, 421, 421]],
    ["GET page.notinternal", {}, LOCAL, [421, 200, 421, 421]],
    ["GET page.example", {}, NETWORK, [200, 200, 200, 200]],
    ["GET page.example", {}, undefined, [200, 200, 200, 200]],
    ["GET page.example", {}, TLS, [200, 200, 200, 421]],
    ["GET page.example", { "sec-fetch-site": "same-origin" }, TLS, [421, 200, 421, 421]],
    ["POST page.example", REBOUND, LOCAL, [421, 200, 403, 421]],
    ["POST page.example", REBOUND, NETWORK, [421, 200, 403, 200]],
    ["POST localhost", REBOUND, LOCAL, [403, 403, 403, 403]],
    ["POST localhost", { origin: "null" }, LOCAL, [403, 403, 403, 403]],
    ["POST localhost:8", { origin: "http://localhost:9" }, LOCAL, [403, 403, 403, 403]],
    ["POST localhost:8", { origin: "http://localhost:8" }, LOCAL, [200, 200, 403, 200]],
    ["GET localhost", { "sec-fetch-site": "none" }, LOCAL, [200, 200, 200, 200]],
    ["GET localhost", LINK, LOCAL, [200, 403, 200, 200]],
    ["POST localhost", LINK, LOCAL, [403, 403, 403, 403]],
    ["GET localhost", { ...LINK, "sec-fetch-dest": "iframe" }, LOCAL, [403, 403, 403, 403]],
    ["GET localhost", { "sec-fetch-site": "same-site" }, LOCAL, [403, 403, 403, 200]],
    ["GET localhost", { "sec-fetch-site": "same-site", ...REBOUND }, LOCAL, [403, 403, 403, 403]],
  ];

Deno.test("`SiteGuard.check()` judges names and origins", () => {
  for (const [line, headers, arrival, expected] of CASES) {
    const [method, host] = line.split(" ") as [string, string];
    const request = new Request(`http://${host}/`, { method, headers });
    const statuses = GUARDS.map((options) =>
      new SiteGuard(options).check(request, arrival)?.status ?? 200
    );
    assertEquals(statuses, expected, JSON.stringify([line, headers, arrival]));
  }
});

Deno.test("`SiteGuard` serves the names and origins that it is given", () => {
  const origin = "https://app.example";
  const guard = new SiteGuard({ hostname: "127.0.0.1", names: ["db"], origins: [new URL(origin)] });
  const statuses = ["db:8", "app.example", "page.example"]
    .map((host) => guard.refuse(new Request(`http://${host}`))?.status);
  assertEquals(statuses, [undefined, undefined, 421]);
  const request = new Request("http://db", { method: "POST", headers: { origin } });
  assertEquals([guard.check(request, LOCAL), guard.allowedOrigin(request)], [undefined, origin]);
  assertEquals(guard.allowedOrigin(new Request("http://db", { headers: REBOUND })), undefined);
});
