// @ts-nocheck: tests need no type annotations
/** Sends requests to an application of Hono, of Express or of ours, and reads the responses. */
import { Hono } from "npm:hono@4.13.19";
import { App } from "../../../web/mod.ts";

/** The peer and both programs of a case that is spelt the same on Hono and here. */
export function onBoth(program) {
  return { peer: "Hono", theirs: () => program(new Hono()), ours: () => program(new App()) };
}

/** Returns the body of a successful response, as JSON or text, and the status of any other. */
export async function readResponse(response) {
  const text = await response.text();
  if (!response.ok) return response.status;
  return response.headers.get("content-type")?.includes("/json") ? JSON.parse(text) : text;
}

/** Sends a request, and returns what `readResponse()` does. */
export async function send(app, path = "/", init = {}) {
  return await readResponse(await app.request(path, init));
}

/** Sends a request to each path in turn, and returns the outcomes by path. */
export async function sendEach(app, paths, init = {}) {
  const outcomes = {};
  for (const path of paths) outcomes[path] = await send(app, path, init);
  return outcomes;
}

/** Sends a request, and returns the response's status and one of its headers. */
export async function fetchHeader(app, name, path = "/", init = {}) {
  const response = await app.request(path, init);
  await response.arrayBuffer();
  return { status: response.status, [name]: response.headers.get(name) };
}

/** Sends a request, and returns the response's status and text, also for an error. */
export async function fetchText(app, path = "/", init = {}) {
  const response = await app.request(path, init);
  return { status: response.status, text: await response.text() };
}

/** Sends a request, and returns the options of one that brings the response's cookies back. */
export async function fetchCookies(app, path, init = {}) {
  const response = await app.request(path, init);
  await response.arrayBuffer();
  const pairs = response.headers.getSetCookie().map((line) => line.split(";")[0]);
  return { headers: { cookie: pairs.join("; ") } };
}

/** The options of a request with a JSON body. */
export function postJson(value) {
  const headers = { "content-type": "application/json" };
  return { method: "POST", headers, body: JSON.stringify(value) };
}

/** The options of a request with a URL-encoded form. */
export function postForm(fields) {
  return { method: "POST", body: new URLSearchParams(fields) };
}

/** The options of a request with a multipart form, from pairs of a name and a value. */
export function postMultipart(...fields) {
  const body = new FormData();
  for (const [name, value] of fields) body.append(name, value);
  return { method: "POST", body };
}

/** A handler that responds with a fixed text. */
export const reply = (text) => (c) => c.text(text);

/** Gives an application of Express a `request()`, which serves it for that one exchange. */
export function overHttp(app) {
  async function request(path, init) {
    const server = app.listen(0, "127.0.0.1");
    await new Promise((resolve) => server.once("listening", resolve));
    try {
      const url = `http://127.0.0.1:${server.address().port}${path}`;
      const response = await fetch(url, { ...init, redirect: "manual" });
      const bytes = await response.arrayBuffer();
      return new Response(bytes.byteLength === 0 ? null : bytes, response);
    } finally {
      const closed = new Promise((resolve) => server.close(resolve));
      server.closeAllConnections();
      await closed;
    }
  }
  return { request };
}
