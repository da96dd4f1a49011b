// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { App } from "../app.ts";
import { HttpError } from "../http_error.ts";
import { session } from "./session.ts";

const cookieOf = (response) => response.headers.getSetCookie()[0]?.split(";")[0];

for (const options of [{}, { keys: ["a secret of at least thirty-two bytes"] }]) {
  const place = options.keys ? "a cookie" : "a store";

  Deno.test(`A handler that fails saves none of the values that it has set, in ${place}`, async () => {
    async function valuesAfter(change, error = new Error("Failed")) {
      const app = new App({ logError() {} }).use(session(options));
      app.get("/start", (c) => {
        c.get("session").set("cart", [1]);
        return c.text("");
      });
      app.get("/fail", async (c) => {
        await change(c.get("session"));
        throw error;
      });
      app.get("/", (c) => c.json(c.get("session").toJSON().values));

      let cookie = cookieOf(await app.request("/start"));
      cookie = cookieOf(await app.request("/fail", { headers: { cookie } })) ?? cookie;
      return await (await app.request("/", { headers: { cookie } })).json();
    }
    const logIn = (session) => {
      session.rotate();
      session.set("user", "ada");
    };

    assertEquals(await valuesAfter(logIn), { cart: [1] });
    assertEquals(await valuesAfter((session) => session.get("cart").push(2)), { cart: [1] });
    assertEquals(await valuesAfter((session) => session.delete("cart")), {});
    assertEquals(await valuesAfter((session) => session.destroy()), {});
    assertEquals(await valuesAfter(logIn, new HttpError(401)), { cart: [1], user: "ada" });
    const saved = await valuesAfter(async (session) => {
      session.set("tries", 1);
      await session.save();
      session.set("user", "ada");
    });
    assertEquals(saved, { cart: [1], tries: 1 });
  });
}

Deno.test("A response that depends on the session is kept from shared caches", async () => {
  const user = (c) => c.get("session").get("user") ?? "";
  const app = new App().use(session())
    .get("/plain", (c) => c.text(""))
    .get("/me", (c) => c.text(user(c)))
    .get("/flash", (c) => c.text(c.get("session").flash("notice") ?? ""))
    .get("/moved", (c) => Response.redirect(`http://localhost/${user(c)}`))
    .get("/aged", (c) => c.text(user(c), 200, { "cache-control": "max-age=9", vary: "Accept" }))
    .get("/public", (c) => c.text(user(c), 200, { "cache-control": "public" }));
  const expected = {
    "/plain": [null, null],
    "/me": ["private", "Cookie"],
    "/flash": ["private", "Cookie"],
    "/moved": ["private", "Cookie"],
    "/aged": ["private, max-age=9", "Accept, Cookie"],
    "/public": ["public", "Cookie"],
  };
  for (const [path, fields] of Object.entries(expected)) {
    const { headers } = await app.request(path);
    assertEquals([headers.get("cache-control"), headers.get("vary")], fields, path);
  }
});
