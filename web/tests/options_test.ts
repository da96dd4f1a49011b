import { assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { Crawler } from "../crawler/mod.ts";
import { AcmeClient, http2, Http2Client, serveTls } from "../http2/mod.ts";
import * as web from "../mod.ts";

const secret = { algorithm: "HS256", key: "a secret of sixteen bytes" } as const;
const ok = () => new Response();
const PLACE = "http://127.0.0.1:1";

/** Calls that take options, with those that they need, and one that does not take a string. */
const TAKERS: Record<string, [take: (options: never) => unknown, name: string, needed?: object]> = {
  App: [(options) => new web.App(options), "log"],
  Router: [(options) => new web.Router(options), "matcher"],
  HttpError: [(options) => new web.HttpError(400, "", options), "expose"],
  EventChannel: [(options) => new web.EventChannel(options), "history"],
  TemplateSet: [(options) => new web.TemplateSet(options), "strict"],
  compress: [web.compress, "thresholdBytes"],
  cors: [web.cors, "credentials"],
  csrf: [web.csrf, "trustedOrigins"],
  etag: [web.etag, "weak"],
  redirectToHttps: [web.redirectToHttps, "port"],
  requestId: [web.requestId, "acceptIncoming"],
  session: [web.session, "ttlMs"],
  sessionCookie: [(cookie) => web.session({ cookie }), "secure"],
  staticFiles: [web.staticFiles, "dotfiles", { root: "." }],
  serveFile: [(options) => web.serveFile(new Request(PLACE), "none", options), "precompressed"],
  client: [(options) => web.client(PLACE, options), "fetch"],
  HttpClient: [(options) => new web.HttpClient(options), "http2"],
  clientTls: [(tls) => new web.HttpClient({ tls }), "caCerts"],
  Http2Client: [(options) => Http2Client.connect(PLACE, options), "limits"],
  http2: [http2, "onStream"],
  AcmeClient: [(options) => new AcmeClient(options), "caCerts", {
    folder: ".",
    agreesToTerms: true,
  }],
  Crawler: [(options) => new Crawler(PLACE, options), "sitemaps"],
  verifyJwt: [(options) => web.verifyJwt("", options), "clockSkewSeconds", secret],
  route: [(route) => web.ReverseProxy.start({ routes: [route] }), "preserveHost"],
  upstream: [(one) => web.ReverseProxy.start({ upstreams: [one] }), "backup", { url: PLACE }],
  breaker: [
    (circuitBreaker) => web.ReverseProxy.start({ upstreams: [PLACE], circuitBreaker }),
    "failFast",
  ],
  cache: [(cache) => web.ReverseProxy.start({ upstreams: [PLACE], cache }), "storeCookies"],
};

Deno.test("Options with an unknown name or a value of the wrong type are refused", async () => {
  for (const [owner, [take, name, needed]] of Object.entries(TAKERS)) {
    for (const wrong of ["noSuchOption", name]) {
      const call = async () => await take({ ...needed, [wrong]: "false" } as never);
      await assertRejects(call, TypeError, `"${wrong}"`, `${owner} took ${wrong}`);
    }
  }
});

Deno.test("Options in the spelling of other libraries are refused", async () => {
  assertThrows(() => new web.App({ loger: ok } as never), TypeError, '"loger"');
  assertThrows(
    () => web.formatCookie("a", "b", { maxAge: 60 } as never),
    TypeError,
    '"maxAgeSeconds"',
  );
  assertThrows(() => new AcmeClient({ directory: PLACE } as never), TypeError, '"directoryUrl"');
  await assertRejects(
    () => web.signJwt({}, { ...secret, expiresIn: "1h" } as never),
    TypeError,
    "expiresIn",
  );
  const token = await web.signJwt({ exp: 1_000_000_000 }, secret);
  await assertRejects(
    () => web.verifyJwt(token, { ...secret, clockSkewSeconds: "30" as never }),
    TypeError,
  );
  const upstreams = [{ url: PLACE, backup: "true" as never }];
  await assertRejects(() => web.ReverseProxy.start({ upstreams }), TypeError, "backup");
  const certificates = [{ ...makeCertificates(), ca: undefined, key: makeCertificates().key }];
  await assertRejects(() => serveTls({ port: 0, certificates }, ok), TypeError, "not the key of");
});

Deno.test("`sameSite` may be spelt as in the header", () => {
  assertStringIncludes(
    web.formatCookie("a", "b", { sameSite: "Strict" as never }),
    "SameSite=Strict",
  );
});

Deno.test("A value of another type is refused, not converted", () => {
  const calls = [
    () => web.serve({ port: "0" as never }, ok),
    () => web.cors({ origin: "*", credentials: 1 as never }),
    () => web.ipRules({ deny: new Set(["192.0.2.1"]) as never }),
  ];
  for (const call of calls) assertThrows(call, TypeError, "must be");
});
