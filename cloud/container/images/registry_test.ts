import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { serve } from "../../../web/server/mod.ts";
import { Registry } from "./registry.ts";

ifAllowed.test("`Registry` asks for a token only if a bearer challenge names where", async () => {
  let challenge = "", sent: string | null = null;
  await using server = serve({ port: 0, hostname: "127.0.0.1" }, ({ url, headers }) => {
    if (url.includes("/token")) return Response.json({ token: "t" });
    sent = headers.get("authorization");
    return new Response(null, {
      status: sent ? 200 : 401,
      headers: { "www-authenticate": challenge },
    });
  });
  const origin = `http://127.0.0.1:${server.port}`, basic = `Basic ${btoa("ada:pw")}`;
  for (
    const [given, expected] of [[`Bearer realm="${origin}/token"`, "Bearer t"], [
      `Basic realm="${origin}/token"`,
      basic,
    ], ['Bearer realm="none"', basic]]
  ) {
    challenge = given!;
    await using registry = new Registry(
      origin,
      "a",
      { username: "ada", password: "pw" },
      [],
      new AbortController().signal,
    );
    await registry.ping();
    assertEquals(sent, expected);
  }
});
