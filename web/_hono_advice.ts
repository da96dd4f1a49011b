import { refuseMembers } from "../_internal/refuse_members.ts";
import { RequestMembers } from "./request/request_members.ts";
import { Context } from "./context.ts";
import { RouteGroup } from "./route_group.ts";
import { SseStream } from "./sse.ts";
import { BodyWriter } from "./response/body_writer.ts";

const NO_RENDERER = "write c.html(templates.render(name, data)) with a TemplateSet";

let isAdvised = false;

/** Makes the members of Hono that we lack throw an error that says what to write. */
export function adviseOnHonoMembers(appPrototype: object): void {
  if (isAdvised) return;
  isAdvised = true;

  refuseMembers("app", RouteGroup.prototype, {
    basePath: 'write const api = app.group("/api"), add the routes to api, and serve app',
    query: 'write app.on("QUERY", pattern, handler)',
  });

  refuseMembers("c.req", RequestMembers.prototype, {
    valid: "write validate({ json: schema }, (c, { json }) => …) as the route's handler",
    addValidatedData: "write validate({ json: schema }, (c, { json }) => …), or c.set(name, value)",
    matchedRoutes: "one route handles a request; c.pattern has its pattern",
  });

  refuseMembers("c", Context.prototype, {
    event: "write c.req",
    render: NO_RENDERER,
    setRenderer: NO_RENDERER,
    setLayout: NO_RENDERER,
    getLayout: NO_RENDERER,
  });

  const streamAdvice = {
    sleep: "await a timer of your own, such as delay() of @std/async",
    onAbort: 'write stream.signal.addEventListener("abort", listener)',
    close: "return from the function, which ends the response",
  };
  refuseMembers("stream", SseStream.prototype, {
    ...streamAdvice,
    writeSSE: "write await stream.send({ event, data, id })",
  });
  refuseMembers("stream", BodyWriter.prototype, {
    ...streamAdvice,
    writeln: "write await stream.write(`${text}\\n`)",
    pipe: "write c.stream(readable)",
  });

  refuseMembers("app", appPrototype, { fire: "write serve({ port }, app)" });
}
