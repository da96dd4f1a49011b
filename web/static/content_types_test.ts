import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { serveFile } from "./serve_file.ts";

ifAllowed.test("`c.file()` and `serveFile()` know the same rare content types", async () => {
  const path = await Deno.makeTempFile({ suffix: ".dwg" });
  const app = new App()
    .get("/plain", (c) => c.file(path))
    .get("/named", (c) => c.file(path, { contentTypes: { ".dwg": "image/x-dwg" } }))
    .get("/registry", (c) => serveFile(c.req, path));
  const typeAt = async (url: string) =>
    (await app.request(url, { method: "HEAD" })).headers.get("content-type");

  try {
    assertEquals(await typeAt("/plain"), "image/vnd.dwg");
    assertEquals(await typeAt("/named"), "image/x-dwg");
    assertEquals(await typeAt("/registry"), "image/vnd.dwg");
  } finally {
    await Deno.remove(path);
  }
});
