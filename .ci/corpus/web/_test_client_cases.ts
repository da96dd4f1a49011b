// @ts-nocheck: tests need no type annotations
/** The typed client. */
import { Hono } from "npm:hono@4.13.19";
import { hc } from "npm:hono@4.13.19/client";
import { App, client } from "../../../web/mod.ts";
import { readResponse } from "./_test_rig.ts";

const addRoutes = (app) =>
  app.get("/notes/:id", (c) => c.json({ id: c.req.param("id"), tags: c.req.queries("tag") }))
    .post("/notes", async (c) => c.json(await c.req.json()))
    .post("/photos", async (c) => c.text((await c.req.parseBody()).photo.name));

/** The peer and both programs of a case, from a call of each client. */
function withCalls({ hono, here }) {
  const url = "http://localhost";
  return {
    peer: "Hono",
    theirs: () => hono(hc(url, { fetch: addRoutes(new Hono()).request })).then(readResponse),
    ours: () => here(client(url, { fetch: addRoutes(new App()).request })).then(readResponse),
  };
}

export const cases = [
  {
    task: "Call a route with a parameter and a list in the query",
    ...withCalls({
      hono: (api) => api.notes[":id"].$get({ param: { id: "7" }, query: { tag: ["a", "b"] } }),
      here: (api) => api.get("/notes/:id", { params: { id: "7" }, query: { tag: ["a", "b"] } }),
    }),
    result: { id: "7", tags: ["a", "b"] },
  },
  {
    task: "Call a route with a JSON body",
    ...withCalls({
      hono: (api) => api.notes.$post({ json: { text: "Tea" } }),
      here: (api) => api.post("/notes", { json: { text: "Tea" } }),
    }),
    result: { text: "Tea" },
  },
  {
    task: "Upload a file with the client",
    ...withCalls({
      hono: (api) => api.photos.$post({ form: { photo: new File(["abc"], "a.png") } }),
      here: (api) => api.post("/photos", { form: { photo: new File(["abc"], "a.png") } }),
    }),
    result: "a.png",
  },
];
