/** The handlers of the differential tests, and the parts of their requests. */
import { delay } from "@std/async";
import type { Handler } from "../handler.ts";
import { staticFiles } from "../static/static.ts";

export function makeHandler(root: string): Handler {
  const files = staticFiles({ root });
  const encoder = new TextEncoder();
  const routes: Record<string, (request: Request) => Response | Promise<Response>> = {
    "/text": () => new Response("plain ä €"),
    "/json": () => Response.json({ a: [1, "ä"] }, { status: 201, headers: { "x-a": "b" } }),
    "/bytes": () =>
      new Response(new Uint8Array([0, 255, 13, 10]), { headers: { "content-type": "a/b" } }),
    "/empty": () => new Response(null, { status: 204 }),
    "/nothing": () => new Response(null),
    "/unchanged": () => new Response(null, { status: 304, headers: { etag: '"1"' } }),
    "/cookies": () => new Response("", { headers: [["set-cookie", "a=1"], ["set-cookie", "b=2"]] }),
    "/redirect": () => Response.redirect("http://a.test/elsewhere", 307),
    "/large": () => new Response("0123456789".repeat(20_000)),
    "/stream": () =>
      new Response(
        ReadableStream.from((async function* () {
          for (const part of ["one", "", "two", "x".repeat(9_000)]) {
            yield encoder.encode(part);
            await undefined;
          }
        })()),
      ),
    "/later": async () => {
      await delay(1);
      return new Response("later");
    },
    "/throws": () => {
      throw new Error("boom");
    },
    "/form": async (request) => Response.json([...await request.formData()]),
    "/echo": async (request) => {
      const { method, url, headers } = request;
      const names = ["x-one", "x-two", "accept", "cookie", "content-type", "user-agent"];
      const found = names.map((name) => headers.get(name));
      return Response.json([
        method,
        new URL(url).href,
        found,
        await request.text(),
        request.bodyUsed,
      ]);
    },
    "/ignored": () => new Response("the body was not read"),
    "/sent-on": (request) =>
      new Response(request.body, { headers: { "x-has-body": String(request.body !== null) } }),
  };
  return (request) => {
    const { pathname } = new URL(request.url);
    return routes[pathname]?.(request) ?? files(request);
  };
}

export const PATHS = [
  "/text",
  "/json",
  "/bytes",
  "/empty",
  "/nothing",
  "/unchanged",
  "/cookies",
  "/redirect",
  "/large",
  "/stream",
  "/later",
  "/throws",
  "/form",
  "/echo",
  "/echo",
  "/echo",
  "/ignored",
  "/sent-on",
  "/file.txt",
  "/file.txt",
  "/missing",
  "/folder",
  "/a%20b/%2e%2e/x",
];
export const QUERIES = ["", "", "?", "?q=1&q=2", "?q=%C3%A4+b", "?q=\xc3\xa4", "?a=b#c"];
export const FIELDS = [
  "X-One: a",
  "X-One: b",
  "X-Two:   \t spaced \t ",
  "X-Two: \xe9",
  "x-empty:",
  "Accept: a/b, c/d;q=0.1",
  "Accept: e/f",
  "Cookie: a=1; b=2",
  "User-Agent: test (x; y)",
  "Range: bytes=0-4",
  "Range: bytes=-3",
  "Range: bytes=2-1",
  "Range: bytes=900-",
  "If-None-Match: *",
  "If-Modified-Since: Fri, 01 Jan 2100 00:00:00 GMT",
  'If-Match: "none"',
  "Connection: keep-alive",
];
