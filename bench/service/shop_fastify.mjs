/** The API of `../requests.ts` on Fastify. */
import Fastify from "fastify";
import { HOST, PORT, READING } from "./contract.mjs";
import { addReading, findProduct, listOrders, renderStock } from "./shop_sql.mjs";

const app = Fastify();
app.get("/products/:id", (request) => findProduct(Number(request.params.id)));
app.get("/orders", () => listOrders());
app.get("/orders/prepared", () => listOrders());
app.post("/readings", { schema: { body: READING } }, (request, reply) => {
  reply.code(201);
  return addReading(request.body);
});
app.get("/stock", (_, reply) => {
  reply.type("text/html; charset=utf-8");
  return renderStock();
});
await app.listen({ host: HOST, port: PORT });
