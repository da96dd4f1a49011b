// @ts-nocheck: tests need no type annotations
/** Forms whose schemas and rules are those of the ORM's tables. */
import { assertEquals } from "@std/assert";
import * as orm from "../mod.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App, FormState, toHttpError, validate } from "../../web/mod.ts";

const { blob, boolean, eq, integer, json, lte, numeric, sql, table, text, timestamp } = orm;

const products = table("products", {
  id: integer().primaryKey(),
  title: text().notNull(),
  productCode: text("code").unique(),
  shop: text(),
  slug: text(),
  stock: integer().notNull().default(0).check(sql`stock >= 0`),
  sale: integer(),
  price: numeric(),
  isListed: boolean().notNull().default(true),
  endsAt: timestamp(),
  extras: json(),
  photo: blob(),
  email: text(),
  folded: text().generatedAs(sql`lower(email)`, { stored: true }).unique(),
  parentId: integer().references(() => products.id),
}, (t) => ({ uniques: [[t.shop, t.slug]], checks: { small_sale: lte(t.sale, 100) } }));

async function withShop(url, work) {
  await using db = orm.open(url);
  await db.createTables(products);
  await db.insert(products).values([
    { id: 1, title: "Tea", shop: "red", sale: 5, extras: [1], photo: Uint8Array.of(1) },
    { id: 2, title: "Mug", shop: "red", slug: "mug", productCode: "M", email: "a@b" },
  ]).run();

  const route = {
    form: orm.updateSchema(products, { omit: ["id", "shop"] }),
    timeZone: "Europe/Berlin",
    onInvalid: (c, form) => c.json(form.errors.map(({ name, message }) => `${name} ${message}`)),
  };
  const first = eq(products.id, 1);
  const app = new App()
    .post(
      "/",
      validate(route, async (c, { form }) => {
        await db.update(products).set(form).where(first).run();
        return c.json([]);
      }),
    )
    .post("/copy", () => db.insert(products).values({ id: 3, title: "x", productCode: "M" }).run())
    .get("/", () => db.select().from(products).where(eq(products.id, 9)).firstOrThrow())
    .get("/broken", () => db.run(sql`SELECT nothing FROM products`));

  const edit = async (fields) => {
    const body = fields instanceof FormData ? fields : new URLSearchParams(fields);
    return await (await app.request("/", { method: "POST", body })).json();
  };
  await work({ app, edit, stored: () => db.select().from(products).where(first).first() });
}

for (const url of ["sqlite::memory:", "engine::memory:"]) {
  Deno.test(`an edit form clears, unchecks and converts its columns on ${url}`, () =>
    withShop(url, async ({ edit, stored }) => {
      assertEquals(await edit("title=x&sale=&extras=&photo=&price=.5&endsAt=2027-07-01T12:00"), []);
      const row = await stored();
      assertEquals(
        [row.sale, row.extras, row.photo, row.price, row.endsAt, row.isListed],
        [null, null, Uint8Array.of(1), "0.5", new Date("2027-07-01T10:00Z"), true],
      );

      const body = new FormData();
      body.set("_fields", "isListed");
      body.set("_method", "PUT");
      body.set("price", "1.25e1");
      body.set("photo", new File([Uint8Array.of(2, 3)], "a.png"));
      assertEquals(await edit(body), []);
      const { isListed, photo, price } = await stored();
      assertEquals([isListed, photo, price], [false, Uint8Array.of(2, 3), "12.5"]);

      assertEquals(await edit("title=x&stock="), ["stock is required"]);
    }));

  Deno.test(`a violated rule becomes a field's message, or a status, on ${url}`, () =>
    withShop(url, async ({ app, edit }) => {
      assertEquals(await edit("title=x&productCode=M"), ["productCode is already taken"]);
      assertEquals(await edit("title=x&slug=mug"), ["slug is already taken"]);
      assertEquals(await edit("title=x&email=A@B"), ["email is already taken"]);
      if (url.startsWith("engine:")) {
        assertEquals(await edit("parentId=9"), ["parentId does not exist"]);
      }
      assertEquals(await edit("title=x&sale=101"), ["sale is not allowed"]);
      assertEquals(await edit("title=x&stock=-1"), ["stock is not allowed"]);

      const errors = [];
      app.onError((error, c) => {
        errors.push(error);
        return c.body(null, toHttpError(error).status ?? 500);
      });
      const statuses = [];
      for (const [method, path] of [["POST", "/copy"], ["GET", "/"], ["GET", "/broken"]]) {
        statuses.push((await app.request(path, { method })).status);
      }
      assertEquals([statuses, errors[0].properties], [[409, 404, 500], ["productCode"]]);
    }));
}

Deno.test("an edit form keeps and changes the value of a JSON column", () =>
  withShop("sqlite::memory:", async ({ edit, stored }) => {
    for (const extras of [{ color: "red" }, ["a", "b"], [1], [], {}, "1", "", 0, false, null]) {
      assertEquals(await edit({ extras: new FormState({ extras }).json("extras") }), []);
      assertEquals((await stored()).extras, extras);
    }
    assertEquals(await edit("title=x&extras={color"), ["extras is not valid JSON"]);

    const fields = [["extras[]=a", ["a"]], ["extras[color]=red", { color: "red" }]];
    for (const [body, extras] of fields) {
      assertEquals([await edit(body), (await stored()).extras], [[], extras]);
    }
  }));

Deno.test("a JSON column with a validator takes JSON, or the fields of its parts", async () => {
  const sizes = JsonSchema.strict({ type: "array", items: { type: "integer" } });
  const shirts = table("shirts", { sizes: json().validatedBy(sizes), meta: json().notNull() });
  const app = new App()
    .post("/", validate({ form: orm.updateSchema(shirts) }, (c, { form }) => c.json(form.sizes)));

  const cases = [["sizes=[1,2]", [1, 2]], ["sizes=1", [1]], ["sizes=1&sizes=2", [1, 2]]];
  for (const [body, expected] of [...cases, ["sizes=", null], ["sizes=[1", 400], ["meta=", 400]]) {
    const response = await app.request("/", { method: "POST", body: new URLSearchParams(body) });
    assertEquals(response.ok ? await response.json() : response.status, expected, body);
  }
});

Deno.test("an insert form stores an unchecked box as false, whatever the column's default", async () => {
  const patients = orm.table("patients", {
    consent: boolean().notNull().default(true),
    isListed: boolean().default(sql`true`),
    isActive: boolean().notNull().default(true),
  });
  const form = orm.insertSchema(patients, { omit: ["isActive"] });
  const app = new App().post("/", validate({ form }, (c, { form }) => c.json(form)));

  const response = await app.request("/", { method: "POST", body: new URLSearchParams() });
  assertEquals(await response.json(), { consent: false, isListed: false });
});
