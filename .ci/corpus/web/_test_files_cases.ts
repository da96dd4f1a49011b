// @ts-nocheck: tests need no type annotations
/** Static files and downloads. */
import express from "npm:express@5.3.0";
import { Hono } from "npm:hono@4.13.19";
import { serveStatic } from "npm:hono@4.13.19/deno";
import { App, fromHono, staticFiles } from "../../../web/mod.ts";
import { fetchText, overHttp, reply, send } from "./_test_rig.ts";

const FILES = {
  "index.html": "<h1>Shop</h1>",
  "favicon.ico": "icon",
  "pub/site.css": "p {}",
  "pub/grüner tee.txt": "green",
};

let root;

export async function setUp() {
  root = await Deno.makeTempDir();
  await Deno.mkdir(`${root}/pub`);
  for (const [name, text] of Object.entries(FILES)) {
    await Deno.writeTextFile(`${root}/${name}`, text);
  }
  return { [Symbol.asyncDispose]: () => Deno.remove(root, { recursive: true }) };
}

/** Both programs of a case that serves the whole folder. */
function withFolder(program) {
  return {
    peer: "Express",
    theirs: () => program(overHttp(express().use(express.static(root)))),
    ours: () => program(new App().use(staticFiles({ root }))),
  };
}

export const cases = [
  {
    task: "Serve a folder's index page",
    ...withFolder((app) => send(app)),
    result: "<h1>Shop</h1>",
  },
  {
    task: "Serve a file whose name has a space and an umlaut",
    ...withFolder((app) => send(app, "/pub/gr%C3%BCner%20tee.txt")),
    result: "green",
  },
  {
    task: "Serve a range of a file",
    ...withFolder((app) => fetchText(app, "/index.html", { headers: { range: "bytes=4-7" } })),
    result: { status: 206, text: "Shop" },
  },
  {
    task: "Serve a folder below a prefix",
    peer: "Express",
    theirs: () =>
      send(overHttp(express().use("/assets", express.static(`${root}/pub`))), "/assets/site.css"),
    ours: () =>
      send(new App().get("/assets/*", staticFiles({ root: `${root}/pub` })), "/assets/site.css"),
    result: "p {}",
  },
  {
    task: "Serve a folder with `use()` and a pattern",
    peer: "Hono",
    theirs: () =>
      send(
        new Hono().use("/pub/*", serveStatic({ root })).get("/", reply("home")),
        "/pub/site.css",
      ),
    ours: () =>
      send(
        new App().use("/pub/*", staticFiles({ root: `${root}/pub` })).get("/", reply("home")),
        "/pub/site.css",
      ),
    result: "p {}",
  },
  {
    task: "Serve a folder with Hono's `serveStatic()`",
    peer: "Hono",
    theirs: () =>
      send(
        new Hono().use("/pub/*", serveStatic({ root })).get("/", reply("home")),
        "/pub/site.css",
      ),
    ours: () =>
      send(
        new App().use("/pub/*", fromHono(serveStatic({ root }))).get("/", reply("home")),
        "/pub/site.css",
      ),
    result: "p {}",
  },
  {
    task: "Serve `/favicon.ico` with Hono's `serveStatic()`",
    peer: "Hono",
    theirs: () =>
      send(
        new Hono().use("/favicon.ico", serveStatic({ root })).get("/", reply("home")),
        "/favicon.ico",
      ),
    ours: () =>
      send(
        new App().use("/favicon.ico", fromHono(serveStatic({ root }))).get("/", reply("home")),
        "/favicon.ico",
      ),
    result: "icon",
  },
  {
    task: "Serve a single-page application",
    peer: "Hono",
    theirs() {
      const app = new Hono().use(serveStatic({ root })).get(
        "*",
        serveStatic({ root, path: "index.html" }),
      );
      return send(app, "/users/ada", { headers: { accept: "text/html" } });
    },
    ours() {
      const app = new App().use(staticFiles({ root, fallback: "index.html" }));
      return send(app, "/users/ada", { headers: { accept: "text/html" } });
    },
    result: "<h1>Shop</h1>",
  },
  {
    task: "Send one file from a handler",
    peer: "Express",
    theirs: () =>
      send(overHttp(express().get("/", (_req, res) => res.sendFile("pub/site.css", { root })))),
    ours: () => send(new App().get("/", (c) => c.file(`${root}/pub/site.css`))),
    result: "p {}",
  },
];
