import { assertEquals, assertStringIncludes } from "@std/assert";
import { runRequests } from "./_page_requests.ts";

async function send(text: string): Promise<{ sent: string[][]; problem?: string }> {
  const sent: string[][] = [];
  const handle = async (request: Request) => {
    const { method, url, headers } = request;
    sent.push([method, url, headers.get("content-type") ?? "", await request.text()]);
    return Response.json({});
  };
  return { ...await runRequests(handle, text, new AbortController().signal), sent };
}

Deno.test("`runRequests()` keeps a GET with a body a GET, and gives a bulk its lines", async () => {
  const { sent } = await send(
    '# A comment\r\nget shop/_doc/1\r\n{}\r\n\r\nPOST /_bulk\n{"delete":{}}\n\n{"delete":{}}\nHEAD /',
  );
  assertEquals(sent, [
    ["GET", "http://localhost/shop/_doc/1", "application/json", "{}\n"],
    ["POST", "http://localhost/_bulk", "application/x-ndjson", '{"delete":{}}\n{"delete":{}}\n'],
    ["HEAD", "http://localhost/", "", ""],
  ]);
});

Deno.test("`runRequests()` sends nothing of a text that begins otherwise or has too many", async () => {
  for (const text of ["", "{}\nDELETE /shop", "GET /\n".repeat(51)]) {
    const { sent, problem } = await send(text);
    assertEquals(sent, []);
    assertStringIncludes(problem!, "Nothing was sent");
  }
});
