import { Buffer } from "node:buffer";
import { DEFAULT_HTTP1_LIMITS } from "./http1_limits.ts";
import type { ByteBuffer } from "./http1_input.ts";
import { HeadParser } from "./http1_parser.ts";

const LINES = [
  "GET /users/42?fields=name HTTP/1.1",
  "Host: example.com",
  "Accept: application/json",
  "Accept-Encoding: gzip, deflate, br",
  "Cookie: session=3f2c9a4b7d1e4f60a1b2c3d4e5f60718",
];
const head = Buffer.from(`${LINES.join("\r\n")}\r\n\r\n`, "latin1") as ByteBuffer;
const parser = new HeadParser(DEFAULT_HTTP1_LIMITS);

Deno.bench("`HeadParser` reads a request with four fields", () => {
  parser.parse(head, 0, head.length);
  parser.next();
});
