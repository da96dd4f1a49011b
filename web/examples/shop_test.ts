import { assertEquals } from "@std/assert";
import { serve } from "../server/http1.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { createShop } from "./shop.ts";

const USERS = { ada: "lovelace", admin: "secret" };

/** A shop, and clients that keep their cookies. */
async function open() {
  const pictures = await Deno.makeTempDir();
  const partners = ["https://partner.example"];
  const app = createShop({ users: USERS, pictures, partners });
  const visit = () => {
    let cookie = "";
    return async (method: string, path: string, content?: unknown, headers: HeadersInit = {}) => {
      const body = content instanceof FormData ? content : JSON.stringify(content);
      const init: RequestInit = { method, headers: { cookie, ...headers } };
      if (content !== undefined) init.body = body;
      const response = await app.request(`/api${path}`, init);
      cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? cookie;
      return response;
    };
  };
  return {
    app,
    visit,
    [Symbol.asyncDispose]: () => Deno.remove(pictures, { recursive: true }),
  };
}

ifAllowed.test("The shop sells what there is, to who has logged in", async () => {
  await using shop = await open();
  const ask = shop.visit();
  const { items, pages } = await (await ask("GET", "/products?page=2")).json();
  assertEquals([items.length, items[0].name, pages], [2, "Strainer", 2]);
  assertEquals((await ask("GET", "/products?page=x")).status, 400);
  assertEquals((await (await ask("GET", "/products?search=TEA")).json()).items.length, 1);

  assertEquals(await (await ask("PUT", "/cart/2", { quantity: 2 })).json(), { 2: 2 });
  assertEquals((await ask("PUT", "/cart/2", { quantity: -1 })).status, 400);
  assertEquals((await ask("PUT", "/cart/99", { quantity: 1 })).status, 404);
  assertEquals((await ask("POST", "/orders")).status, 401);
  assertEquals((await ask("POST", "/login", { name: "ada", password: "x" })).status, 401);
  await ask("POST", "/login", { name: "ada", password: "lovelace" });
  const order = await ask("POST", "/orders");
  assertEquals([order.status, (await order.json()).cents], [201, 2_500]);
  assertEquals((await ask("POST", "/orders")).status, 409);
  assertEquals((await (await ask("GET", "/products/2")).json()).stock, 1);
  assertEquals((await (await ask("GET", "/orders")).json()).length, 1);
  assertEquals((await ask("POST", "/admin/products", {})).status, 401);
});

ifAllowed.test("The shop takes pictures, and tells who listens", async () => {
  await using shop = await open();
  const ask = shop.visit();
  const events = await ask("GET", "/events");
  const reader = events.body!.pipeThrough(new TextDecoderStream()).getReader();
  assertEquals((await reader.read()).value!.split("\n")[0], "event: ready");
  const next = reader.read();
  await ask("POST", "/login", { name: "admin", password: "secret" });
  const wrong = await ask("POST", "/admin/products", { name: "Jug", cents: 1.5, stock: 1 });
  assertEquals((await wrong.json()).errors[0].message, "cents must be a whole number");
  const added = await ask("POST", "/admin/products", { name: "Jug", cents: 900, stock: 1 });
  assertEquals((await added.json()).id, 8);
  const [event, , data] = (await next).value!.split("\n");
  assertEquals([event, JSON.parse(data!.slice("data: ".length)).name], ["event: product", "Jug"]);
  await reader.cancel();

  assertEquals((await ask("GET", "/products/8/picture")).status, 404);
  const upload = (type: string) => {
    const form = new FormData();
    form.set("picture", new File(["pixels"], "jug.png", { type }));
    return ask("PUT", "/admin/products/8/picture", form);
  };
  assertEquals((await upload("text/html")).status, 415);
  assertEquals((await (await upload("image/png")).json()).hasPicture, true);
  const picture = await ask("GET", "/products/8/picture");
  assertEquals([picture.headers.get("content-type"), await picture.text()], [
    "image/png",
    "pixels",
  ]);
});

ifAllowed.test("The shop is careful with other sites, and with what is not there", async () => {
  await using shop = await open();
  const ask = shop.visit();
  const partner = { origin: "https://partner.example" };
  const allowed = async (origin: string, path: string) =>
    (await ask("GET", path, undefined, { origin })).headers.get("access-control-allow-origin");
  assertEquals(await allowed(partner.origin, "/products"), partner.origin);
  assertEquals(await allowed(partner.origin, "/typo"), partner.origin);
  assertEquals(await allowed("https://evil.example", "/products"), null);
  const forged = { "sec-fetch-site": "cross-site", origin: "https://evil.example" };
  assertEquals((await ask("POST", "/logout", undefined, forged)).status, 403);
  assertEquals((await ask("GET", "/typo", undefined, { "sec-fetch-dest": "empty" })).status, 404);
  const page = await shop.app.request("/page/2");
  assertEquals([page.status, page.headers.get("content-type")], [200, "text/html; charset=UTF-8"]);
  await page.body?.cancel();
});

const browser = findChromium();
Deno.test({
  name: `The shop's page works in a browser (e2e)${
    browser === undefined ? " (no Chromium found)" : ""
  }`,
  ignore: browser === undefined,
  async fn() {
    await using shop = await open();
    await using server = serve({ port: 0 }, shop.app);
    // An address that only the page knows.
    await using chromium = await Chromium.launch(browser!);
    const page = await chromium.open(`${server.url}/page/2`, 1_024, 768);
    await page.waitForValue("document.documentElement.dataset.ready", "true");
    assertEquals(await page.evaluate("document.querySelectorAll('#products li').length"), 2);
    await page.evaluate("document.getElementById('back').click()");
    await page.waitForValue("document.querySelectorAll('#products li').length", 5);
    await page.evaluate("document.querySelector('[data-id=\"1\"] button').click()");
    await page.waitForValue("document.getElementById('cart').textContent", "1 × Teapot");
    await page.evaluate(`{
      const form = document.getElementById("login");
      form.elements.name.value = "ada";
      form.elements.password.value = "lovelace";
      form.requestSubmit();
    }`);
    await page.waitForValue("document.getElementById('status').textContent", "Hello ada");
    await page.evaluate("document.getElementById('order').click()");
    await page.waitForValue("document.getElementById('status').textContent", "Order 1: 20.00");
    // The stock comes by an event.
    const stock =
      "document.querySelector('[data-id=\"1\"]').querySelectorAll('span')[1].textContent";
    await page.waitForValue(stock, "2 left");
  },
});
