import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { startElasticsearch } from "../../testing/mod.ts";

ifAllowed.test("`cors` lets in the pages that it names, with the password", async () => {
  const cors = { "allow-origin": "/http://localhost:\\d+/" };
  await using search = await startElasticsearch({ password: "x", cors });
  const url = new URL(search.url).origin;
  const ask = async (method: string, headers: Record<string, string>) => {
    const response = await fetch(`${url}/books`, { method, headers });
    await response.body?.cancel();
    return [response.status, response.headers.get("access-control-allow-origin")];
  };

  const origin = "http://localhost:3000";
  const authorization = `Basic ${btoa("elastic:x")}`;
  assertEquals(await ask("OPTIONS", { origin, "access-control-request-method": "PUT" }), [
    204,
    origin,
  ]);
  assertEquals(await ask("PUT", { origin }), [401, origin]);
  assertEquals(await ask("PUT", { origin, authorization }), [200, origin]);
  assertEquals(await ask("PUT", { origin: "http://other.test", authorization }), [403, null]);
});
