/**
 * A small shop: an API with sessions, validation, uploads, pages and live events, and a page that uses
 * it. Products and orders are in memory.
 *
 * Usage: `deno task script web/examples/shop.ts`
 *
 * @internal
 * @module
 */
import { join } from "@std/path";
import {
  App,
  cors,
  csrf,
  EventChannel,
  HttpError,
  logger,
  type Middleware,
  readMultipart,
  requestId,
  secureHeaders,
  serve,
  type Session,
  session,
  staticFiles,
  validate,
} from "../mod.ts";

/** A thing that is for sale. */
export interface Product {
  /** Its number. */
  id: number;
  /** The name. */
  name: string;
  /** The unit price, in cents. */
  cents: number;
  /** How many there are. */
  stock: number;
  /** Whether there is a picture under `/api/products/:id/picture`. */
  hasPicture: boolean;
}

/** An order, as its customer sees it. */
export interface Order {
  /** Its number. */
  id: number;
  /** The customer. */
  customer: string;
  /** The items and their quantities. */
  items: { product: number; quantity: number }[];
  /** The total, in cents. */
  cents: number;
}

/** The contents of a visitor's session. */
export interface Visitor {
  /** The name, once there was a login. */
  user: string;
  /** How many of each product are in the cart. */
  cart: Record<string, number>;
}

/** Options of {@linkcode createShop}. */
export interface ShopOptions {
  /** Passwords by name; `admin` may change products. */
  users: Readonly<Record<string, string>>;
  /** The folder for pictures. */
  pictures: string;
  /** Other sites whose pages may read products. */
  partners?: readonly string[];
  /** Takes a line for each request. */
  log?: (line: string) => void;
}

/** The variables that the shop's middleware sets. */
export interface Variables {
  /** The visitor's session. */
  session: Session<Visitor>;
  /** The request's id. */
  requestId: string;
}

const MAX_PICTURE_BYTES = 5_000_000;
const PICTURE_TYPES = ["image/png", "image/jpeg", "image/webp"];

// The schemas of requests. Any schema library would work too.

function readPage({ page = "1", search = "" }: { page?: string; search?: string }) {
  if (!/^[1-9]\d{0,5}$/.test(page)) throw new HttpError(400, "page must be a number from 1 on");
  return { page: Number(page), search: search.toLowerCase() };
}

function readLogin({ name, password }: { name: string; password: string }) {
  if (typeof name !== "string" || typeof password !== "string") {
    throw new HttpError(400, "name and password must be text");
  }
  return { name, password };
}

function readQuantity({ quantity }: { quantity: number }) {
  if (!Number.isInteger(quantity) || quantity < 0 || quantity > 99) {
    throw new HttpError(400, "quantity must be a whole number from 0 to 99");
  }
  return quantity;
}

function readProduct({ name, cents, stock }: { name: string; cents: number; stock: number }) {
  if (typeof name !== "string" || name.trim() === "") throw new HttpError(400, "name must be text");
  if (!Number.isInteger(cents) || cents < 0) {
    throw new HttpError(400, "cents must be a whole number");
  }
  if (!Number.isInteger(stock) || stock < 0) {
    throw new HttpError(400, "stock must be a whole number");
  }
  return { name: name.trim(), cents, stock };
}

/** Makes a shop with some products. */
export function createShop(options: ShopOptions): App<Variables> {
  const products = new Map<number, Product>();
  const pictureTypes = new Map<number, string>();
  const orders: Order[] = [];
  const events = new EventChannel();
  const add = (product: Omit<Product, "id" | "hasPicture">): Product => {
    const id = products.size + 1;
    const added = { id, ...product, hasPicture: false };
    products.set(id, added);
    events.publish({ event: "product", data: added });
    return added;
  };
  for (const name of ["Teapot", "Cup", "Saucer", "Spoon", "Kettle", "Strainer", "Tray"]) {
    add({ name, cents: 500 + name.length * 250, stock: 3 });
  }

  const find = (id: string): Product => {
    const product = products.get(Number(id));
    if (product === undefined) throw new HttpError(404, "No such product");
    return product;
  };
  const only = (isAllowed: (user: string | undefined) => boolean): Middleware => (c, next) => {
    if (isAllowed(c.get("session").get("user"))) return next();
    throw new HttpError(401, "Log in first");
  };

  const app = new App<Variables>();
  if (options.log !== undefined) app.use(logger({ write: options.log }));
  app.use(requestId(), secureHeaders(), session());

  const api = app.group("/api");
  api.use(cors({ origin: options.partners ?? [] }), csrf());

  api.post(
    "/login",
    validate({ json: readLogin }, (c, { json: { name, password } }) => {
      if (!Object.hasOwn(options.users, name) || options.users[name] !== password) {
        throw new HttpError(401, "Wrong name or password");
      }
      c.get("session").rotate();
      c.get("session").set("user", name);
      return c.json({ user: name });
    }),
  );
  api.post("/logout", (c) => {
    c.get("session").destroy();
    return c.body(null, 204);
  });

  api.get(
    "/products",
    validate({ query: readPage }, (c, { query: { page, search } }) => {
      const found = [...products.values()]
        .filter(({ name }) => name.toLowerCase().includes(search));
      const items = found.slice((page - 1) * 5, page * 5);
      return c.json({ items, page, pages: Math.ceil(found.length / 5) });
    }),
  );
  api.get("/products/:id", (c) => c.json(find(c.param("id"))));
  api.get("/products/:id/picture", (c) => {
    const { id, hasPicture } = find(c.param("id"));
    if (!hasPicture) return c.notFound();
    const headers = { "content-type": pictureTypes.get(id)! };
    return c.file(join(options.pictures, `${id}`), { headers });
  });

  api.get("/cart", (c) => c.json(c.get("session").get("cart") ?? {}));
  api.put(
    "/cart/:id",
    validate({ json: readQuantity }, (c, { json: quantity }) => {
      const { id } = find(c.param("id"));
      const { [id]: _before, ...others } = c.get("session").get("cart") ?? {};
      const cart = quantity === 0 ? others : { ...others, [id]: quantity };
      c.get("session").set("cart", cart);
      return c.json(cart);
    }),
  );

  api.post("/orders", only((user) => user !== undefined), (c) => {
    const visitor = c.get("session");
    const items = Object.entries(visitor.get("cart") ?? {})
      .map(([id, quantity]) => ({ product: products.get(Number(id))!, quantity }));
    if (items.length === 0) throw new HttpError(409, "The cart is empty");
    const missing = items.find(({ product, quantity }) => product.stock < quantity);
    if (missing !== undefined) {
      throw new HttpError(
        409,
        `There are only ${missing.product.stock} of ${missing.product.name}`,
      );
    }
    for (const { product, quantity } of items) {
      product.stock -= quantity;
      events.publish({ event: "product", data: product });
    }
    const order: Order = {
      id: orders.length + 1,
      customer: visitor.get("user")!,
      items: items.map(({ product, quantity }) => ({ product: product.id, quantity })),
      cents: items.reduce((sum, { product, quantity }) => sum + product.cents * quantity, 0),
    };
    orders.push(order);
    visitor.delete("cart");
    return c.json(order, 201);
  });
  api.get("/orders", only((user) => user !== undefined), (c) => {
    const user = c.get("session").get("user");
    return c.json(orders.filter(({ customer }) => customer === user));
  });

  api.get("/events", (c) => c.sse((stream) => events.sendTo(stream)));

  const admin = api.group("/admin");
  admin.use(only((user) => user === "admin"));
  admin.post("/products", validate({ json: readProduct }, (c, { json }) => c.json(add(json), 201)));
  admin.put("/products/:id/picture", async (c) => {
    const product = find(c.param("id"));
    for await (const part of readMultipart(c.req, { partBytes: MAX_PICTURE_BYTES })) {
      if (part.name !== "picture") continue;
      if (!PICTURE_TYPES.includes(part.type)) throw new HttpError(415, "Not a picture");
      await part.save(join(options.pictures, `${product.id}`), { overwrite: true });
      pictureTypes.set(product.id, part.type);
      product.hasPicture = true;
    }
    events.publish({ event: "product", data: product });
    return c.json(product);
  });

  // The page does its own routing: every address that is not the API's gets it.
  const page = new URL("./shop/", import.meta.url);
  if (page.protocol === "file:") {
    app.use(staticFiles({ root: page, fallback: "index.html" }));
  }
  return app;
}

if (import.meta.main) {
  const pictures = await Deno.makeTempDir({ prefix: "shop-" });
  const password = crypto.randomUUID().slice(0, 8);
  const users = { ada: password, admin: password };
  const shop = createShop({ users, pictures, log: console.log });
  const server = serve({ port: 8000, signals: true }, shop);
  console.log(`The shop is at ${server.url}. Log in as ada or admin, password ${password}`);
  await server.finished;
}
