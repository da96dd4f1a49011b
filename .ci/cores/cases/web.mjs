import { JsonSchema } from "@groundwork/std/parser";
import { client } from "@groundwork/std/web/client";
import { App } from "@groundwork/std/web/app";
import * as web from "@groundwork/std/web/middleware";

const JWT = { algorithm: "HS256", key: "a secret of at least 16 bytes" };
const NAMED = JsonSchema.strict({
  type: "object",
  properties: { name: { type: "string" } },
  required: ["name"],
});

const hello = (c) => c.text("Hello");
const post = (body, headers = {}) => ({ method: "POST", body, headers });
const postJson = (value) => post(JSON.stringify(value), { "content-type": "application/json" });
const login = (authorization) => ({ headers: { authorization } });

/** Sends the host's own `Request` to an app whose one route has these handlers. */
function send(handlers, init) {
  const app = new App({ logError() {}, fallbackAddress: "192.0.2.1" }).all(
    "/items/:id",
    ...handlers,
  );
  return Promise.resolve(app.fetch(new Request("http://localhost/items/caf%C3%A9?q=a+b", init)));
}

const textOf = async (handlers, init) => await (await send(handlers, init)).text();
const headerOf = async (name, middleware, init) =>
  (await send([middleware, hello], init)).headers.get(name);
const statusesOf = (handlers, ...inits) =>
  Promise.all(inits.map(async (init) => (await send(handlers, init)).status));

const APP_CASES = [
  {
    name: "parameters",
    run: () => textOf([(c) => c.json([c.param("id"), c.query("q")])]),
    is: '["café","a b"]',
  },
  {
    name: "the type of a text",
    run: async () => (await send([hello])).headers.get("content-type").split(";")[0],
    is: "text/plain",
  },
  {
    name: "404, 405 and 500",
    run() {
      const app = new App({ logError() {} }).get("/", () => Promise.reject({ reason: 1 }));
      const requests = [app.request("/none"), app.request("/", post("")), app.request("/")];
      return Promise.all(requests.map(async (response) => (await response).status));
    },
    is: [404, 405, 500],
  },
  {
    name: "a form with a file",
    run() {
      const form = new FormData();
      form.set("photo", new File(["é"], "a.txt"));
      return textOf(
        [async (c) => c.text(await (await c.req.formData()).get("photo").text())],
        post(form),
      );
    },
    is: "é",
  },
  {
    name: "the host copies our request",
    run: () => textOf([async (c) => c.text(await new Request(c.req).text())], post("tea")),
    is: "tea",
  },
  {
    name: "the host reads our response",
    run: async () => await Response.prototype.text.call(await send([hello])),
    is: "Hello",
  },
  {
    name: "validation",
    run: () =>
      statusesOf([web.validate({ json: NAMED }, hello)], postJson({ name: "Ada" }), postJson({})),
    is: [200, 400],
  },
  {
    name: "the typed client",
    run: async (peer) =>
      await (await client(peer).post("/echo/:id", { params: { id: "é" }, json: [1] })).json(),
    is: ["é", "[1]"],
  },
];

const MIDDLEWARE_CASES = [
  {
    name: "basicAuth()",
    run: () =>
      statusesOf(
        [web.basicAuth({ users: { ada: "tea" } }), hello],
        login(`Basic ${btoa("ada:tea")}`),
        login(`Basic ${btoa("ada:teb")}`),
      ),
    is: [200, 401],
  },
  {
    name: "bearerAuth()",
    run: () =>
      statusesOf([web.bearerAuth({ token: "a" }), hello], login("Bearer a"), login("Bearer b")),
    is: [200, 401],
  },
  {
    name: "bodyLimit()",
    run: () =>
      statusesOf(
        [web.bodyLimit({ maxBytes: 4 }), async (c) => c.text(await c.req.text())],
        post("1234"),
        post("12345"),
      ),
    is: [200, 413],
  },
  {
    name: "cors()",
    needs: "all headers",
    run: () =>
      headerOf("access-control-allow-origin", web.cors({ origin: "https://a.example" }), {
        headers: { origin: "https://a.example" },
      }),
    is: "https://a.example",
  },
  {
    name: "csrf()",
    needs: "all headers",
    run: () =>
      statusesOf(
        [web.csrf(), hello],
        post("", { origin: "http://localhost" }),
        post("", { origin: "https://a.example" }),
      ),
    is: [200, 403],
  },
  {
    name: "etag()",
    async run() {
      const headers = { "if-none-match": await headerOf("etag", web.etag()) };
      return await statusesOf([web.etag(), hello], {}, { headers });
    },
    is: [200, 304],
  },
  {
    name: "ipRules()",
    run: () => statusesOf([web.ipRules({ allow: ["10.0.0.0/8"] }), hello], {}),
    is: [403],
  },
  {
    name: "jwtAuth()",
    async run() {
      const claims = { sub: "ada", exp: Date.now() / 1_000 + 600 };
      const right = await web.signJwt(claims, JWT);
      const wrong = await web.signJwt(claims, { ...JWT, key: `not ${JWT.key}` });
      return await statusesOf(
        [web.jwtAuth(JWT), hello],
        login(`Bearer ${right}`),
        login(`Bearer ${wrong}`),
      );
    },
    is: [200, 401],
  },
  {
    name: "language()",
    run: () =>
      textOf([web.language({ supported: ["en", "de"] }), (c) => c.text(c.get("language"))], {
        headers: { "accept-language": "fr, de-CH;q=0.8" },
      }),
    is: "de",
  },
  {
    name: "logger()",
    async run() {
      const entries = [];
      await textOf([web.logger({ log: (entry) => entries.push(entry) }), hello]);
      return entries.map(({ method, status }) => [method, status]);
    },
    is: [["GET", 200]],
  },
  {
    name: "methodOverride()",
    async run() {
      const handler = web.methodOverride(new App().delete("/", hello).fetch);
      return (await handler(
        new Request("http://localhost", post(new URLSearchParams({ _method: "DELETE" }))),
      )).status;
    },
    is: 200,
  },
  {
    name: "redirectToHttps()",
    run: () => headerOf("location", web.redirectToHttps()),
    is: "https://localhost/items/caf%C3%A9?q=a+b",
  },
  {
    name: "requestId()",
    run: async () => (await headerOf("x-request-id", web.requestId())).length,
    is: 36,
  },
  {
    name: "secureHeaders()",
    run: () => headerOf("x-content-type-options", web.secureHeaders()),
    is: "nosniff",
  },
  {
    name: "session()",
    needs: "all headers",
    async run() {
      const visit = (c) => {
        c.get("session").set("visits", (c.get("session").get("visits") ?? 0) + 1);
        return c.json(c.get("session").get("visits"));
      };
      const handlers = [web.session(), visit];
      const [cookie] = (await send(handlers)).headers.get("set-cookie").split(";");
      return await textOf(handlers, { headers: { cookie } });
    },
    is: "2",
  },
  {
    name: "timeout()",
    run: () => statusesOf([web.timeout({ timeoutMs: 1 }), () => new Promise(() => {})], {}),
    is: [503],
  },
  {
    name: "timing()",
    run: async () => (await headerOf("server-timing", web.timing())).split("=")[0],
    is: "total;dur",
  },
];

export const WEB_CASES = [...APP_CASES, ...MIDDLEWARE_CASES];
