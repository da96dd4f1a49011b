/** The API of `../requests.ts` on our modules. */
import * as orm from "@groundwork/std/orm";
import { JsonSchema } from "@groundwork/std/parser/json";
import { App, serve, TemplateSet, validate } from "@groundwork/std/web";
import process from "node:process";
import { HOST, PORT, READING } from "./contract.mjs";

const { eq, integer, json, many, one, placeholder, real, table, text, timestamp } = orm;

const customers = table("customers", { id: integer().primaryKey(), name: text().notNull() });
const products = table("products", {
  id: integer().primaryKey(),
  name: text().notNull(),
  stock: integer().notNull(),
});
const orders = table("orders", {
  id: integer().primaryKey(),
  customerId: integer("customer_id").notNull(),
  note: text().notNull(),
});
const items = table("items", {
  id: integer().primaryKey(),
  orderId: integer("order_id").notNull(),
  productId: integer("product_id").notNull(),
  quantity: integer().notNull(),
});
const readings = table("readings", {
  id: integer().primaryKey(),
  value: real().notNull(),
  takenAt: timestamp("taken_at").notNull(),
  details: json().notNull(),
});
const schema = new orm.Schema({ customers, products, orders, items }, {
  orders: {
    customer: one("customers", { from: "customerId", to: "id", required: true }),
    items: many("items", { from: "id", to: "orderId" }),
  },
  items: { product: one("products", { from: "productId", to: "id", required: true }) },
});

const db = orm.open(process.env.DATABASE_URL);

function firstOrders() {
  const withProduct = { with: { product: true }, orderBy: [items.id] };
  return { with: { customer: true, items: withProduct }, orderBy: [orders.id], limit: 20 };
}

const productById = db.select().from(products).where(eq(products.id, placeholder("id"))).prepare();
const preparedOrders = schema.prepare(db, "orders", firstOrders());

const templates = new TemplateSet();
templates.add(
  "stock",
  "<table>{{range .}}<tr><td>{{.id}}</td><td>{{.name}}</td><td>{{.stock}}</td></tr>{{end}}</table>",
);

const addReading = validate({ json: JsonSchema.strict(READING) }, async (c, { json }) => {
  const reading = { ...json, takenAt: new Date(json.takenAt) };
  const insert = db.insert(readings).values(reading).returning({ id: readings.id });
  return c.json(await insert.first(), 201);
});

const app = new App();
app.get("/products/:id", async (c) => {
  return c.json(await productById.first({ id: Number(c.param("id")) }));
});
app.get("/orders", async (c) => c.json(await schema.find(db, "orders", firstOrders())));
app.get("/orders/prepared", async (c) => c.json(await preparedOrders.find()));
app.post("/readings", addReading);
app.get("/stock", async (c) => {
  const rows = await db.select().from(products).orderBy(products.id).limit(12).find();
  return c.html(templates.render("stock", rows));
});
serve({ hostname: HOST, port: PORT }, app);
