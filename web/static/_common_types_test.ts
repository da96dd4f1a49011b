import { assertEquals } from "@std/assert";
import { contentType } from "@std/media-types";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { COMMON_TYPES } from "./_common_types.ts";
import { serveFile } from "./serve_file.ts";

Deno.test("the common content types are those of the registry", () => {
  for (const [extension, type] of Object.entries(COMMON_TYPES)) {
    assertEquals(type, contentType(extension), extension);
  }
});

ifAllowed.test("a rare content type needs `serveFile()` or the option `contentTypes`", async () => {
  const path = await Deno.makeTempFile({ suffix: ".dwg" });
  const app = new App()
    .get("/plain", (c) => c.file(path))
    .get("/named", (c) => c.file(path, { contentTypes: { ".dwg": "image/x-dwg" } }))
    .get("/registry", (c) => serveFile(c.req, path));
  const typeAt = async (url: string) =>
    (await app.request(url, { method: "HEAD" })).headers.get("content-type");

  try {
    assertEquals(await typeAt("/plain"), "application/octet-stream");
    assertEquals(await typeAt("/named"), "image/x-dwg");
    assertEquals(await typeAt("/registry"), "image/vnd.dwg");
  } finally {
    await Deno.remove(path);
  }
});
