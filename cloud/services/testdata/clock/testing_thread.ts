import { workerData } from "node:worker_threads";
import { dialSocket } from "../../../../_internal/net/dial.ts";
import { serve } from "../../../../web/server/mod.ts";
import { HOSTNAME } from "../../../testing/control.ts";
import { runThread } from "../../../testing/thread.ts";
import { CLOCK } from "./definition.ts";

await runThread<string>(CLOCK, {
  initialData: () => Promise.resolve(workerData.zone),
  start(zone) {
    const server = serve({ port: 0, hostname: HOSTNAME }, () => new Response(zone));
    return Promise.resolve({
      connect: () => dialSocket({ hostname: HOSTNAME, port: server.addr.port }),
      capture: () => Promise.resolve(zone),
      restore: () => Promise.resolve(),
      setReadOnly: () => Promise.resolve(),
      close: () => server.shutdown(),
    });
  },
});
