import { App } from "./app.ts";

const app = new App()
  .use((_c, next) => next())
  .get("/users/:id", (c) => c.json({ id: c.param("id") }))
  .post("/users", async (c) => c.json(await c.req.json()));

Deno.bench("`App.fetch()` answers a GET with JSON, behind a middleware", async () => {
  await app.fetch(new Request("http://localhost/users/42"));
});

Deno.bench("`App.fetch()` reads a JSON body and sends it back", async () => {
  const body = '{"name":"Ada","languages":["en","fr"]}';
  await app.fetch(new Request("http://localhost/users", { method: "POST", body }));
});
