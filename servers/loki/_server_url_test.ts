import { assertEquals } from "@std/assert";
import { parseServerUrl } from "./_server_url.ts";

Deno.test("parseServerUrl() gives the default port only to a bare host", () => {
  const urls = {
    "logs": "http://logs:9000/",
    "logs:80": "http://logs/",
    "logs:81/a": "http://logs:81/a",
    "https://logs": "https://logs/",
    "ftp://logs": undefined,
    "two words": undefined,
  };
  for (const [text, url] of Object.entries(urls)) assertEquals(parseServerUrl(text)?.href, url);
});
