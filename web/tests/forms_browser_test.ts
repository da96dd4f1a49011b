// @ts-nocheck: tests need no type annotations
/** Our middleware, forms and cookies in Chromium, on plain HTTP. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { LOGINS, MIDDLEWARE } from "../middleware/_test_catalog.ts";
import { App, csrf, secureHeaders, serve, session, validate } from "../mod.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

const FIELDS = `<input name="name" value="Ada"><input name="age" type="number">
  <input name="photo" type="file">`;
const Profile = JsonSchema.strict({
  type: "object",
  properties: {
    name: { type: "string" },
    age: { type: "integer" },
    photo: { type: "string", format: "binary" },
  },
});

function withForm(app) {
  return app
    .get(
      "/form",
      (c) => c.html(`<link rel="icon" href="data:,"><form method="post">${FIELDS}</form>`),
    )
    .post(
      "/form",
      validate({ form: Profile, omitEmpty: true }, (c, { form }) => c.text(JSON.stringify(form))),
    );
}

function newSite() {
  // The bulkhead of the catalog would refuse a browser's parallel requests.
  const names = Object.keys(MIDDLEWARE).filter((name) => ![...LOGINS, "Bulkhead"].includes(name));
  const behind = (list) => withForm(new App().use(...list.map((name) => MIDDLEWARE[name](false))));

  const app = new App()
    .route("/all", behind(names))
    .route("/reversed", behind(names.toReversed()))
    .route(
      "/hidden",
      withForm(new App().use(secureHeaders({ "referrer-policy": "no-referrer" }), csrf())),
    );
  app.group("/mounted").use(secureHeaders()).mount("/", withForm(new App().use(csrf())));

  app.group("/cookies").get("/*", (c) => {
    for (const [name, value, options] of JSON.parse(c.query("set", "[]"))) {
      if (value === null) c.deleteCookie(name, options);
      else c.setCookie(name, value, options);
    }
    return c.text(c.req.header("cookie") ?? "none");
  });

  app.group("/account").use(session({ name: "__Host-session" })).get("/:action", (c) => {
    if (c.param("action") === "login") c.get("session").set("user", "ada");
    if (c.param("action") === "logout") c.get("session").destroy();
    return c.text(`${c.get("session").get("user")} ${c.req.headers.has("cookie")}`);
  });
  return app;
}

async function visit(page, url) {
  await page.navigate(url);
  return await page.evaluate("document.body.innerText");
}

async function submit(page, url, settings = {}) {
  await page.navigate(url);
  await page.evaluate(`window.isOld = true;
    Object.assign(document.forms[0], ${JSON.stringify(settings)}).submit()`);
  await page.waitFor("!window.isOld");
  return await page.evaluate("document.body.innerText");
}

async function checkForms(page, origin) {
  const multipart = { enctype: "multipart/form-data" };
  for (const prefix of ["all", "reversed", "mounted"]) {
    assertEquals(
      await submit(page, `${origin}/${prefix}/form`, multipart),
      '{"name":"Ada"}',
      prefix,
    );
  }
  assertEquals(await submit(page, `${origin}/all/form`), '{"name":"Ada"}');
  assertStringIncludes(await submit(page, `${origin}/hidden/form`), "Referrer-Policy");

  const foreign = `${origin.replace("desk", "other")}/all/form`;
  assertStringIncludes(
    await submit(page, foreign, { action: `${origin}/all/form` }),
    "another site",
  );
}

/** Returns the cookies that the browser sends after a response that sets some. */
async function cookiesAfter(page, origin, changes) {
  await page.navigate(`${origin}/cookies/a?set=${encodeURIComponent(JSON.stringify(changes))}`);
  return (await visit(page, `${origin}/cookies/a`)).split("; ").sort();
}

async function checkCookies(page, origin) {
  const places = [{}, { path: "/cookies" }, { domain: "desk.test" }];
  const set = places.map((options, index) => ["sid", String(index), options]);
  assertEquals(await cookiesAfter(page, origin, set), ["sid=0", "sid=1", "sid=2"]);
  const deleted = places.map((options) => ["sid", null, options]);
  assertEquals(await cookiesAfter(page, origin, deleted), ["none"]);
}

async function checkPrefixes(page, origin) {
  const names = ["__Host-a", "__Http-d", "__Secure-b", "__host-c"];
  const set = await cookiesAfter(page, origin, names.map((name) => [name, "1"]));
  assertEquals(set, names.map((name) => `${name}=1`));
  assertEquals(await cookiesAfter(page, origin, names.map((name) => [name, null])), ["none"]);

  const seen = [];
  for (const action of ["login", "me", "logout", "me"]) {
    seen.push(await visit(page, `${origin}/account/${action}`));
  }
  assertEquals(seen, ["ada false", "ada true", "undefined true", "undefined false"]);
}

ifAllowed.test(`forms and cookies work in Chromium on plain HTTP${reason}`, {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async () => {
  await using server = serve({ port: 0, limits: { headTimeoutMs: 120_000 } }, newSite());
  await using browser = await Chromium.launch(executable, "MAP *.test 127.0.0.1");
  const page = await browser.open(`${server.url}/cookies/a`, 800, 600);

  await checkForms(page, `http://www.desk.test:${server.port}`);
  await checkCookies(page, `http://www.desk.test:${server.port}`);
  // A browser takes a `Secure` cookie on plain HTTP only from a loopback address.
  await checkPrefixes(page, server.url);
});
