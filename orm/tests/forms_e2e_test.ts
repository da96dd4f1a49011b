// @ts-nocheck: tests need no type annotations
/** Forms whose schemas and rules are those of the ORM's tables. */
import { assertEquals } from "@std/assert";
import { z } from "npm:zod@4.6.7";
import * as orm from "../mod.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App, FormState, toHttpError, validate } from "../../web/mod.ts";
import { databaseTest } from "../testdata/databases.ts";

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

/** Returns the JSON of what a handler gets or returns, or the messages of the refused form. */
async function submit(route, body, handler = (form) => form) {
  const onInvalid = (c, form) =>
    c.json(form.errors.map(({ name, message }) => `${name}: ${message}`));
  const app = new App().post(
    "/",
    validate({ ...route, onInvalid }, async (c, { form }) => c.json(await handler(form))),
  );
  return await (await app.request("/", { method: "POST", body: new URLSearchParams(body) })).json();
}

Deno.test("an insert form leaves a column's default, unless it is known to have the box", async () => {
  const patients = table("patients", {
    consent: boolean().notNull().default(true),
    isListed: boolean().default(sql`true`),
    roles: text().array().notNull().default(["reader"]),
    isNew: boolean().notNull(),
  });
  const form = orm.insertSchema(patients);
  assertEquals(await submit({ form }, ""), { isNew: false });
  assertEquals(await submit({ form, checkboxes: ["consent"] }, "_fields=isListed"), {
    consent: false,
    isListed: false,
    isNew: false,
  });
});

Deno.test("a form's buttons are dropped, and its omitted columns refused", async () => {
  const form = orm.insertSchema(products, { omit: ["shop"] });
  const body = "title=Tea&intent=publish&_csrf=x&go.x=1&captcha[a]=1";
  assertEquals(await submit({ form }, body), { title: "Tea" });
  assertEquals(await submit({ form }, `${body}&shop=red`), ["shop: cannot be set"]);
});

Deno.test("`omitEmpty` keeps a nullable column's value", async () => {
  const route = { form: orm.updateSchema(products), omitEmpty: true };
  assertEquals(await submit(route, "title=Tea&email=&extras=&sale="), { title: "Tea" });
});

Deno.test("a column's rule checks a form, and a route translates the messages", async () => {
  const rules = {
    title: z.string().trim().min(1, "Is empty"),
    email: z.email("Is wrong").refine((text) => Promise.resolve(text !== "a@b.de"), "Is banned"),
  };
  for (
    const form of [orm.insertSchema, orm.updateSchema].map((make) => make(products, { rules }))
  ) {
    assertEquals(await submit({ form }, "title=+Tea&email="), { title: "Tea", email: null });
    assertEquals(await submit({ form }, "title=+&price=much&sale=1.5&email=a@b.de"), [
      "title: Is empty",
      "sale: must be a whole number",
      "price: must be a number",
      "email: Is banned",
    ]);
    assertEquals((await submit({ form }, "title=&slug=a")).length, 1);

    const translate = (message) => ({ "must be a number": "Keine Zahl" })[message];
    assertEquals(await submit({ form, translate }, "title=x&price=much"), ["price: Keine Zahl"]);
  }
});

Deno.test("`insertSchema()` reads a JSON body's local time in `timeZone`", async () => {
  const route = { json: orm.insertSchema(products), timeZone: "Europe/Berlin" };
  const app = new App().post("/", validate(route, (c, { json }) => c.json(json.endsAt)));
  const body = '{"title":"Tea","endsAt":"2027-07-01T12:00"}';
  const response = await app.request("/", { method: "POST", body });
  assertEquals(await response.json(), "2027-07-01T10:00:00.000Z");
});

Deno.test("a local time in a field's JSON text is read in `timeZone`", async () => {
  const plans = table("plans", { meta: json().validatedBy(z.object({ at: z.coerce.date() })) });
  const route = { form: orm.insertSchema(plans), timeZone: "Europe/Berlin" };
  assertEquals(await submit(route, { meta: '{"at":"2027-07-01T12:00"}' }), {
    meta: { at: "2027-07-01T10:00:00.000Z" },
  });
});

Deno.test("`selectSchema()` sends a row or a list without the omitted columns", async () => {
  const users = table("users", { id: orm.bigint(), at: timestamp(), meta: json(), hash: text() });
  const User = orm.selectSchema(users, { omit: ["hash"] });
  const row = { id: 1n, at: new Date(0), meta: { a: 1 }, hash: "secret" };
  const sent = { id: "1", at: "1970-01-01T00:00:00.000Z", meta: { a: 1 } };

  for (
    const [schema, value, expected] of [[User, row, sent], [User.array(), [row], [sent]], [
      User,
      {},
      500,
    ]]
  ) {
    const route = validate({ responses: { 200: schema } }, (c) => c.json(value));
    const response = await new App({ logError() {} }).get("/", route).request("/");
    assertEquals(response.ok ? await response.json() : response.status, expected);
  }
});

const Settings = z.object({
  plan: z.string(),
  seats: z.number().optional(),
  isPaid: z.boolean(),
  theme: z.string().default("light"),
  address: z.object({ city: z.string(), zip: z.string() }).optional(),
});

databaseTest("a form changes only the keys of a JSON column that it has", async (db) => {
  const teams = table("teams", { typed: json().validatedBy(Settings), free: json() });
  await db.createTables(teams);
  await db.insert(teams).values({ typed: null }).run();
  const address = { city: "Ulm", zip: "89073" };
  const stored = { plan: "a", seats: 5, isPaid: true, theme: "dark", address };
  const many = Object.fromEntries(Array.from({ length: 400 }, (_, at) => [`k${at}`, "x"]));

  const cases = [
    ["typed[plan]=b", { ...stored, plan: "b" }],
    ["typed[plan]=b&_fields=typed[isPaid]&typed[x]=1", { ...stored, plan: "b", isPaid: false }],
    ["typed[seats]=", { plan: "a", isPaid: true, theme: "dark", address }],
    ["typed[address][city]=Aue", { ...stored, address: { ...address, city: "Aue" } }],
    ["free[plan]=&free[seats]=5&free[isPaid]=true&free[none]=", { ...stored, plan: "" }],
    ["free[plan]=a&_fields=free[isPaid]", { ...stored, isPaid: false }],
    [`free[it's "a" $1?][b]=1`, { ...stored, [`it's "a" $1?`]: { b: "1" } }],
    [Object.keys(many).map((key) => `free[${key}]=x`).join("&"), { ...stored, ...many }],
  ];
  const form = orm.updateSchema(teams);
  for (const [body, expected] of cases) {
    await db.update(teams).set({ typed: stored, free: stored }).all().run();
    const row = await submit(
      { form },
      body,
      (set) => db.update(teams).set(set).all().returning().first(),
    );
    assertEquals(row[body.split("[")[0]], expected, body);
  }
  assertEquals((await submit({ form }, "typed[seats]=many")).length, 1);
});

databaseTest(
  "a form edits the rows of a JSON list, and keeps what it lacks of them",
  async (db) => {
    const orders = table("orders", { lines: json() });
    await db.createTables(orders);
    const [mug, pot] = [{ sku: "mug", qty: 1, id: 8 }, { sku: "pot", qty: 2, id: 9 }];
    const row = (at, sku, qty) => `lines[${at}][sku]=${sku}&lines[${at}][qty]=${qty}`;

    const cases = [
      [[row(0, "mug", 3), row(1, "pot", 2), row(2, "", "")], [{ ...mug, qty: 3 }, pot]],
      [[row(0, "mug", 1), "lines[0][_destroy]=true", row(1, "pot", 5)], [{ ...pot, qty: 5 }]],
      [[row(0, "", ""), row(1, "pot", 2), row(2, "tin", 4)], [pot, { sku: "tin", qty: 4 }]],
      [["lines[0][qty]=2", "lines[1][qty]=5"], [{ ...mug, qty: 2 }, { ...pot, qty: 5 }]],
      [["lines[0][qty]=2", "lines[1][qty]=1"], [{ ...mug, qty: 2 }, { ...pot, qty: 1 }]],
      [[row(1, "pot", 3)], [{ ...pot, qty: 3 }]],
    ];
    await db.insert(orders).values({ lines: null }).run();
    const save = (set) => db.update(orders).set(set).all().returning().first();
    for (const [fields, lines] of cases) {
      await save({ lines: [mug, pot] });
      const body = fields.join("&");
      assertEquals(await submit({ form: orm.updateSchema(orders) }, body, save), { lines }, body);
    }
    assertEquals(
      await submit({ form: orm.insertSchema(orders) }, `${row(0, "mug", 1)}&${row(1, "", "")}`),
      { lines: [{ sku: "mug", qty: "1" }] },
    );
  },
);

databaseTest(
  "a JSON column's validator and rule check the whole value that is stored",
  async (db) => {
    const Range = z.object({ min: z.number(), max: z.number(), id: z.string() })
      .refine(({ min, max }) => min <= max, { message: "is above max", path: ["min"] });
    const ranges = table("ranges", { typed: json().validatedBy(Range), ruled: json() });
    await db.createTables(ranges);
    await db.insert(ranges).values({ typed: null }).run();

    const form = orm.updateSchema(ranges, { rules: { ruled: Range } });
    const save = (set) => db.update(ranges).set(set).all().returning().first();
    const stored = { min: 1, max: 5, id: "c" };
    for (const key of ["typed", "ruled"]) {
      await save({ [key]: stored });
      for (const body of [`${key}[min]=9`, `${key}[min]=3&${key}[max]=2`]) {
        assertEquals(await submit({ form }, body, save), [`${key}[min]: is above max`], body);
      }
      // The handler may store a copy of a whole value, so it must not get an invalid one.
      const whole = `${key}[min]=3&${key}[max]=2&${key}[id]=c`;
      assertEquals(await submit({ form }, whole), [`${key}[min]: is above max`]);
      assertEquals((await submit({ form }, `${key}[min]=3&${key}[max]=&${key}[id]=c`)).length, 1);
      assertEquals((await submit({ form }, `${key}[min]=4`, save))[key], { ...stored, min: 4 });
    }
  },
);

databaseTest(
  "a form's JSON keys are merged into each row, and a hook gets the whole value",
  async (db) => {
    const teams = table("teams", { id: integer().primaryKey(), meta: json() });
    await db.createTables(teams);
    await db.insert(teams).values([1, 2].map((id) => ({ id, meta: { id } }))).run();
    const form = orm.updateSchema(teams);

    await submit({ form }, "meta[color]=red", (set) => db.update(teams).set(set).all().run());
    const seen = [];
    db.hook("before", "update", teams, ({ values }) => void seen.push(values[0].meta));
    const first = eq(teams.id, 1);
    await submit({ form }, "meta[size]=L", (set) => db.update(teams).set(set).where(first).run());

    const rows = await db.select().from(teams).orderBy(teams.id).find();
    const expected = [{ id: 1, color: "red", size: "L" }, { id: 2, color: "red" }];
    assertEquals(rows.map(({ meta }) => meta), expected);
    assertEquals(seen, [expected[0]]);
  },
);

Deno.test("a form whose only field was left alone saves, and a forged hint stores nothing", () =>
  withShop("sqlite::memory:", async ({ edit, stored }) => {
    const before = await stored();
    const { dirname } = new FormState({ stock: "" }).input("stock");
    assertEquals([await edit({ stock: "", [dirname]: "ltr" }), await stored()], [[], before]);
    assertEquals(await edit({ stock: "x", [dirname]: "ltr" }), ["stock must be a whole number"]);
    assertEquals(await edit("stock="), ["stock is required"]);
  }));

Deno.test("a form's messages name what the person has to type", async () => {
  const bills = table("bills", { total: integer().scaled(100), at: timestamp() });
  assertEquals(await submit({ form: orm.insertSchema(bills) }, "total=19,99&at=soon"), [
    "total: must be a number",
    "at: must be a date and a time",
  ]);
});

Deno.test("a violated foreign key is a field's message under a tenant's policies", async () => {
  const tenant = () => text().notNull().default(orm.currentSetting("app.tenant"));
  const own = (t) => [orm.policy("own", { using: orm.matchesSetting(t.tenant, "app.tenant") })];
  const customers = table("customers", { tenant: tenant(), id: integer().notNull() }, (t) => ({
    primaryKey: [t.tenant, t.id],
    policies: own(t),
  }));
  const bills = table("bills", { tenant: tenant(), customerId: integer() }, (t) => ({
    foreignKeys: [{
      columns: [t.tenant, t.customerId],
      references: () => [customers.tenant, customers.id],
    }],
    policies: own(t),
  }));
  await using db = orm.open("engine::memory:");
  await db.createTables(customers, bills);
  await db.script("CREATE ROLE shop; GRANT ALL ON customers, bills TO shop");

  const save = (row) =>
    db.transaction(async (tx) => {
      await tx.run(sql`SET LOCAL ROLE shop`);
      await tx.run(sql`SELECT set_config('app.tenant', 'red', true)`);
      await tx.insert(bills).values(row).run();
    });
  const form = orm.insertSchema(bills, { omit: ["tenant"] });
  const translate = (message) => `${message}!`;
  assertEquals(await submit({ form, translate }, "customerId=9", save), [
    "customerId: does not exist!",
  ]);
});
