import { checkValue } from "../_internal/options.ts";
import { type Client, client as untraced, type ClientOptions, type RoutesOf } from "./client.ts";
import { sendFromClient } from "./request/connection_of.ts";
import { fetchInTrace, traceRequest } from "./telemetry/trace_request.ts";

/**
 * Makes a client of an application's type: paths, parameters, validated input and JSON output are
 * checked and completed by the editor. It is the `client()` of `@groundwork/std/web/client`, which
 * describes it, and also records each request in the active trace.
 *
 * @throws {TypeError} If an option is unknown or of the wrong type.
 *
 * @example
 * ```ts
 * import { App, client, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().get("/users/:id", (c) => c.json({ id: c.param("id") }));
 * await using server = serve({ port: 0 }, app);
 *
 * const response = await client<typeof app>(server.url).get("/users/:id", { params: { id: 7 } });
 * assertEquals(await response.json(), { id: "7" });
 * ```
 *
 * @category Clients
 */
export function client<Application, Shared extends object = never>(
  url: string | URL,
  options: ClientOptions = {},
): Client<RoutesOf<Application>, Shared> {
  checkValue("client()", "options", options, "object");
  const send = checkValue("client()", "fetch", options.fetch ?? fetchInTrace, "function");
  const traced = (request: Request) =>
    traceRequest(request, async () => await sendFromClient(send, request));
  return untraced<Application, Shared>(url, { ...options, fetch: traced });
}
