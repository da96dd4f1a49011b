import { assertEquals } from "@std/assert";
import {
  App,
  Context,
  cookies,
  HttpError,
  ipRules,
  language,
  methodOverride,
  session,
  statusText,
  timeout,
} from "../mod.ts";

const KEYS = ["a key of sixteen or more characters"];
const FORM = {
  method: "POST",
  body: new URLSearchParams("a=1"),
  headers: { cookie: "theme=dark" },
};

const textOf = async (response: Response | Promise<Response>) => await (await response).text();

Deno.test("middleware that needs deadlines and cookies works together", async () => {
  const app = new App().use(
    timeout(60_000),
    language({ supported: ["en", "de"], cookie: "lang" }),
    session<{ user: string }>(),
  ).get("/", (c) => {
    c.get("session").set("user", "ada");
    return c.text(c.get("language"));
  });
  const response = await app.request("/", { headers: { cookie: "lang=de" } });
  assertEquals([await response.text(), response.headers.getSetCookie().length], ["de", 1]);
});

Deno.test("`cookies()` reads what an `App` has signed", async () => {
  const { headers } = await new App({ cookieKeys: KEYS }).get("/", (c) => {
    c.setCookie("user", "ada", { signed: true });
    return c.body(null);
  }).request("/");
  const cookie = headers.get("set-cookie")!.split(";")[0]!;

  const app = new App().use(cookies({ keys: KEYS })).get(
    "/",
    (c) => c.text(c.cookie("user", { signed: true }) ?? "forged"),
  );
  const send = (cookie: string) => textOf(app.request("/", { headers: { cookie } }));
  assertEquals([await send(cookie), await send(cookie.replace("ada", "bob"))], ["ada", "forged"]);
});

Deno.test("`App` reads a body again, also behind `mount()`, and refuses a malformed one", async () => {
  const inner = new App()
    .post("/form", async (c) => c.json([await c.req.text(), ...await c.req.formData()]))
    .post("/json", async (c) => c.json(await c.req.json()));
  const app = new App().use((c, next) => c.req.text().then(next)).mount("/in", inner);

  assertEquals(await textOf(app.request("/in//form", FORM)), '["a=1",["a","1"]]');
  assertEquals((await app.request("/in/json", FORM)).status, 400);
  assertEquals((await app.request("/in/form", { method: "POST", body: "text" })).status, 415);
});

Deno.test("a host's bindings and `waitUntil()` reach every handler", async () => {
  const errors: unknown[] = [];
  const waited: Promise<unknown>[] = [];
  const host = [{ NAME: "shop" }, { waitUntil: (work: Promise<unknown>) => waited.push(work) }];
  const inner = new App({ logError: (error) => errors.push(error) }).get("/", (c) => {
    c.waitUntil(Promise.reject("late"));
    return c.text(c.env.NAME);
  });
  const foreign = (_: Request, env: object) => new Response(Object.values(env).join());

  for (
    const handler of [
      inner.fetch,
      new App().mount("/", inner).fetch,
      new App().mount("/", foreign).fetch,
      methodOverride(inner.fetch),
    ]
  ) {
    assertEquals(
      await textOf(Reflect.apply(handler, undefined, [new Request("http://localhost/"), ...host])),
      "shop",
    );
  }
  assertEquals((await Promise.all(waited)).length, 3);
  assertEquals(errors, ["late", "late", "late"]);
});

Deno.test("`ipRules()` admits nobody whose address the host does not tell", async () => {
  const app = new App({ logError() {} }).use(ipRules({ deny: ["192.0.2.1"] }));
  const claimed = { headers: { "cf-connecting-ip": "192.0.2.2" } };
  assertEquals((await app.request("/", claimed, {})).status, 500);
  assertEquals(
    (await app.request("/", claimed, { requestIP: () => ({ address: "192.0.2.1" }) })).status,
    403,
  );
});

Deno.test("a `Context` that is made by hand has the methods of an `App`'s", () => {
  const info = { remoteAddr: { transport: "unix", path: "" } } as const;
  assertEquals(
    new Context(new App(), new Request("http://localhost/", FORM), info, {}, undefined).cookie(
      "theme",
    ),
    "dark",
  );
});

Deno.test("`HttpError` has the phrases of `statusText()`", () => {
  for (let status = 400; status < 600; status++) {
    assertEquals(new HttpError(status).message, statusText(status));
  }
});

Deno.test("middleware sets a header on `Response.redirect()`", async () => {
  const app = new App().use(async (_, next) => {
    (await next()).headers.set("x-seen", "yes");
  }).get("/", () => Response.redirect("http://localhost/new"));
  const { status, headers } = await app.request("/");
  assertEquals([status, headers.get("x-seen")], [302, "yes"]);
});
