import { assertEquals } from "@std/assert";
import { App } from "../app.ts";
import { basicAuth } from "../middleware/basic_auth.ts";
import { formatJsonLog, formatTextLog, type LogEntry } from "../../_internal/log.ts";
import { logger } from "../middleware/logger.ts";
import { redirectToHttps } from "../middleware/redirect_to_https.ts";
import { requestId } from "../middleware/request_id.ts";

Deno.test("One `log` has requests and their errors, with the request's id", async () => {
  const entries: LogEntry[] = [];
  const log = (entry: LogEntry) => void entries.push(entry);
  const app = new App({ log });
  app.use(logger({ log }), requestId(), basicAuth({ users: { ada: "lovelace" } }));
  app.get("/fails", () => {
    throw new Error("boom");
  });
  const headers = { "x-request-id": "abc-1", authorization: `Basic ${btoa("ada:lovelace")}` };
  await app.request("/fails?secret=1", { headers });
  const [error, request] = entries;
  assertEquals(entries.length, 2);
  for (const entry of entries) {
    assertEquals([entry.requestId, entry.method, entry.path], ["abc-1", "GET", "/fails"]);
  }
  assertEquals([error!.level, (error!.error as Error).message], ["error", "boom"]);
  const { message, status, user, remoteAddr } = request!;
  assertEquals([message, status, user, remoteAddr], ["request", 500, "ada", "127.0.0.1:0"]);
  assertEquals(typeof request!.durationMs, "number");
});

Deno.test("Log lines hold one entry each, whatever is in it", () => {
  const error = new Error("a\n[2025] forged\x1b[2J");
  error.stack = `Error: ${error.message}\n    at file.ts:1:1`;
  const time = new Date(2025, 0, 10, 14, 32, 1);
  const entry: LogEntry = { time, level: "error", message: "failed", path: '/a "b"', error };
  assertEquals(
    JSON.parse(formatJsonLog(entry)).error,
    [
      "Error: a\\x0a[2025] forged\\x1b[2J",
      "    at file.ts:1:1",
    ].join("\n"),
  );
  assertEquals(formatJsonLog(entry).includes("\n"), false);
  assertEquals(
    formatTextLog(entry).split("\n")[0],
    '[2025-01-10 14:32:01] error: failed path="/a \\"b\\""' +
      ": Error: a\\x0a[2025] forged\\x1b[2J",
  );
});

Deno.test("`redirectToHttps()` keeps the address", async () => {
  const info = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 1 } } as const;
  const location = async (port?: number) => {
    const handler = redirectToHttps(port === undefined ? {} : { port });
    const response = await handler(new Request("http://a.test:80/b?c=1"), info);
    return [response.status, response.headers.get("location")];
  };
  assertEquals(await location(), [308, "https://a.test/b?c=1"]);
  assertEquals(await location(8443), [308, "https://a.test:8443/b?c=1"]);
});
