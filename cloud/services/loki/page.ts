/** The console's page for logs: live tail, search, a histogram, fields, context and agents. */
import { commandLine } from "../../../_internal/cli/command_name.ts";
import type { LogHandler } from "../../../kv/logs/mod.ts";
import { LOKI } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { SCRIPT, STYLE, TEMPLATE } from "./_assets.ts";

/** The running service, as the page sees it. */
export interface OpenLogs {
  readonly url: string;
  readonly handler: LogHandler;
}

/** The endpoints that the script uses. They have the same paths as on the service's own port. */
const READS = ["search", "tail", "histogram", "facets", "context", "agents"];

/** The page `/logs`. `opened` returns the service while it runs. */
export function logsPage(opened: () => OpenLogs | undefined): ConsolePage {
  return {
    ...LOKI.page,
    mount(console) {
      const styles = [console.asset("logs.css", STYLE)],
        scripts = [console.asset("logs.js", SCRIPT)];
      console.template(TEMPLATE);
      console.get("/", (c) => {
        const command = commandLine(`loki agent --url ${opened()?.url ?? "URL"} app.log`);
        return console.render(c, { command }, { styles, scripts });
      });
      for (const name of READS) {
        console.get(`/v1/${name}`, (c) => {
          const open = opened();
          if (open === undefined) return c.json({ message: "The log store is not running." }, 503);
          // The console stops before the service, and would wait for a tail.
          const signal = AbortSignal.any([c.req.signal, console.context.signal]);
          return open.handler(new Request(`http://localhost${c.path}${c.url.search}`, { signal }));
        });
      }
    },
  };
}
